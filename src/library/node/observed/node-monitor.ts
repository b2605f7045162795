// Feeds the cluster monitor from an embedded node.

import type { Clock } from '../../../core/base/clock.ts';
import type { Log } from '../../../core/base/log.ts';
import type {
  MemberStatus,
  ReceivedStatus,
  ServiceStatus,
  StatusScope,
} from '../../../core/base/member-status.ts';
import { VERSION } from '../../../core/base/version.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { NodeReplica } from '../../../core/replica/replica.ts';
import type { JobProblem } from '../../../shared/coordination/schedules/job-problems.ts';
import type { ClusterFacts, KnownMember } from '../../../shared/health/cluster-report.ts';
import { ClusterMonitor, type Counters, SAMPLE_MS } from '../../../shared/health/monitor.ts';
import { makeProblem } from '../../../shared/health/problems.ts';
import type { ApplicationReporter } from './application-reporter.ts';
import { groupedProblems } from './job-groups.ts';
import type { Meter } from './meter.ts';

export interface MonitorParts {
  readonly id: NodeId;
  readonly name: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly replica: NodeReplica;
  readonly meter: Meter;
  jobProblems(): readonly JobProblem[];
  serviceStatus(): ServiceStatus;
  /** Undefined unless the node belongs to `kontiki run`. */
  application(): ApplicationReporter | undefined;
}

/** The monitor checks at each sample, so a longer gap is a pause of the process. */
const PAUSE_MS = 2 * SAMPLE_MS;

