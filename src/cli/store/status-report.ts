// Formats a cluster's verdict as a summary line, reasons and a member table. Pure, so that the output
// can be tested.

import type { StatusResponse } from '../../etcd/api/maintenance.ts';
import { type ProblemContext, problemTitle } from '../../shared/health/problems.ts';
import type { ClusterHealth, Problem, Verdict } from '../../shared/health/report.ts';
import { failureSentence, quorumOf } from '../../shared/health/verdict.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { certificateCause, isAuthProblem } from '../terminal/failure.ts';
import type { Report } from '../terminal/report.ts';
import type { Style } from '../terminal/style.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { formatBytes, formatCount, formatDuration } from '../terminal/values.ts';
import type { ClusterView, MemberView, UnreachableCluster } from './cluster-view.ts';
import { alarmNamesIn, errorsOf } from './status-errors.ts';
import { mergedVerdict } from './status-verdict.ts';

export interface Assessment {
  readonly health: ClusterHealth;
  /** How many more voters may fail before writes stop; -1: there is no leader. */
  readonly canLose: number;
  readonly voters: number;
  /** Whole sentences, most important first. */
  readonly reasons: readonly string[];
  /** Warnings that do not affect the cluster's health yet but need attention. */
  readonly notices: readonly string[];
  readonly term: number;
  readonly revision: number;
  readonly problems: readonly Problem[];
}

export function assess(
  view: ClusterView,
  connection: Pick<ProblemContext, 'target' | 'flags'> = {},
): Assessment {
  const { members } = view;
  const answering = members.flatMap(({ status }) => status ?? []);
  const term = Math.max(0, ...answering.map(status => status.raftTerm));
  const revision = Math.max(0, ...answering.map(status => status.header?.revision ?? 0));
  const verdict = mergedVerdict(view, term, { kind: 'server', revision, ...connection });
  const { health, voters, problems } = verdict;
  const canLose = health === 'unavailable' ? -1 : verdict.canLose;
  const texts = { reasons: reasonsOf(view, verdict), notices: noticesOf(members) };
  return { health, canLose, voters, term, revision, ...texts, problems };
}

function reasonsOf(view: ClusterView, { health, state, canLose, problems }: Verdict): string[] {
  if (health === 'healthy') return [];
  const seen = [...otherClustersOf(view), ...view.members.flatMap(silenceOf), ...reportsOf(view)];
  if (health === 'unavailable') return [noLeaderReason(view), ...seen];
  const named = problems
    .filter(({ impact }) => impact !== 'none')
    .map(one => `${printable(problemTitle(one))}: ${one.meaning}`);
  const isLast = canLose === 0 && state !== 'impaired';
  return [
    ...(seen.length > 0 ? seen : named),
    ...(isLast ? ['One more failure stops writes.'] : []),
  ];
}

function otherClustersOf({ clusterId, seenBy, otherClusters = [] }: ClusterView): string[] {
  if (otherClusters.length === 0) return [];
  const all = [{ endpoint: seenBy, clusterId }, ...otherClusters]
    .map(one => `${one.endpoint} is in ${one.clusterId.toString(16)}`)
    .join(', ');
  return [
    `The endpoints belong to different clusters, which do not share their writes: ${all}. Only the first is shown here.`,
    'Check --endpoints. If the members were restored separately, restore them again with the same --initial-cluster.',
  ];
}

function noLeaderReason({ members }: ClusterView): string {
  const all = members.filter(({ isLearner }) => !isLearner);
  const answering = all.filter(({ status }) => status !== null).length;
  const voters = all.length;
  const quorum = quorumOf(all);
  if (answering >= quorum) {
    return `${answering} of ${voters} voters answer, but none of them leads: an election is in progress, or they can't reach each other.`;
  }
  return `Only ${answering} of ${voters} voters answer, a leader needs ${quorum}.`;
}

function silenceOf({ name, status, problem }: MemberView): string[] {
  const who = printable(name);
  if (status === null)
    return [`${who} does not answer (${printable(problem ?? 'no reason known')}).`];
  return status.leader === 0n ? [`${who} knows no leader.`] : [];
}

function reportsOf({ members }: ClusterView): string[] {
  return bySpeakers(members, errorsOf).map(
    ([text, names]) => `${names.join(', ')} ${names.length > 1 ? 'report' : 'reports'}: ${text}.`,
  );
}

function noticesOf(members: readonly MemberView[]): string[] {
  const notices = bySpeakers(members, status => status.notices);
  return notices.map(([text, names]) => `${names.join(', ')}: ${text}.`);
}

/** Lists each text once, with the names of the members that report it. */
function bySpeakers(
  members: readonly MemberView[],
  textsOf: (status: StatusResponse) => readonly string[],
): [text: string, names: string[]][] {
  const saidBy = new Map<string, string[]>();
  for (const { name, status } of members) {
    for (const text of status === null ? [] : textsOf(status).map(printable))
      saidBy.set(text, [...(saidBy.get(text) ?? []), printable(name)]);
  }
  return [...saidBy];
}

export const HEALTH_EXIT: Readonly<Record<ClusterHealth, ExitCode>> = {
  healthy: ExitCode.OK,
  degraded: ExitCode.FAILED,
  unavailable: ExitCode.UNAVAILABLE,
};

const HEALTH_LABELS: Readonly<Record<ClusterHealth, string>> = {
  healthy: '● HEALTHY',
  degraded: '◐ DEGRADED',
  unavailable: '○ UNAVAILABLE',
};

export function healthLabel(health: ClusterHealth, style: Style): string {
  const paint = { healthy: style.green, degraded: style.yellow, unavailable: style.red }[health];
  return paint(HEALTH_LABELS[health]);
}

