// A proxy for a replica that runs in a worker thread, with the interface of a local replica.

import type { Clock } from '../../../core/base/clock.ts';
import { endedError, KontikiError, type Outcome } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import type { ClosingSnapshot } from '../../../core/engine/driver/machine.ts';
import type {
  Configuration,
  Entry,
  History,
  LogIndex,
  NodeId,
  Term,
} from '../../../core/engine/raft/types.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import type { MemberChange } from '../../../core/replica/members/changes.ts';
import type { MemberCalls } from '../../../core/replica/members/members.ts';
import type {
  DeclaredMembership,
  DiskReplica,
  NodeDriver,
  NodeMembership,
  NodeReplica,
  NodeReport,
  ReplicaEvents,
  ServiceControl,
} from '../../../core/replica/replica.ts';
import { isTransaction } from '../formats/envelope.ts';
import type { ReplicaCalls, ReplicaNotifications, ReplicaThread } from './calls.ts';
import { forwardDriverCalls, type Sender } from './forwarded.ts';
import { LogProxy } from './log-proxy.ts';
import type { MachineServer } from './machine-server.ts';
import { declaredProxy, MembersProxy } from './members-proxy.ts';
import type { RpcChannel } from './rpc.ts';
import { SessionCallers } from './session-callers.ts';
import { Watchdog } from './watchdog.ts';

interface ProxyOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly log: Log;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  /** Set if the members follow a declared list. */
  readonly declared: Pick<DeclaredMembership, 'peers' | 'nameOf'> | undefined;
}

export class ReplicaProxy implements DiskReplica, NodeMembership, ReplicaNotifications {
  readonly kind = 'disk';
  readonly id: NodeId;
  readonly driver: NodeDriver;
  readonly membership = this;
  readonly hasOwnThread = true;
  readonly ready: Promise<void>;
  readonly #closed = Promise.withResolvers<KontikiError | null>();
  readonly closed = this.#closed.promise;
  readonly members: MemberCalls;
  readonly declared: DeclaredMembership | undefined;
  readonly sessionCallers = new SessionCallers();
  readonly #log: LogProxy;
  /** The thread's lease lasts until it has got the call, but must serve no further read. */
  #isKilled = false;
  /** Empty once the thread has ended, or while it does not answer. */
  readonly statuses: NodeReplica['statuses'] = {
    all: (...args) => this.#query('statuses', ...args) ?? [],
  };
  readonly control: ServiceControl & { birth: number } = {
    birth: 0,
    restrict: restriction => this.#rpc.notify('restrict', restriction),
    announce: data => this.#rpc.call('announce', data),
    fail: error => this.#rpc.notify('fail', error),
  };
  keptAnswers = '';
  #hasClosed = false;
  readonly #thread: ReplicaThread;
  readonly #rpc: RpcChannel<ReplicaCalls>;
  readonly #machine: MachineServer;
  readonly #events: ReplicaEvents;
  readonly #options: ProxyOptions;
  readonly #watchdog: Watchdog;
  #isOver = false;
  /** The error that ended the replica. */
  #error: KontikiError | null = null;
  #lastReport: NodeReport | null = null;
  #lineage: Lineage | undefined;
  #hasThread = true;
  /** Never rejects. */
  #logNeededUntil: Promise<unknown> | null = null;

  readonly #query: ReplicaThread['querySync'] = (name, ...args) =>
    this.#isOver ? undefined : this.#queryLog(name, ...args);

  /** For queries that a stopped replica still answers. */
  readonly #queryLog: ReplicaThread['querySync'] = (name, ...args) =>
    this.#hasThread && !this.#watchdog.isSilent ? this.#thread.querySync(name, ...args) : undefined;

  constructor(
    thread: ReplicaThread,
    machine: MachineServer,
    events: ReplicaEvents,
    options: ProxyOptions,
  ) {
    this.id = options.id;
    this.#machine = machine;
    this.#thread = thread;
    this.#rpc = thread.rpc;
    this.#events = events;
    this.#options = options;
    const calls = forwardDriverCalls(this.#sender());
    const proposeInSession: NodeDriver['proposeInSession'] = (session, sequence, data, sink) => {
      // The answers to the user's own commands keep the order of the log, so they all come from the replica's thread.
      const first = isTransaction(data) ? this.sessionCallers.add(session, sequence, sink) : sink;
      calls.proposeInSession(session, sequence, data, first);
    };
    this.driver = Object.assign(this, calls, { proposeInSession });
    this.#watchdog = new Watchdog(options.clock, thread, options.electionMs, {
      silent: now => this.#rpc.failOverdue(now, silentError),
      lost: why => this.lost(threadError(why)),
    });
    this.ready = this.#rpc.call('ready');
    this.ready.catch(() => {});
    const running = { rpc: thread.rpc, querySync: this.#query };
    this.members = new MembersProxy(running);
    this.declared = options.declared && declaredProxy(running, options.declared);
    this.#log = new LogProxy(this.#queryLog);
  }

  // -------------------------------------------------------------------------- the replica

