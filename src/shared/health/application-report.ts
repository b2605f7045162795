// Joins the replicated facts of `kontiki run` with the statuses of its nodes, and finds the application's problems. Pure.

import { NO_REQUESTS, type RequestCounts, type Traffic } from '../../core/base/launcher-status.ts';
import type { ReceivedStatus } from '../../core/base/member-status.ts';
import type {
  ApplicationFacts,
  ApplicationNode,
  ApplicationStart,
  ApplicationStatus,
} from './application.ts';
import { makeProblem, type ProblemContext } from './problems.ts';
import type { Problem } from './report.ts';
import { slowFileStep } from './slow-file.ts';

export interface LauncherMember {
  readonly id: number;
  readonly name: string;
  readonly isReachable: boolean;
  readonly last: ReceivedStatus | undefined;
  readonly recent: ReceivedStatus | undefined;
}

export interface ClusterView {
  readonly members: readonly LauncherMember[];
  /** Without a leader no answer leaves, and the replicated facts no longer change. */
  readonly hasLeader: boolean;
  readonly lastBackupAt: number | null;
  readonly lastSegmentAt: number | null;
  readonly now: number;
  formatId(id: number): string;
}

/** With fewer batches in a minute, a file delays too few answers to matter. */
const SLOWING_BATCHES_MIN = 30;
/** A release counts as failed for this long after a crash, also if it serves again. */
const FAILED_MS = 30_000;

export function applicationStatus(facts: ApplicationFacts, view: ClusterView): ApplicationStatus {
  const { members, hasLeader } = view;
  const holder = members.find(({ id }) => id === facts.holder);
  const running = hasLeader && holder?.isReachable ? holder : undefined;
  const active = running === undefined ? null : facts.active;
  const own = running?.recent?.status.launcher;
  const start =
    active === null && own?.start
      ? { ...own.start, node: running!.name, release: facts.launchers[running!.id]?.release ?? '' }
      : null;
  const holderRole = active !== null ? 'active' : own?.servesSince ? 'stopping' : 'starting';
  const known = members.flatMap(({ last }) => last?.status.launcher ?? []);
  const outputs = known.flatMap(one => one.outputs);
  const hasBackups = facts.hasBackups || members.some(({ id }) => facts.launchers[id]?.hasBackups);
  return {
    active,
    since: active === null ? null : (own?.servesSince ?? null),
    release: facts.release,
    waitsFor: active === null ? waitOf(facts, view, holder, start) : null,
    start,
    nodes: members.map(one => nodeOf(one, one === running ? holderRole : 'standby', facts, view)),
    lastFailure: facts.lastFailure,
    failures: facts.failures.map(failure => {
      const found = outputs.find(({ node, at }) => node === failure.node && at === failure.at);
      return { ...failure, output: found?.lines ?? null };
    }),
    backups: hasBackups ? { restorableAt: restorableAt(view) } : null,
    traffic: trafficOf(members.flatMap(({ recent }) => recent?.status.launcher?.traffic ?? [])),
  };
}

function waitOf(
  facts: ApplicationFacts,
  { hasLeader, now }: ClusterView,
  holder: LauncherMember | undefined,
  start: ApplicationStart | null,
): string | null {
  if (start !== null) {
    const { release, node, since, answer } = start;
    const what = release === '' ? 'It' : `The release ${JSON.stringify(release)}`;
    const seconds = Math.max(0, Math.round((now - since) / 1000));
    return `${what} has been starting on ${node} for ${seconds} s${answer ? `: ${answer.text}` : ''}.`;
  }
  if (!hasLeader && Object.keys(facts.launchers).length > 0)
    return 'It needs a leader, which a majority of the nodes elects.';
  if (holder?.isReachable === false)
    return `Its node ${holder.name} does not answer. Another node takes over once its lease has expired.`;
  return facts.waitsFor;
}

function nodeOf(
  { id, name, isReachable, recent }: LauncherMember,
  role: ApplicationNode['role'],
  { launchers }: ApplicationFacts,
  { formatId }: ClusterView,
): ApplicationNode {
  const status = recent?.status.launcher;
  return {
    id: formatId(id),
    name,
    role: isReachable ? role : 'unreachable',
    release: launchers[id]?.release ?? null,
    isReady: status === undefined ? null : status.unready === null,
    unready: status?.unready ?? null,
    freeBytes: status?.freeBytes ?? null,
    lacksRoom: status?.lacksRoom ?? null,
  };
}