export class NodeMonitor {
  readonly cluster: ClusterMonitor;
  readonly #parts: MonitorParts;
  #commitIndex = 0;
  #writes = 0;
  #leaderChanges = 0;
  #plannedChanges = 0;
  #lastLeader: NodeId = 0;
  #hungRuns: ReadonlySet<string> = new Set();
  #checkedAt: number;
  #resumedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: MonitorParts) {
    this.#parts = parts;
    this.#checkedAt = parts.clock.now();
    this.cluster = new ClusterMonitor({
      clock: parts.clock,
      facts: scope => this.#facts(scope),
      counters: () => this.#counters(),
      isExpected: ({ name }) =>
        name === 'NOT_JOINED' && parts.replica.report().isTakingOver === true,
      log: (level, message, problem) => {
        // An ordinary start can take long enough to be logged, as when DNS lists a new instance late.
        const isJoining = level === 'error' && problem?.name === 'NOT_JOINED';
        parts.log(isJoining ? 'warn' : level, message);
      },
    });
  }

  /** The node's metric also counts each loss of the leader, so an election would count twice. */
  leaderChanged(leader: NodeId): void {
    if (leader === 0) return;
    this.#leaderChanges += 1;
    if (this.#parts.application()?.isPlanned(this.#lastLeader, leader)) this.#plannedChanges += 1;
    this.#lastLeader = leader;
  }

  #facts(scope: StatusScope): ClusterFacts {
    const { name, replica, serviceStatus } = this.#parts;
    const application = this.#parts.application();
    const service = withLauncher(serviceStatus(), application);
    const [own, ...others] = replica.statuses.all(scope, service);
    application?.heard(others);
    const isSilent = own === undefined;
    // A client's replica does not know the node's name.
    const status = isSilent ? this.#silentStatus() : { ...own.status, name };
    const statuses = [{ ...own, status, ageMs: 0 }, ...others];
    const withDisk = replica.membership.declared === undefined ? 'fixed' : 'declared';
    const context = {
      kind: 'library',
      nodes: replica.kind === 'disk' ? withDisk : 'instances',
      hasApplication: application !== undefined,
    } as const;
    const detail = replica.membership.declared?.lastingMismatch ?? null;
    const mismatch = detail === null ? [] : [makeProblem(context, 'SIZE_MISMATCH', { detail })];
    return {
      context,
      // Asking a silent thread for the members would block this one.
      ...withDistinctNames(isSilent ? [] : this.#members(), statuses),
      problems: [...mismatch, ...groupedProblems(this.#jobProblems(status))],
      application: application?.facts,
      formatId: String,
    };
  }

  /**
   * A run that has ended long ago is still in progress in the tables of a node that is cut off, is catching up, or has
   * just resumed from a pause. Such a node reports only the hung runs that it had found before.
   */
  #jobProblems({ leader }: MemberStatus): readonly JobProblem[] {
    const { replica, jobProblems, clock } = this.#parts;
    const now = clock.now();
    if (now - this.#checkedAt > PAUSE_MS) this.#resumedAt = now;
    this.#checkedAt = now;
    const isCurrent = leader !== 0 && now - this.#resumedAt >= SAMPLE_MS;
    const all = jobProblems();
    const hung = all.flatMap(({ run }) => run ?? []);
    if (hung.length === 0 || (isCurrent && !replica.report().isBehind))
      this.#hungRuns = new Set(hung);
    return all.filter(({ run }) => run === undefined || this.#hungRuns.has(run));
  }

  #members(): readonly KnownMember[] {
    const { instances, members, declared } = this.#parts.replica.membership;
    return (
      instances ??
      members.list().map(({ id, address, votes, isComing }) => ({
        id,
        name: declared?.nameOf(id) ?? `node ${id}`,
        address,
        votes,
        isGuest: false,
        isComing: isComing && declared?.staysLearner(id) !== true,
      }))
    );
  }

  #counters(): Counters {
    const { replica, meter } = this.#parts;
    // A new instance has no log yet, and learns the commit index from the leader.
    const statuses = replica.statuses.all('none');
    const index = Math.max(0, ...statuses.map(({ status }) => status.commitIndex));
    if (this.#commitIndex > 0) this.#writes += Math.max(0, index - this.#commitIndex);
    this.#commitIndex = index;
    const { count, ms } = meter.internalProposals;
    // The launchers renew their election several times a second, which is no write of the application.
    const totals = this.#parts.application()?.totals;
    return {
      writes: totals?.batches ?? this.#writes,
      timedWrites: totals?.answers ?? meter.proposals + count,
      timedWritesMs: totals?.waitMs ?? 1000 * meter.proposalSeconds + ms,
      leaderChanges: this.#leaderChanges,
      plannedChanges: this.#plannedChanges,
    };
  }

  /** The status of a node whose thread has ended, or does not answer. */
  #silentStatus(): MemberStatus {
    const { id, name, replica } = this.#parts;
    const { state, error } = replica.report();
    const reason =
      state === 'running' ? "The node's thread is not responding." : 'The node was closed.';
    const raft = { role: 'follower', leader: 0, term: 0, commitIndex: 0, appliedIndex: 0 } as const;
    const process = { uptimeMs: 0, memoryBytes: 0, memoryLimitBytes: null };
    const disk = { diskBytes: null, diskLimitBytes: null, lastBackupAt: null };
    const problems = [{ name: 'MEMBER_STOPPED', detail: error?.message ?? reason }];
    return { id, name, version: VERSION, ...process, ...raft, ...disk, links: [], problems };
  }
}

/** A peer may ask seconds after this call, and then gets the launcher's status of that moment. */
function withLauncher(service: ServiceStatus, application?: ApplicationReporter): ServiceStatus {
  if (application === undefined) return service;
  return {
    ...service,
    get launcher() {
      return application.status;
    },
  };
}

/** Processes on one machine have the same default name. Each of them gets its port, or else its id, as a suffix. */
function withDistinctNames(
  known: readonly KnownMember[],
  received: readonly ReceivedStatus[],
): Pick<ClusterFacts, 'members' | 'statuses'> {
  const reported = new Map(received.map(({ status }) => [status.id, status.name]));
  const named = known.map(member => ({ ...member, name: reported.get(member.id) ?? member.name }));
  const members = named.map(member => {
    const others = named.filter(({ id, name }) => name === member.name && id !== member.id);
    if (others.length === 0) return member;
    const port = portOf(member);
    const isDistinct = others.every(other => portOf(other) !== port);
    return { ...member, name: `${member.name}${isDistinct ? port : ` #${member.id}`}` };
  });
  const names = new Map(members.map(({ id, name }) => [id, name]));
  const statuses = received.map(({ status, ...rest }) => ({
    ...rest,
    status: { ...status, name: names.get(status.id) ?? status.name },
  }));
  return { members, statuses };
}

function portOf({ address }: KnownMember): string {
  return /:\d+$/.exec(address)?.[0] ?? '';
}
