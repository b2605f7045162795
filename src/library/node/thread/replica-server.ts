// Runs a replica in the worker thread: serves the calls of the node in the service's thread, and sends it events.

import { supports } from '../../../core/members/features.ts';
import { type NodeReport, Replica, type ReplicaParts } from '../../../core/replica/replica.ts';
import type { CreateCalendar } from '../../../shared/coordination/schedules/calendar.ts';
import type { LeaderDriver } from '../calls/typed-driver.ts';
import type { LifecycleCalls, NodeCalls, SyncQueries } from './calls.ts';
import { CommittedTables } from './committed-tables.ts';
import { serveForwardedCalls } from './forwarded.ts';
import { MachineProxy } from './machine-proxy.ts';
import type { RpcChannel } from './rpc.ts';
import type { SharedStatus } from './shared-status.ts';
import { SnapshotStreams } from './snapshot-stream.ts';

/** The fraction of an election timeout for which the other thread may rely on the last status update. */
const STATUS_VALID_FRACTION = 0.25;
/** The most entries per message; the other thread applies them in time slices. */
const APPLY_ENTRIES_MAX = 2048;

export class ReplicaServer extends SnapshotStreams implements LifecycleCalls {
  readonly queries: SyncQueries;
  readonly #status: SharedStatus;
  readonly #parts: ReplicaParts;
  readonly #replica: Replica;
  readonly #committedTables: CommittedTables;
  /** Resolves when the files are closed after kill(). */
  #killing: Promise<void> | null = null;

  constructor(
    rpc: RpcChannel<NodeCalls>,
    status: SharedStatus,
    parts: ReplicaParts,
    createCalendar: CreateCalendar,
  ) {
    super();
    this.#status = status;
    this.#parts = parts;
    this.#committedTables = new CommittedTables({
      ...parts,
      createCalendar,
      supports: feature => supports(this.#replica.membership.formats, feature),
    });
    const machine = new MachineProxy(rpc, this, (last, names) => {
      this.#committedTables.restored(last, names, index => this.#replica.driver.entryAt(index));
    });
    const limits = { ...parts.driver.limits, applyEntriesMax: APPLY_ENTRIES_MAX };
    const driver = { ...parts.driver, limits };
    this.#replica = new Replica({ ...parts, driver, stalls: true }, machine, {
      committed: entries => this.#committedTables.committed(entries),
      leaderChanged: (leader, term) => {
        this.#publishStatus();
        rpc.notify('leaderChanged', leader, term);
      },
      leaderReached: () => rpc.notify('leaderReached'),
      presenceChanged: () => this.#publishStatus(),
      joined: index => rpc.notify('joined', index),
      restored: meta => rpc.notify('restored', meta),
      stalled: (error, index) => rpc.notify('stalled', error, index),
      stopped: error => {
        this.#committedTables.stop();
        this.#publishStatus();
        rpc.notify('stopped', error, this.#lastReport());
      },
    });
    void this.#replica.driver.closed.then(async error => {
      await this.#killing;
      rpc.notify('ended', error);
    });
    rpc.serve(this, serveForwardedCalls(this.#replica));
    const { membership } = this.#replica;
    this.queries = {
      report: () => ({ ...this.#replica.report(), error: null }),
      cluster: () => membership.cluster,
      lineage: () => membership.lineage,
      members: () => membership.members.list(),
      statuses: (...args) => this.#replica.statuses.all(...args),
      entryAt: index => this.#replica.driver.entryAt(index),
    };
  }

  async start(): Promise<NodeReport> {
    await this.#replica.start();
    const { driver } = this.#replica;
    const leader: LeaderDriver = {
      get isLeader() {
        return driver.isLeader;
      },
      get term() {
        return driver.term;
      },
      propose: data => driver.proposeAsLeader(data),
    };
    this.#committedTables.begin(leader);
    this.#keepPublishing();
    return this.queries.report();
  }

  kill(): Promise<void> {
    this.#killing = this.#replica.kill();
    return this.#killing;
  }

  #lastReport() {
    try {
      return this.queries.report();
    } catch {
      // A replica that never started has no report.
      return null;
    }
  }

  #keepPublishing(): void {
    const { clock, driver } = this.#parts;
    this.#publishStatus();
    if (this.#replica.report().state !== 'running') return;
    clock.after(driver.tickMs, () => this.#keepPublishing());
  }

  #publishStatus(): void {
    const { raft, tickMs } = this.#parts.driver;
    const { driver, membership } = this.#replica;
    const aheadMs = raft.electionTicks * tickMs * STATUS_VALID_FRACTION;
    const { leader, term } = driver;
    const leadsForMs = driver.leadsFor(aheadMs) && !driver.isCutOff ? aheadMs : 0;
    this.#status.publish({
      leader,
      term,
      hasJoined: membership.waitsFor === null,
      formats: membership.formats,
      leadsForMs,
    });
  }
}
