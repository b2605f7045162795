// A node's lifecycle and the calls that it accepts. Clock, storage, transport, state machine and randomness are
// injected, so the simulator runs exactly this class.
//
//   new --start(): recover, connect--> running --stop(), kill()--> stopped
//                                         '----- a failure ------> failed

import {
  type ErrorCode,
  endedError,
  KontikiError,
  messageOf,
  type Outcome,
  stoppedError,
} from '../../base/errors.ts';
import type { Message } from '../raft/messages.ts';
import type {
  ConfigChange,
  Configuration,
  Entry,
  History,
  LogIndex,
  NodeId,
  PersistentState,
  Proposal,
  SessionId,
  SnapshotMeta,
} from '../raft/types.ts';
import { NO_DATA, NO_NODE } from '../raft/types.ts';
import type { TransportEvents } from '../wire/transport.ts';
import { announceDivergence, DivergedError } from './diverged.ts';
import {
  type DriverEvents,
  type DriverOptions,
  type DriverReport,
  type DriverState,
  LIMITS,
  type ProposalSink,
  type ReadSink,
  type Restriction,
} from './driver-types.ts';
import { lacksStateError, StandingError, startError } from './errors.ts';
import type { LeaseCell } from './leases/lease-cell.ts';
import { Loop } from './loop.ts';
import type { ClosingSnapshot } from './machine.ts';
import { recover } from './recovery.ts';
import { outOfServiceError } from './service.ts';

/** No batch of proposals has this number. */
const NO_BATCH = 0;
/** Errors after which this node's data must not be used again. */
const DATA_UNUSABLE_CODES: ReadonlySet<ErrorCode> = new Set([
  'STORAGE_LOST',
  'REMOVED',
  'NON_DETERMINISTIC_APPLY',
]);

/** Runs one Raft node: it starts and stops the node, and accepts its calls. */
export class Driver {
  readonly id: NodeId;
  /** Resolves once all resources are released: to null after stop(), otherwise to the reason why the node failed. */
  readonly closed: Promise<KontikiError | null>;
  /** While true, this node neither votes nor can be elected. It still follows a leader. */
  abstains = false;
  readonly #options: DriverOptions;
  readonly #events: DriverEvents;
  #state: DriverState = 'new';
  #error: KontikiError | null = null;
  #isClosing = false;
  /** Null until the node has started. */
  #loop: Loop | null = null;
  #resolveClosed: (error: KontikiError | null) => void = () => {};

  constructor(options: DriverOptions) {
    this.#options = options;
    this.#events = options.events ?? {};
    this.id = options.raft.id;
    this.closed = new Promise(resolve => {
      this.#resolveClosed = resolve;
    });
  }

