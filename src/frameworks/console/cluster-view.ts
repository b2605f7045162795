// Feeds the cluster monitor from an embedded node.

import type { MemberStatus, ReceivedStatus } from '../../base/member-status.ts';
import { backgroundClock } from '../../base/system-clock.ts';
import { processFacts } from '../../base/system-memory.ts';
import { VERSION } from '../../base/version.ts';
import type { ClusterReport } from '../../console/api.ts';
import type { ClusterFacts, KnownMember } from '../../console/cluster-report.ts';
import { ClusterMonitor, type Counters } from '../../console/monitor.ts';
import type { AnyStateMachine } from '../../node/machine/state-machine.ts';
import type { KontikiNode } from '../../node/node.ts';
import type { ScheduleRows } from './jobs.ts';

/** After a pause of this length the peers' statuses are old, and a report waits for new ones. */
const IDLE_MS = 2000;
const ANSWER_MS = 150;

export class ClusterView {
  readonly #node: KontikiNode<AnyStateMachine>;
  readonly #schedules: ScheduleRows;
  readonly #monitor: ClusterMonitor;
  #reportedAt = Number.NEGATIVE_INFINITY;
  #commitIndex = 0;
  #writes = 0;
  /** The node's metric also counts each loss of the leader, so an election would count twice. */
  #leaderChanges = 0;
  /** The number of failed backups when the last good one was seen. */
  #backups = { lastTime: 0, failed: 0 };

  constructor(node: KontikiNode<AnyStateMachine>, schedules: ScheduleRows) {
    this.#node = node;
    this.#schedules = schedules;
    this.#monitor = new ClusterMonitor({
      clock: backgroundClock,
      facts: () => this.#facts(),
      counters: () => this.#counters(),
      log: (level, message) => node.inspector.log(level, message),
      logsProblems: () => this.#speaksForCluster,
    });
    node.onLeaderChange(({ leader }) => {
      if (leader !== 0) this.#leaderChanges += 1;
    });
    const stop = () => this.#monitor.stop();
    node.closed.then(stop, stop);
  }

  async report(): Promise<ClusterReport> {
    const { inspector } = this.#node;
    if (inspector.clock.now() - this.#reportedAt > IDLE_MS) {
      inspector.statuses();
      await new Promise(resolve => setTimeout(resolve, ANSWER_MS));
    }
    this.#reportedAt = inspector.clock.now();
    await this.#schedules.refreshProblems();
    return this.#monitor.report();
  }

  /** Only the leader watches all members and logs problems. Otherwise fifty instances would each do both. */
  get #speaksForCluster(): boolean {
    return this.#node.isLeader || this.#node.leader === 0;
  }

  #facts(): ClusterFacts {
    const { inspector } = this.#node;
    const isShown = inspector.clock.now() - this.#reportedAt <= IDLE_MS;
    const members = this.#members();
    const [local, ...others] = inspector.statuses(
      isShown || this.#speaksForCluster || this.#monitor.hasOpenProblems ? 'cluster' : 'leader',
    );
    const own = local === undefined ? this.#silentStatus() : this.#withBackups(local.status);
    return {
      context: { kind: 'library' },
      ...withDistinctNames(members, [{ ...local, status: own, ageMs: 0 }, ...others]),
      problems: this.#schedules.problems,
      formatId: String,
    };
  }

  #members(): KnownMember[] {
    const { instances, members } = this.#node;
    if (instances.length > 0) return [...instances];
    return members.list().map(({ id, address, votes }) => ({
      id,
      name: `node ${id}`,
      address,
      votes,
      isGuest: false,
    }));
  }

  #counters(): Counters {
    const { proposals, proposalSeconds } = this.#node.metrics();
    // Failures are reported by the next request, which computes the rows again.
    this.#schedules.refreshProblems().catch(() => {});
    // A guest has no log, and learns the commit index from the leader.
    const statuses = this.#node.inspector.statuses('leader');
    const index = Math.max(0, ...statuses.map(({ status }) => status.commitIndex));
    if (this.#commitIndex > 0) this.#writes += Math.max(0, index - this.#commitIndex);
    this.#commitIndex = index;
    const { count, ms } = this.#node.inspector.internalProposals;
    const timed = { timedWrites: proposals + count, timedWritesMs: 1000 * proposalSeconds + ms };
    return { writes: this.#writes, ...timed, leaderChanges: this.#leaderChanges };
  }

  /** Timed backups run outside the replica, which therefore does not report them. */
  #withBackups(status: MemberStatus): MemberStatus {
    const { lastBackupTime: lastTime, backupsFailed: failed } = this.#node.metrics();
    if (lastTime !== this.#backups.lastTime) this.#backups = { lastTime, failed };
    const detail = `${failed - this.#backups.failed} attempts have failed since the last good backup.`;
    const failing = failed > this.#backups.failed ? [{ name: 'BACKUP_FAILING', detail }] : [];
    const lastBackupAt = lastTime === 0 ? status.lastBackupAt : Math.round(1000 * lastTime);
    return { ...status, lastBackupAt, problems: [...status.problems, ...failing] };
  }

  /** The status of a node whose thread has ended, or does not answer. */
  #silentStatus(): MemberStatus {
    const { id, name } = this.#node;
    const detail = this.#node.health().problem ?? "The node's thread is not responding.";
    const raft = { role: 'follower', leader: 0, term: 0, commitIndex: 0, appliedIndex: 0 } as const;
    const disk = { diskBytes: null, diskLimitBytes: null, lastBackupAt: null };
    const problems = [{ name: 'MEMBER_STOPPED', detail }];
    return { id, name, version: VERSION, ...processFacts(), ...raft, ...disk, links: [], problems };
  }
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
