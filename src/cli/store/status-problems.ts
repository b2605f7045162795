// The named problems in the output of `kontiki status`. Members report them since 0.4. For older releases, for etcd and
// for members that do not answer, they are derived from the status.

import { etcdErrors } from '../../api/errors.ts';
import type { StatusProblem } from '../../api/maintenance.ts';
import { escapeControls } from '../../base/escape.ts';
import type { Problem } from '../../console/api.ts';
import {
  criticalFirst,
  makeProblem,
  type ProblemContext,
  problemTitle,
  reportedProblem,
} from '../../console/problems.ts';
import type { Style } from '../terminal/style.ts';
import { printable } from '../terminal/table.ts';
import type { ClusterView, MemberView } from './cluster-view.ts';
import type { Assessment } from './status-report.ts';

const OUTAGES: readonly string[] = ['NO_QUORUM', 'NO_LEADER'];
const WRAP_COLUMNS = 100;

export function problemsOf(
  view: ClusterView,
  assessment: Assessment,
  connection: Pick<ProblemContext, 'target' | 'flags'>,
): Problem[] {
  const context: ProblemContext = { kind: 'server', revision: assessment.revision, ...connection };
  const reported = reportedBy(view.members, assessment).map(
    ({ name, subject, peer, peerAddress: address, detail }) =>
      reportedProblem(context, name, { subject, detail, address, ...(peer !== '' && { peer }) }),
  );
  const isReported = (...names: readonly string[]) => reported.some(p => names.includes(p.name));
  const isOutage = assessment.health === 'unavailable' && !isReported(...OUTAGES, 'NOT_JOINED');
  const all = [
    ...(isOutage ? [outageOf(context, view.members)] : []),
    ...reported,
    ...view.members.flatMap(member => derivedFrom(context, member)),
  ];
  const titles = all.map(problemTitle);
  return criticalFirst(all.filter((_, at) => titles.indexOf(titles[at]!) === at));
}

/**
 * Takes the cluster's problems from one member, the leader if it answers, because the two sides of a partition each
 * report the other as unreachable. Each member's own problems come from itself, and are the newest.
 */
function reportedBy(members: readonly MemberView[], { term }: Assessment): StatusProblem[] {
  const answering = members.filter(({ status }) => status !== null);
  const current = answering.filter(
    ({ status }) => status!.raftTerm === term && status!.leader !== 0n,
  );
  const witness =
    current.find(({ id, status }) => status!.leader === id) ?? current[0] ?? answering[0];
  const isHearsay = ({ name, subject }: StatusProblem) =>
    name !== 'MEMBER_UNREACHABLE' && answering.some(other => other.name === subject);
  return answering.flatMap(member =>
    member.status!.problems.flatMap(problem => {
      if (problem.subject === member.name) return problem;
      if (member === witness) return isHearsay(problem) ? [] : problem;
      const isCutOff = current.length > 0 && OUTAGES.includes(problem.name);
      return isCutOff ? { ...problem, subject: member.name } : [];
    }),
  );
}

function outageOf(context: ProblemContext, members: readonly MemberView[]): Problem {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const answering = voters.filter(({ status }) => status !== null).length;
  return makeProblem(context, 2 * answering > voters.length ? 'NO_LEADER' : 'NO_QUORUM');
}

function derivedFrom(context: ProblemContext, member: MemberView): Problem[] {
  const { name: subject, status, problem } = member;
  const facts = { subject, detail: problem ?? '', address: member.address ?? '' };
  if (status === null) return [makeProblem(context, 'MEMBER_UNREACHABLE', facts)];
  const isFull = status.errors.includes(etcdErrors.noSpace.text);
  return isFull ? [makeProblem(context, 'DATABASE_FULL', { subject })] : [];
}

/** Problems that differ only in their subject share one explanation. */
export function formatProblems(problems: readonly Problem[], style: Style): string {
  const names = [...new Set(problems.map(({ name, meaning }) => name + meaning))];
  const groups = names.map(key => problems.filter(({ name, meaning }) => name + meaning === key));
  return groups.map(group => `\n${formatGroup(group, style).join('\n')}\n`).join('');
}

function formatGroup(group: readonly Problem[], style: Style): string[] {
  const { severity, meaning, advice } = group[0]!;
  const paint = severity === 'critical' ? style.red : style.yellow;
  const commands = new Set(group.flatMap(({ command }) => command ?? []));
  return [
    ...group.map(one =>
      `${paint(printable(problemTitle(one)))}  ${printable(one.detail)}`.trimEnd(),
    ),
    ...wrapped(escapeControls(`${meaning} ${advice}`)).map(line => `  ${line}`),
    ...[...commands].map(command => `  $ ${escapeControls(command)}`),
  ];
}

function wrapped(text: string): string[] {
  return text.match(new RegExp(`\\S.{0,${WRAP_COLUMNS - 1}}(?=\\s|$)`, 'g')) ?? [];
}