  /**
   * Recovers from storage and starts the node. Rejects with a KontikiError if the data or the transport can't be used;
   * the store, state machine and transport are then closed.
   */
  async start(): Promise<void> {
    const { store, machine, transport, clock, initialConfig } = this.#options;
    if (this.#state !== 'new') throw new KontikiError('STOPPED', 'not-applied', 'already started.');
    try {
      const state = await recover(store, machine, initialConfig, clock, this.#events);
      await transport.start(this.#transportEvents());
      // stop() may have been called during the recovery.
      if (!this.#hasEnded()) this.#loop = this.#createLoop(state);
    } catch (error) {
      const failure = startError(error);
      await this.#end('failed', failure);
      throw failure;
    }
    if (this.#loop === null) {
      await transport.close();
      throw stoppedError('not-applied');
    }
    this.#state = 'running';
    this.#loop.run();
  }

  /** @internal Cheaper than report(). */
  get isRunning(): boolean {
    return this.#state === 'running';
  }

  /** @internal Undefined for a node that knows no read leases, or refuses further calls. */
  get leaseCell(): LeaseCell | undefined {
    return this.#isClosing ? undefined : this.#options.readLeases?.cell;
  }

  /** The current leader; NO_NODE if none is known. */
  get leader(): NodeId {
    return this.#running?.core.leader ?? NO_NODE;
  }

  /**
   * Whether this node leads; false after a pause of the process or the machine, until a quorum has
   * confirmed it again.
   */
  get isLeader(): boolean {
    return this.#running?.isLeading ?? false;
  }

  /** @internal Whether this node has lost its connections to a quorum, which may then replace a leader at once. */
  get isCutOff(): boolean {
    return this.#running?.isCutOff ?? false;
  }

  /** Whether this node leads, and no election timeout can end that within `ms`. */
  leadsFor(ms: number): boolean {
    return this.#running?.leadsFor(ms) ?? false;
  }

  /** The state machine's content is lost; it must not be read until the leader has sent a snapshot. */
  get lacksState(): boolean {
    return this.#running?.lacksState ?? false;
  }

  /** Whether the state machine lags so far behind that proposals are refused. */
  get isLate(): boolean {
    return this.#running?.lag.isLate ?? false;
  }

  /** @internal The entries that wait for the state machine, as a share of the limit at which backpressure starts. */
  get backlogShare(): number {
    return this.#running?.lag.backlogShare ?? 0;
  }

  /** @internal Whether the driver has work for the end of this turn of the event loop. */
  get hasWork(): boolean {
    return this.#running?.isScheduled ?? false;
  }

  /** @internal Resolves when the log's writes in flight have ended; null if there are none. */
  logWritten(): Promise<void> | null {
    return this.#running?.logWritten() ?? null;
  }

  /** The current term; 0 before start(). */
  get term(): number {
    return this.#loop?.core.currentTerm ?? 0;
  }

  /** Undefined before start(). */
  get history(): History | undefined {
    return this.#loop?.core.history;
  }

  /** The index of the last entry that the state machine has applied. */
  get appliedIndex(): LogIndex {
    return this.#loop?.appliedIndex ?? 0;
  }

  /** The log entry at this index; undefined if it has been compacted. */
  entryAt(index: LogIndex): Entry | undefined {
    return this.#loop?.core.entryAt(index);
  }

  /** Proposes a command. `data` must not change afterwards. The sink may be failed before this call returns. */
  propose(data: Uint8Array, sink: ProposalSink, timeoutMs?: number): void {
    this.#propose({ kind: 'command', data, session: 0, sequence: 0 }, sink, timeoutMs);
  }

  /**
   * Proposes a command of the leader itself. It has no caller to answer, so a backlog of the state machine does not
   * refuse it.
   */
  proposeAsLeader(data: Uint8Array): void {
    const proposal: Proposal = { kind: 'command', data, session: 0, sequence: 0 };
    this.#running?.step({ kind: 'propose', batch: NO_BATCH, proposals: [proposal] });
  }

  /** `sequence` counts from 1 in each session; at most SESSION_WINDOW may be in flight. */
  proposeInSession(
    session: SessionId,
    sequence: number,
    data: Uint8Array,
    sink: ProposalSink,
  ): void {
    this.#propose({ kind: 'command', data, session, sequence }, sink);
  }

  /**
   * Opens a client session. The result is the session's id: the entry's index plus `idOffset`.
   */
  openSession(sink: ProposalSink, idOffset = 0): void {
    this.#propose({ kind: 'openSession', data: NO_DATA, session: idOffset, sequence: 0 }, sink);
  }

  closeSession(session: SessionId, sink: ProposalSink): void {
    this.#propose({ kind: 'closeSession', data: NO_DATA, session, sequence: 0 }, sink);
  }

  /** A linearizable read: the sink is ready once the machine has applied all that was committed before this call. */
  read(sink: ReadSink, timeoutMs?: number): void {
    this.#servingFor(sink)?.read(sink, timeoutMs);
  }

  /** Calls the sink once the state machine has applied `index`, without a timeout. */
  whenApplied(index: LogIndex, sink: ReadSink): void {
    this.#loopFor(sink)?.whenApplied(index, sink);
  }

  /**
   * The sink is called once the first entry of the change is applied. The result is that entry's configuration, which
   * is still joint when more than one voter changes. An `expectedConfigIndex` of -1 matches any configuration.
   */
  changeMembership(
    changes: readonly ConfigChange[],
    data: Uint8Array,
    expectedConfigIndex: LogIndex,
    sink: ProposalSink,
  ): void {
    this.#servingFor(sink)?.changeMembership(changes, data, expectedConfigIndex, sink);
  }

  /** Transfers leadership; the sink is ready once `to` leads. Fails unless this node is the leader. */
  transferLeadership(to: NodeId, sink: ReadSink): void {
    this.#loopFor(sink)?.transferLeadership(to, sink);
  }

  /** Bootstraps a cluster on this node, whose store is empty. Every initial member is given the same arguments. */
  bootstrap(config: Configuration, data: Uint8Array): void {
    this.#running?.step({ kind: 'found', config, data });
  }

  /** Bootstraps a cluster from a complete snapshot file in this node's otherwise empty store. */
  bootstrapFrom(meta: SnapshotMeta): void {
    this.#running?.step({ kind: 'foundFrom', meta });
  }

  /**
   * From now on this node tags the terms that it leads with `value`, which is random for each start (raft/extensions/marks.ts).
   */
  useMark(value: number): void {
    this.#running?.step({ kind: 'useMark', value });
  }

  /** Ends the node with an error, which may come from outside the driver. */
  fail(error: KontikiError): void {
    if (this.#hasEnded()) return;
    this.#events.log?.('error', error.message);
    void this.#end('failed', error);
  }

  /** Lets a node that was created with `awaitsEligibility` start elections. */
  becomeEligible(): void {
    this.#running?.becomeEligible();
  }

  /** While it is quarantined, this node avoids leadership and sends no snapshots (raft/io.ts). */
  quarantine(isQuarantined: boolean): void {
    this.#running?.step({ kind: 'quarantine', isQuarantined });
  }

  /** @internal */
  restrict(restriction: Restriction): void {
    if (!this.#isClosing) this.#running?.service.restrict(restriction);
  }

  /** @internal Proposes a command of the node itself, also while it refuses calls. */
  announce(data: Uint8Array, sink: ProposalSink): void {
    this.#loopFor(sink)?.propose({ kind: 'command', data, session: 0, sequence: 0 }, sink);
  }

  /** @internal Refuses further calls, because stop() follows. */
  beginClose(): void {
    this.#isClosing = true;
  }

  /** @internal Applies nothing more, and saves the state. Never rejects. */
  async takeLastSnapshot(snapshot: ClosingSnapshot = { keepsLogAfter: null }): Promise<void> {
    const loop = this.#running;
    if (loop !== null) await this.#logFailureOf('state machine', loop.takeLastSnapshot(snapshot));
  }

  /** Asks for an election now, as if the election timeout had passed. */
  campaign(): void {
    this.#running?.step({ kind: 'campaign' });
  }

  /** @internal As campaign(), unless an election has begun since this node's start. */
  campaignAtStart(): void {
    this.#running?.campaignAtStart();
  }

  /** Gives back the disk space of the entries that a durable machine no longer needs. Never rejects. */
  async releaseLog(): Promise<void> {
    await this.#running?.releaseLog();
  }

  report(): DriverReport {
    if (this.#loop === null) {
      throw new KontikiError('STOPPED', 'not-applied', 'the node has not started.');
    }
    return Object.freeze({ state: this.#state, error: this.#error, ...this.#loop.report() });
  }

  /** Stops gracefully: pending calls fail, the state machine is flushed, and everything is closed. */
  async stop(): Promise<void> {
    if (!this.#hasEnded()) await this.#end('stopped', null);
    await this.closed;
  }

  /** Ends like a power cut: nothing more is written, sent or closed. For tests and simulation. */
  kill(): void {
    if (this.#hasEnded()) return;
    this.#state = 'stopped';
    this.#halt();
    this.#resolveClosed(null);
  }

  get #running(): Loop | null {
    return this.#state === 'running' ? this.#loop : null;
  }

  /** The loop of a running node. If the node is not running, fails the sink and returns null. */
  #loopFor(sink: ProposalSink | ReadSink): Loop | null {
    const loop = this.#isClosing ? null : this.#running;
    if (loop === null) sink.failed(endedError(this.#error, 'not-applied'));
    return loop;
  }

  /** The loop for a call that needs the state. If the state is unavailable, fails the sink and returns null. */
  #servingFor(sink: ProposalSink | ReadSink): Loop | null {
    const loop = this.#loopFor(sink);
    if (loop === null) return null;
    const { refusal } = loop.service;
    if (refusal === null && !loop.lacksState) return loop;
    sink.failed(refusal === null ? lacksStateError() : outOfServiceError(refusal));
    return null;
  }

  #createLoop(state: PersistentState): Loop {
    const limits = { ...LIMITS, ...this.#options.limits };
    return new Loop({ ...this.#options, limits }, state, error => this.fail(error));
  }

  #propose(proposal: Proposal, sink: ProposalSink, timeoutMs?: number): void {
    this.#servingFor(sink)?.propose(proposal, sink, timeoutMs);
  }

  /** Messages that arrive before the node runs are dropped; Raft repeats them. */
  #transportEvents(): TransportEvents {
    return {
      receive: messages =>
        this.#running?.receive(this.abstains ? messages.filter(isNoVote) : messages),
      unreachable: peer => this.#running?.unreachable(peer),
      moving: peer => this.#running?.moving(peer),
      connected: peer => this.#running?.connected(peer),
      presence: (peer, presence) => this.#running?.presence(peer, presence),
    };
  }

  #hasEnded(): boolean {
    return this.#state === 'stopped' || this.#state === 'failed';
  }

  async #end(state: 'stopped' | 'failed', error: KontikiError | null): Promise<void> {
    this.#state = state;
    this.#error = error;
    this.#halt();
    this.#events.stopped?.(error);
    await this.#release(state === 'stopped');
    this.#resolveClosed(error);
  }

  #halt(): void {
    const error = this.#error;
    this.#loop?.halt((outcome: Outcome) => endedError(error, outcome));
  }

  async #release(flush: boolean): Promise<void> {
    const { transport, machine, store } = this.#options;
    if (this.#error instanceof DivergedError) await this.#recordDivergence(this.#error);
    await this.#logFailureOf('transport', transport.close());
    await this.#loop?.close();
    // A machine in the middle of a batch is not flushed: the batch will never be finished.
    const isWhole = this.#loop?.isMidBatch !== true;
    if (flush && isWhole) await this.#logFailureOf('state machine', machine.flush());
    if (flush) await this.#logFailureOf('storage', this.#persistCommitIndex());
    await this.#logFailureOf('state machine', machine.close());
    const error = this.#error;
    // If restarted, the node would vote although it has lost data, or answer from a state that no other node has.
    const isHalted = error !== null && DATA_UNUSABLE_CODES.has(error.code) && this.#loop !== null;
    if (isHalted && !(error instanceof StandingError))
      await this.#logFailureOf('storage', store.condemn(error.message));
    await this.#logFailureOf('storage', store.close());
  }

  /**
   * Records the divergence and notifies the peers. If a supervisor restarted the node, it could otherwise win an
   * election and stop the healthy members.
   */
  async #recordDivergence({ text, index }: DivergedError): Promise<void> {
    const kept = this.#options.store.keepNote?.('diverged', text);
    if (kept !== undefined) await this.#logFailureOf('storage', kept);
    await this.#logFailureOf('transport', announceDivergence(this.#options, index));
  }

  /**
   * Persists the commit index, which otherwise reaches the log only with the next write, so that the next start applies
   * up to it at once.
   */
  #persistCommitIndex(): Promise<void> {
    if (this.#loop === null) return Promise.resolve();
    const { currentTerm, votedFor, ...raft } = this.#loop.core.report();
    const commitIndex = Math.min(raft.commitIndex, raft.stableIndex);
    const hardState = { currentTerm, votedFor, commitIndex };
    const batch = { hardState, entries: [], snapshot: null };
    return new Promise((resolve, reject) => {
      this.#options.store.append(batch, error => (error === null ? resolve() : reject(error)));
    });
  }

  async #logFailureOf(what: string, work: Promise<unknown>): Promise<void> {
    try {
      await work;
    } catch (error) {
      this.#events.log?.('warn', `closing the ${what}: ${messageOf(error)}`);
    }
  }
}

function isNoVote({ kind }: Message): boolean {
  return kind !== 'voteRequest' && kind !== 'voteReply';
}
