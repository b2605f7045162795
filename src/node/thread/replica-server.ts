// Runs a replica in the worker thread: serves the calls of the node in the service's thread, and sends it events.

import type { CreateCalendar } from '../../coordination/schedules/calendar.ts';
import { type NodeReport, Replica, type ReplicaParts } from '../../replica/replica.ts';
import type { Leading } from '../calls/typed-driver.ts';
import type { LifeCalls, NodeCalls, Questions } from './calls.ts';
import { CommittedTables } from './committed-tables.ts';
import { forwardedTo } from './forwarded.ts';
import { MachineProxy } from './machine-proxy.ts';
import type { Line } from './rpc.ts';
import type { SharedStatus } from './shared-status.ts';
import { SnapshotStreams } from './snapshot-stream.ts';

/** The fraction of an election timeout for which the other thread may rely on the last status update. */
const SHOWN_PART = 0.25;
/** The most entries per message; the other thread applies them in time slices. */
const APPLY_ENTRIES_MAX = 2048;

export class ReplicaServer extends SnapshotStreams implements LifeCalls {
  readonly questions: Questions;
  readonly #glance: SharedStatus;
  readonly #parts: ReplicaParts;
  readonly #replica: Replica;
  readonly #outlook: CommittedTables;
  /** Resolves when the files are closed after kill(). */
  #killing: Promise<void> | null = null;

  constructor(
    line: Line<NodeCalls>,
    glance: SharedStatus,
    parts: ReplicaParts,
    createCalendar: CreateCalendar,
  ) {
    super();
    this.#glance = glance;
    this.#parts = parts;
    this.#outlook = new CommittedTables({ ...parts, createCalendar });
    const machine = new MachineProxy(line, this, (last, names) => {
      this.#outlook.restored(last, names, index => this.#replica.driver.entryAt(index));
    });
    const limits = { ...parts.driver.limits, applyEntriesMax: APPLY_ENTRIES_MAX };
    const driver = { ...parts.driver, limits };
    this.#replica = new Replica({ ...parts, driver }, machine, {
      committed: entries => this.#outlook.committed(entries),
      leaderChanged: (leader, term) => {
        this.#show();
        line.tell('leaderChanged', leader, term);
      },
      joined: index => line.tell('joined', index),
      restored: meta => line.tell('restored', meta),
      stopped: error => {
        this.#outlook.stop();
        this.#show();
        line.tell('stopped', error, this.#lastReport());
      },
    });
    void this.#replica.driver.closed.then(async error => {
      await this.#killing;
      line.tell('ended', error);
    });
    line.serve(this, forwardedTo(this.#replica));
    const { membership } = this.#replica;
    this.questions = {
      report: () => ({ ...this.#replica.report(), error: null }),
      cluster: () => membership.cluster,
      members: () => membership.members.list(),
      entryAt: index => this.#replica.driver.entryAt(index),
    };
  }

  async start(): Promise<NodeReport> {
    await this.#replica.start();
    const { driver } = this.#replica;
    const teller: Leading = {
      get isLeader() {
        return driver.isLeader;
      },
      get term() {
        return driver.term;
      },
      propose: data => driver.tell(data),
    };
    this.#outlook.begin(teller);
    this.#goOnShowing();
    return this.questions.report();
  }

  kill(): Promise<void> {
    this.#killing = this.#replica.kill();
    return this.#killing;
  }

  #lastReport() {
    try {
      return this.questions.report();
    } catch {
      // A replica that never started has no report.
      return null;
    }
  }

  #goOnShowing(): void {
    const { clock, driver } = this.#parts;
    this.#show();
    if (this.#replica.report().state !== 'running') return;
    clock.after(driver.tickMs, () => this.#goOnShowing());
  }

  #show(): void {
    const { raft, tickMs } = this.#parts.driver;
    const { driver, membership } = this.#replica;
    const aheadMs = raft.electionTicks * tickMs * SHOWN_PART;
    const { leader, term } = driver;
    const leadsForMs = driver.leadsFor(aheadMs) ? aheadMs : 0;
    this.#glance.show({
      leader,
      term,
      hasPlace: membership.waitsFor === null,
      formats: membership.formats,
      leadsForMs,
    });
  }
}