/** Formats the summary line, the reasons and the member table for a terminal. */
export function formatStatus(view: ClusterView, assessment: Assessment, style: Style): string {
  const { health, term, revision, reasons, notices } = assessment;
  // The revision has no commas, because it is copied into `compact` and `--rev`.
  const where = `term ${formatCount(term)} · revision ${revision} · seen by ${view.seenBy}`;
  const lines = [`${healthLabel(health, style)}  ${abilities(assessment)}     ${style.dim(where)}`];
  for (const reason of reasons) lines.push(`  ${reason}`);
  for (const notice of notices) lines.push(`  ${style.yellow('Warning')}  ${notice}`);
  return `${lines.join('\n')}\n\n${memberTable(view.members)}`;
}

/** The names of the alarms that any member reports. */
function alarmsOf({ members }: ClusterView): string[] {
  return [...new Set(members.flatMap(({ status }) => (status ? alarmNamesIn(status) : [])))].sort();
}

function abilities({ canLose, voters, problems }: Assessment): string {
  if (canLose < 0) return 'no leader · writes fail · only --serializable reads work';
  const lose = canLose === 0 ? 'can lose 0 more' : `can lose ${canLose} of ${voters}`;
  const [worst] = problems;
  if (worst?.impact !== 'impaired') return `writes ok · reads ok · ${lose}`;
  return failureSentence(worst);
}

export function memberTable(members: readonly MemberView[]): string {
  const applied = members.map(({ status }) => status?.raftAppliedIndex ?? 0);
  const newest = Math.max(0, ...applied);
  const titles = ['MEMBER', 'ROLE', 'STATE', 'APPLIED', 'LAG', 'TOOK', 'DB', 'VERSION', 'ENDPOINT'];
  const rows = members.map(member => {
    const { name, status, roundTripMs, address } = member;
    const first = [printable(name), roleOf(member)];
    if (status === null) {
      return [...first, 'no answer', '-', '-', '-', '-', '-', address ?? '-'];
    }
    return [
      ...first,
      status.leader === 0n ? 'no leader' : ownProblemOf(name, status),
      formatCount(status.raftAppliedIndex),
      formatCount(newest - status.raftAppliedIndex),
      formatDuration(roundTripMs),
      formatBytes(status.dbSize),
      printable(status.version),
      address ?? '-',
    ];
  });
  return formatTable(titles, rows);
}

function ownProblemOf(name: string, { problems }: StatusResponse): string {
  const own = problems.find(({ subject, impact }) => subject === name && impact !== 'none');
  return printable(own?.name ?? 'ok');
}

export function roleOf({ id, isLearner, status }: MemberView): string {
  if (isLearner) return 'learner';
  if (status === null) return '-';
  return status.leader === id ? 'leader' : 'follower';
}

/** Formats the status for scripts: one tab-separated line per member. */
export function plainStatus(view: ClusterView, { health, canLose, term }: Assessment): string {
  const alarms = alarmsOf(view).map(name => `alarm=${name}`);
  const lines = [
    [health, `can-lose=${Math.max(0, canLose)}`, `term=${term}`, ...alarms].join('\t'),
  ];
  for (const member of view.members) {
    const { name, address, status, problem } = member;
    const state = status === null ? (problem ?? 'no answer') : `applied=${status.raftAppliedIndex}`;
    lines.push([name, roleOf(member), address ?? '-', state].map(printable).join('\t'));
  }
  return `${lines.join('\n')}\n`;
}

export function jsonStatus(view: ClusterView, assessment: Assessment) {
  const { reasons, ...numbers } = assessment;
  return {
    schema: 'kontiki.status/1',
    ...numbers,
    reasons,
    clusterId: view.clusterId.toString(16),
    seenBy: view.seenBy,
    members: view.members.map(member => ({
      id: member.id.toString(16),
      name: member.name,
      role: roleOf(member),
      endpoint: member.address,
      ...(member.status === null ? { problem: member.problem } : jsonMember(member)),
    })),
  };
}

function jsonMember({ status, roundTripMs }: MemberView) {
  return {
    leader: status!.leader.toString(16),
    term: status!.raftTerm,
    applied: status!.raftAppliedIndex,
    committed: status!.raftIndex,
    dbSizeBytes: status!.dbSize,
    version: status!.version,
    errors: status!.errors,
    roundTripMs: Number(roundTripMs.toFixed(1)),
  };
}

const BEHIND_STEPS = [
  'ask another member with --endpoints',
  'without a leader, start the members that have the data',
  "if they run already, the member's log says what it waits for",
];

export function unknownStateReport(
  { asked }: UnreachableCluster,
  connectionAdvice: readonly string[],
): Report {
  const silence = asked.length === 1 ? 'The server does not answer' : 'No server answers';
  const lacksUser = asked.some(({ problem }) => isAuthProblem(problem));
  const isBehind = !lacksUser && asked.some(one => one.isBehind);
  const cause = certificateCause(asked.map(({ problem }) => problem)) ?? silence;
  const otherwise = isBehind ? 'No server that answers has caught up' : cause;
  const who = lacksUser ? 'You are not signed in' : otherwise;
  const next = isBehind ? BEHIND_STEPS : connectionAdvice;
  return {
    headline: `${who}: the state of the cluster is unknown.`,
    details: [
      ['asked', asked.map(({ endpoint, problem }) => `${endpoint}  ${problem}`)],
      ['next', next],
    ],
    exitCode: isBehind ? ExitCode.UNAVAILABLE : ExitCode.UNDETERMINED,
  };
}