/** Whether a standby with this status could start the application at once. */
export function hasCopy(last: ReceivedStatus | undefined): boolean {
  if (last === undefined) return true;
  const { launcher, problems } = last.status;
  return !launcher?.lacksRoom && problems.every(({ name }) => name !== 'COPY_NOT_READY');
}

/** Segments can't be restored without a full backup. */
function restorableAt({ lastBackupAt, lastSegmentAt }: ClusterView): number | null {
  return lastBackupAt && Math.max(lastBackupAt, lastSegmentAt ?? 0);
}

function trafficOf(all: readonly Traffic[]): Traffic {
  const sum = (name: keyof RequestCounts | 'waiting') =>
    all.reduce((total, one) => total + one[name], 0);
  const names = Object.keys(NO_REQUESTS) as (keyof RequestCounts)[];
  return {
    ...NO_REQUESTS,
    ...Object.fromEntries(names.map(name => [name, sum(name)])),
    waiting: sum('waiting'),
    // Every node counts the batches of the cluster, and only the active one has paths.
    batches: Math.max(0, ...all.map(({ batches }) => batches)),
    paths: all.find(({ paths }) => paths.length > 0)?.paths ?? [],
  };
}

export interface Succession {
  /** The members that answer, and could run the application. */
  readonly able: readonly LauncherMember[];
  /** They are fewer than the quorum alone would allow to fail. */
  readonly isScarce: boolean;
  readonly step: string | undefined;
}

/**
 * The problems of an application under `kontiki run`.
 * @param succession Null if all members could run the application.
 */
export function applicationProblems(
  context: ProblemContext,
  status: ApplicationStatus,
  view: ClusterView,
  succession: Succession | null,
): Problem[] {
  const { waitsFor, traffic } = status;
  const rollout = rolloutProblems(context, status, view, succession);
  if (waitsFor !== null) {
    const failed = rollout.filter(({ name }) => name === 'RELEASE_FAILED');
    return [makeProblem(context, 'APPLICATION_DOWN', { detail: waitsFor }), ...failed];
  }
  const slowing = traffic.paths
    .filter(({ batches }) => batches >= SLOWING_BATCHES_MIN && 2 * batches > traffic.batches)
    .map(({ path, batches }) => {
      const detail = `It was in ${batches} of the last minute's ${Math.max(batches, traffic.batches)} batches. ${slowFileStep(path)}`;
      return makeProblem(context, 'FILE_SLOWS_ANSWERS', { subject: path, detail });
    });
  return [...rollout, ...slowing];
}

/** A rollout either goes on or goes back, so a release that has just failed is never recommended for the other nodes. */
function rolloutProblems(
  context: ProblemContext,
  { release, nodes, failures }: ApplicationStatus,
  { members, now }: ClusterView,
  succession: Succession | null,
): Problem[] {
  const hasFailed = members.map(one => reports(one, 'RELEASE_FAILED'));
  if (nodes.some((one, i) => one.release === release && hasFailed[i])) return [];
  const failure = failures.find(one => one.release === release);
  const isLagging = (one: LauncherMember, i: number) =>
    succession !== null && one.isReachable && !succession.able.includes(one) && !hasFailed[i];
  const isUnfinished = succession?.isScarce || members.some(isLagging);
  // A launcher stops reporting its failure whenever the application serves again.
  const keepsFailing = nodes.some(one => one.release === release && one.unready === 'failed');
  const isRecent = failure !== undefined && now - failure.at < FAILED_MS;
  if (failure && (keepsFailing || (isRecent && isUnfinished && succession!.step === undefined))) {
    const detail = `Its release is ${JSON.stringify(release)}: ${failure.reason}.`;
    return [makeProblem(context, 'RELEASE_FAILED', { subject: failure.node, detail })];
  }
  if (succession === null || !isUnfinished) return [];
  const { able, isScarce, step } = succession;
  const next =
    step ?? `If the release ${JSON.stringify(release)} works, restart the other nodes with it.`;
  const detail = `It can run only on ${able.map(({ name }) => name).join(' and ')}. ${next}`;
  const impact = isScarce ? 'degraded' : 'none';
  return [makeProblem(context, 'ROLLOUT_UNFINISHED', { detail, impact })];
}

/** Whether the member's recent status has a problem of this name. */
export function reports({ recent }: Pick<LauncherMember, 'recent'>, name: string): boolean {
  return recent?.status.problems.some(problem => problem.name === name) ?? false;
}
