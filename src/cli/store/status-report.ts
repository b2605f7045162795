// Assesses a cluster's health and formats it as a summary line, reasons and a member table. Pure, so that the output
// can be tested.

import { ExitCode } from '../terminal/exit-codes.ts';
import { isAuthProblem } from '../terminal/failure.ts';
import type { Report } from '../terminal/report.ts';
import type { Style } from '../terminal/style.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { formatBytes, formatCount, formatDuration } from '../terminal/values.ts';
import type { ClusterView, MemberView, UnreachableCluster } from './cluster-view.ts';

export type Health = 'healthy' | 'degraded' | 'unavailable';

export interface Assessment {
  readonly health: Health;
  /** How many more voters may fail before writes stop; -1: writes have stopped. */
  readonly canLose: number;
  readonly voters: number;
  /** Whole sentences, most important first. */
  readonly reasons: readonly string[];
  /** Warnings that do not affect the cluster's health yet but need attention. */
  readonly notices: readonly string[];
  readonly term: number;
  readonly revision: number;
}

export function assess(view: ClusterView): Assessment {
  const { members } = view;
  const voters = members.filter(member => !member.isLearner);
  const quorum = Math.floor(voters.length / 2) + 1;
  const answering = members.flatMap(({ status }) => status ?? []);
  const term = Math.max(0, ...answering.map(status => status.raftTerm));
  const revision = Math.max(0, ...answering.map(status => status.header?.revision ?? 0));
  const healthy = voters.filter(({ status }) => status !== null && status.leader !== 0n).length;
  const hasLeader = answering.some(({ leader, raftTerm }) => leader !== 0n && raftTerm === term);
  const canLose = hasLeader ? Math.max(0, healthy - cutPairs(voters) - quorum) : -1;
  const troubles = [...otherClustersOf(view), ...members.flatMap(problemsOf).filter(isFirstReport)];
  const numbers = { voters: voters.length, term, revision, notices: noticesOf(members) };
  if (!hasLeader) {
    const reason = noLeaderReason(voters.length, answeringVoters(voters), quorum);
    return { health: 'unavailable', canLose, reasons: [reason, ...troubles], ...numbers };
  }
  if (troubles.length === 0) return { health: 'healthy', canLose, reasons: [], ...numbers };
  const warning = canLose === 0 ? ['One more failure stops writes.'] : [];
  return { health: 'degraded', canLose, reasons: [...troubles, ...warning], ...numbers };
}

/** Counts the pairs of working voters that can't reach each other. Only one voter of each pair can be in a quorum. */
function cutPairs(voters: readonly MemberView[]): number {
  const working = voters.filter(({ status }) => status !== null && status.leader !== 0n);
  const unpaired = new Set(working.map(({ name }) => name));
  for (const { name, subject, peer } of working.flatMap(({ status }) => status!.problems)) {
    if (name !== 'LINK_DOWN' || !unpaired.has(subject) || !unpaired.has(peer)) continue;
    unpaired.delete(subject);
    unpaired.delete(peer);
  }
  return Math.floor((working.length - unpaired.size) / 2);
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

/** Filters out duplicates: every member reports a member that has stopped because its history diverged. */
function isFirstReport(trouble: string, at: number, all: readonly string[]): boolean {
  const news = /reports: .* has stopped: .*/.exec(trouble)?.[0];
  return news === undefined || all.findIndex(other => other.endsWith(news)) === at;
}

function answeringVoters(voters: readonly MemberView[]): number {
  return voters.filter(({ status }) => status !== null).length;
}

function noLeaderReason(voters: number, answering: number, quorum: number): string {
  if (answering >= quorum) {
    return `${answering} of ${voters} voters answer, but none of them leads: an election is in progress, or they can't reach each other.`;
  }
  return `Only ${answering} of ${voters} voters answer, a leader needs ${quorum}.`;
}

function problemsOf({ name, status, problem }: MemberView): string[] {
  const who = printable(name);
  if (status === null)
    return [`${who} does not answer (${printable(problem ?? 'no reason known')}).`];
  const errors = status.errors.filter(text => !text.endsWith('no leader'));
  const alarms = errors.map(text => `${who} reports: ${printable(text)}.`);
  return status.leader === 0n ? [`${who} knows no leader.`, ...alarms] : alarms;
}

/** Lists each notice once, prefixed with the names of the members that report it. */
function noticesOf(members: readonly MemberView[]): string[] {
  const saidBy = new Map<string, string[]>();
  for (const { name, status } of members) {
    for (const text of status?.notices ?? []) {
      saidBy.set(text, [...(saidBy.get(text) ?? []), printable(name)]);
    }
  }
  return [...saidBy].map(([text, names]) => `${names.join(', ')}: ${printable(text)}.`);
}

export const HEALTH_EXIT: Readonly<Record<Health, ExitCode>> = {
  healthy: ExitCode.OK,
  degraded: ExitCode.FAILED,
  unavailable: ExitCode.UNAVAILABLE,
};

const HEALTH_LABELS: Readonly<Record<Health, string>> = {
  healthy: '● HEALTHY',
  degraded: '◐ DEGRADED',
  unavailable: '○ UNAVAILABLE',
};

export function healthLabel(health: Health, style: Style): string {
  const paint = { healthy: style.green, degraded: style.yellow, unavailable: style.red }[health];
  return paint(HEALTH_LABELS[health]);
}

/** Formats the summary line, the reasons and the member table for a terminal. */
export function formatStatus(view: ClusterView, assessment: Assessment, style: Style): string {
  const { health, term, revision, reasons, notices } = assessment;
  const where = `term ${formatCount(term)} · revision ${formatCount(revision)} · seen by ${view.seenBy}`;
  const lines = [
    `${healthLabel(health, style)}  ${abilities(assessment, alarmsOf(view, REFUSING_ALARM))}     ${style.dim(where)}`,
  ];
  for (const reason of reasons) lines.push(`  ${reason}`);
  for (const notice of notices) lines.push(`  ${style.yellow('Warning')}  ${notice}`);
  return `${lines.join('\n')}\n\n${memberTable(view.members)}`;
}

const ANY_ALARM = /\balarm[: ]([A-Z]+)/;
/** Matches alarms that block writes. The store divergence alarm is written without a colon and blocks none. */
const REFUSING_ALARM = /\balarm:([A-Z]+)/;

/** The names of the alarms that any member reports. */
function alarmsOf({ members }: ClusterView, kind: RegExp): string[] {
  const errors = members.flatMap(({ status }) => status?.errors ?? []);
  return [...new Set(errors.flatMap(text => kind.exec(text)?.[1] ?? []))].sort();
}

function abilities({ canLose, voters }: Assessment, alarms: readonly string[]): string {
  if (canLose < 0) return 'no leader · writes fail · only --serializable reads work';
  const lose = canLose === 0 ? 'can lose 0 more' : `can lose ${canLose} of ${voters}`;
  const writes = alarms.length === 0 ? 'writes ok' : `writes may fail (${alarms.join(', ')})`;
  return `${writes} · reads ok · ${lose}`;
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
      status.leader === 0n ? 'no leader' : 'ok',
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

export function roleOf({ id, isLearner, status }: MemberView): string {
  if (isLearner) return 'learner';
  if (status === null) return '-';
  return status.leader === id ? 'leader' : 'follower';
}

/** Formats the status for scripts: one tab-separated line per member. */
export function plainStatus(view: ClusterView, { health, canLose, term }: Assessment): string {
  const alarms = alarmsOf(view, ANY_ALARM).map(name => `alarm=${name}`);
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
  const otherwise = isBehind ? 'No server that answers has caught up' : silence;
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