  async start(): Promise<void> {
    try {
      this.keptAnswers = await this.#rpc.call('keptAnswers');
      this.control.birth = await this.#rpc.call('birth');
      this.#lastReport = await this.#rpc.call('start', this.#machine.start());
      if (!this.#isOver) this.#watchdog.begin();
    } catch (error) {
      throw this.#error ?? error;
    }
  }

  report(): NodeReport {
    const { isSilent } = this.#watchdog;
    this.#lastReport = this.#query('report') ?? this.#lastReport;
    if (this.#lastReport !== null) return { ...this.#lastReport, isSilent };
    throw new KontikiError('STOPPED', 'not-applied', 'the node has not started.');
  }

  keepAnswers(text: string): void {
    if (!this.#isOver) this.#rpc.notify('keepAnswers', text);
  }

  /** Called with the committed entries that the state machine is about to get. */
  applying(entries: readonly Entry[]): void {
    this.#log.recent = entries;
  }

  keepLogUntil(done: Promise<unknown>): void {
    this.#logNeededUntil = done.catch(() => {});
  }

  close(snapshot: ClosingSnapshot | null = null): Promise<void> {
    return this.#ended(this.#rpc.call('close', snapshot));
  }

  stop(): Promise<void> {
    return this.#ended(this.#rpc.call('stop'));
  }

  kill(): Promise<void> {
    this.#isKilled = true;
    return this.#ended(this.#rpc.call('kill'));
  }

  /** Waits until the replica has ended. A replica that has ended already may give no answer. */
  async #ended(answer: Promise<void>): Promise<void> {
    await answer.catch(() => {});
    await this.closed;
  }

  // -------------------------------------------------------------------------- the driver

  get hasWork(): boolean {
    return this.#rpc.hasUnsent;
  }

  get leaseCell(): NodeDriver['leaseCell'] {
    return this.#isOver || this.#isKilled ? undefined : this.#thread.status.leaseCell;
  }

  get history(): History | undefined {
    return this.#log.history;
  }

  get leader(): NodeId {
    return this.#isOver ? 0 : this.#thread.status.leader;
  }

  get isLeader(): boolean {
    return !this.#isOver && this.#thread.status.isLeader;
  }

  get term(): Term {
    return this.#thread.status.term;
  }

  get appliedIndex(): LogIndex {
    return this.report().raft.appliedIndex;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#log.entryAt(index);
  }

  fail(error: KontikiError): void {
    this.#rpc.notify('failDriver', error);
  }

  campaign(): void {
    if (!this.#isOver) this.#rpc.call('campaign').catch(() => {});
  }

  #sender(): Sender {
    const { clock, requestTimeoutMs } = this.#options;
    return {
      refusal: () => (this.#isOver ? endedError(this.#error, 'not-applied') : null),
      send: (name, args, outcome, timeoutMs = requestTimeoutMs) =>
        outcome === undefined
          ? this.#rpc.call(name, ...args)
          : this.#rpc.callWithDeadline({ until: clock.now() + timeoutMs, outcome }, name, ...args),
    };
  }

  // -------------------------------------------------------------------------- membership

  get cluster(): number {
    return this.#thread.status.cluster;
  }

  /** The last known one while the thread does not answer. */
  get lineage(): Lineage | undefined {
    this.#lineage = this.#queryLog('lineage') ?? this.#lineage;
    return this.#lineage;
  }

  get formats(): number {
    return this.#thread.status.formats;
  }

  get waitsFor(): string | null {
    return this.#thread.status.hasJoined ? null : this.report().waitsFor;
  }

  change(changes: readonly MemberChange[]): Promise<Configuration> {
    return this.#rpc.call('change', changes);
  }

  // -------------------------------------------------------------------------- events from the thread

  leaderChanged(leader: NodeId, term: Term): void {
    this.#events.leaderChanged(leader, term);
  }

  leaderReached(): void {
    this.#events.leaderReached?.();
  }

  presenceChanged(absent: AbsentPeers): void {
    this.#events.presenceChanged?.(absent);
  }

  historyChanged(history: History | undefined): void {
    this.#log.history = history;
  }

  joined(index: LogIndex): void {
    this.#events.joined(index);
  }

  restored(...[meta]: Parameters<ReplicaNotifications['restored']>): void {
    this.#events.restored(meta);
  }

  stalled(error: KontikiError, index: LogIndex): void {
    this.#events.stalled?.(error, index);
  }

  stopped(error: KontikiError | null, report: NodeReport | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#watchdog.end();
    this.#machine.stop();
    this.#error = error;
    const last = report ?? this.#lastReport;
    const state = error === null ? 'stopped' : 'failed';
    this.#lastReport = last === null ? null : { ...last, state, error };
    this.#events.stopped(error);
  }

  /** Called when the thread has exited unexpectedly, or hangs. */
  lost(error: KontikiError): void {
    if (this.#hasClosed) return;
    this.#options.log('error', error.message);
    this.#logNeededUntil = null;
    void this.ended(error);
  }

  /** Ends a node that could not start. */
  async abandon(error: KontikiError): Promise<void> {
    // A replica that has stopped by itself is closing its files.
    if (!this.#isOver) await this.ended(error);
    await this.closed;
  }

  async ended(error: KontikiError | null): Promise<void> {
    if (this.#hasClosed) return;
    this.#hasClosed = true;
    this.stopped(error, null);
    this.#rpc.end(outcome => endedError(error, outcome));
    // The replica has logged a failure, unless its thread was lost.
    await this.#machine.closeMachine().catch(() => {});
    if (this.#logNeededUntil === null) await this.#endThread();
    else void this.#logNeededUntil.then(() => this.#endThread());
    this.#closed.resolve(error);
  }

  #endThread(): Promise<void> {
    this.#hasThread = false;
    return this.#thread.end();
  }
}

export function threadError(why: string): KontikiError {
  return new KontikiError('INTERNAL', 'unknown', `the node's thread has failed: ${why}.`);
}

function silentError(outcome: Outcome): KontikiError {
  const next = outcome === 'unknown' ? ' The command may still take effect.' : '';
  return new KontikiError('TIMEOUT', outcome, `the node's thread is not responding.${next}`);
}
