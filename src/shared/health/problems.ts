// Makes problems from the catalogue, and names and orders them.

import { IMPACTS, type Impact, type LocalProblem } from '../../core/base/member-status.ts';
import { CATALOGUE, JOB_GROUP, type ProblemContext, type ProblemFacts } from './catalogue.ts';
import type { Problem, ProblemName } from './report.ts';

export type { ProblemContext };

export const PROBLEM_NAMES = Object.keys(CATALOGUE) as readonly ProblemName[];

export function kindsWith(name: ProblemName): ProblemContext['kind'][] {
  const { only } = CATALOGUE[name];
  return only === undefined ? ['server', 'library'] : [only];
}

function isProblemName(name: string): name is ProblemName {
  return Object.hasOwn(CATALOGUE, name);
}

export function makeProblem(
  context: ProblemContext,
  name: ProblemName,
  facts: ProblemFacts = {},
): Problem {
  const entry = {
    ...CATALOGUE[name],
    ...(context.hasApplication && CATALOGUE[name].underRun),
    ...(facts.count !== undefined && JOB_GROUP),
  };
  const { severity, impact = 'none', meaning, advice, command = () => null } = entry;
  const { kind, nodes } = context;
  const steps = nodes && entry.steps ? ` ${entry.steps[nodes]}` : '';
  return {
    name,
    severity,
    impact: impactIn(facts) ?? impact,
    subject: facts.subject ?? '',
    ...(facts.peer !== undefined && { peer: facts.peer }),
    ...(facts.run !== undefined && { run: facts.run }),
    ...(facts.count !== undefined && { count: facts.count }),
    meaning: typeof meaning === 'string' ? meaning : meaning[kind],
    detail: facts.detail ?? '',
    advice: (typeof advice === 'string' ? advice : advice[kind]) + steps,
    command: (typeof command === 'function' ? command : command[kind])(context, facts),
  };
}

/** Like makeProblem(), for a name from another process. One that only a newer release knows becomes a warning. */
export function reportedProblem(
  context: ProblemContext,
  name: string,
  facts: ProblemFacts,
): Problem {
  if (isProblemName(name)) return makeProblem(context, name, facts);
  return {
    name: 'ALARM',
    severity: 'warning',
    impact: impactIn(facts) ?? 'none',
    subject: facts.subject ?? '',
    meaning: 'The member runs a newer release, and reports a problem that this one does not know.',
    detail: `${name}: ${facts.detail ?? ''}`,
    advice: "Open that member's console, or read its log.",
    command: null,
  };
}

/** A problem for a member's own status. Empty unless `detail` is a string. */
export function localProblem(
  name: ProblemName,
  detail: string | false | null | undefined,
  impact?: Impact,
): LocalProblem[] {
  return typeof detail === 'string' ? [{ name, detail, ...(impact && { impact }) }] : [];
}

/** The name of a problem with its subject, such as `LINK_DOWN (a -> b)`. Not escaped. */
export function problemTitle({ name, subject, peer }: Problem): string {
  if (subject === '') return name;
  return `${name} (${peer === undefined ? subject : `${subject} -> ${peer}`})`;
}

export function worstFirst(problems: readonly Problem[]): Problem[] {
  const rankOf = ({ impact, severity }: Problem) =>
    2 * IMPACTS.indexOf(impact) + Number(severity === 'critical');
  return problems.toSorted((a, b) => rankOf(b) - rankOf(a));
}

function impactIn(facts: ProblemFacts): Impact | undefined {
  return IMPACTS.find(one => one === facts.impact);
}
