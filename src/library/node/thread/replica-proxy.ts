// A proxy for a replica that runs in a worker thread, with the interface of a local replica.

import type { Signal } from '../../../core/base/abort.ts';
import { onAbort } from '../../../core/base/abort.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { endedError, KontikiError, type Outcome } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import type { Configuration, Entry, LogIndex, NodeId, Term } from '../../../core/raft/types.ts';
import type { ClosingSnapshot } from '../../../core/replica/driver/machine.ts';
import type { MemberChange } from '../../../core/replica/members/changes.ts';
import type {
  AddOptions,
  MemberCalls,
  MemberInfo,
  RemoveOptions,
} from '../../../core/replica/members/members.ts';
import type {
  DiskReplica,
  NodeDriver,
  NodeMembership,
  NodeReplica,
  NodeReport,
  ReplicaEvents,
  ServiceControl,
} from '../../../core/replica/replica.ts';
import type { MachineCalls, NodeCalls, ReplicaCalls, RestoreCalls, SyncQueries } from './calls.ts';
import { forwardDriverCalls, type Sender } from './forwarded.ts';
import type { RpcChannel } from './rpc.ts';
import type { SharedStatus } from './shared-status.ts';
import { Watchdog } from './watchdog.ts';

/** The thread that a replica runs in. */
export interface ReplicaThread {
  readonly rpc: RpcChannel<ReplicaCalls>;
  readonly status: SharedStatus;
  /** Blocks until the other thread has answered; undefined when it does not. */
  querySync<Name extends keyof SyncQueries>(
    name: Name,
    ...args: Parameters<SyncQueries[Name]>
  ): ReturnType<SyncQueries[Name]> | undefined;
  /** Terminates the thread, whatever it is doing. */
  end(): Promise<void>;
}

interface ProxyOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
}

/** The calls by which the replica's thread reports its own state; the state machine answers the others. */
type ReplicaNotifications = Omit<NodeCalls, keyof MachineCalls | keyof RestoreCalls | 'log'>;

export class ReplicaProxy implements DiskReplica, NodeMembership, ReplicaNotifications {
  readonly kind = 'disk';
  readonly driver: NodeDriver;
  readonly membership = this;
  readonly ready: Promise<void>;
  readonly closed: Promise<KontikiError | null>;
  readonly members: MemberCalls;
  /** Empty once the thread has ended, or while it does not answer. */
  readonly statuses: NodeReplica['statuses'] = {
    all: (...args) =>
      (this.#mayAnswer ? this.#thread.querySync('statuses', ...args) : undefined) ?? [],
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
  readonly #events: ReplicaEvents;
  readonly #options: ProxyOptions;
  readonly #watchdog: Watchdog;
  #resolveClosed: (error: KontikiError | null) => void = () => {};
  #isOver = false;
  /** The error that ended the replica. */
  #error: KontikiError | null = null;
  #lastReport: NodeReport | null = null;

  constructor(thread: ReplicaThread, events: ReplicaEvents, options: ProxyOptions) {
    this.#thread = thread;
    this.#rpc = thread.rpc;
    this.#events = events;
    this.#options = options;
    this.driver = Object.assign(this, forwardDriverCalls(this.#sender()));
    this.#watchdog = new Watchdog(options.clock, thread.status, options.electionMs, {
      silent: now => this.#rpc.failOverdue(now, silentError),
      lost: why => this.lost(why),
    });
    this.closed = new Promise(resolve => {
      this.#resolveClosed = resolve;
    });
    this.ready = this.#rpc.call('ready');
    this.ready.catch(() => {});
    this.members = new MembersProxy(thread, () => this.#isOver);
  }

  // -------------------------------------------------------------------------- the replica

  async start(): Promise<void> {
    try {
      this.keptAnswers = await this.#rpc.call('keptAnswers');
      this.control.birth = await this.#rpc.call('birth');
      this.#lastReport = await this.#rpc.call('start');
      if (!this.#isOver) this.#watchdog.begin();
    } catch (error) {
      throw this.#error ?? error;
    }
  }

  get #mayAnswer(): boolean {
    return !this.#isOver && !this.#watchdog.isSilent;
  }

  report(): NodeReport {
    const { isSilent } = this.#watchdog;
    const report = this.#mayAnswer ? this.#thread.querySync('report') : undefined;
    this.#lastReport = report ?? this.#lastReport;
    if (this.#lastReport !== null) return { ...this.#lastReport, isSilent };
    throw new KontikiError('STOPPED', 'not-applied', 'the node has not started.');
  }

  keepAnswers(text: string): void {
    if (!this.#isOver) this.#rpc.notify('keepAnswers', text);
  }

  close(snapshot: ClosingSnapshot | null = null): Promise<void> {
    return this.#ended(this.#rpc.call('close', snapshot));
  }

  stop(): Promise<void> {
    return this.#ended(this.#rpc.call('stop'));
  }

  kill(): Promise<void> {
    return this.#ended(this.#rpc.call('kill'));
  }

  /** Waits until the replica has ended. A replica that has ended already may give no answer. */
  async #ended(answer: Promise<void>): Promise<void> {
    await answer.catch(() => {});
    await this.closed;
  }

  // -------------------------------------------------------------------------- the driver

  get id(): NodeId {
    return this.report().raft.id;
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
    return this.#isOver ? undefined : this.#thread.querySync('entryAt', index);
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
    return this.#isOver ? 0 : (this.#thread.querySync('cluster') ?? 0);
  }

  get lineage(): Lineage | undefined {
    return this.#isOver ? undefined : this.#thread.querySync('lineage');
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
    this.#error = error;
    const last = report ?? this.#lastReport;
    const state = error === null ? 'stopped' : 'failed';
    this.#lastReport = last === null ? null : { ...last, state, error };
    this.#events.stopped(error);
  }

  /** Called when the thread has exited unexpectedly, or hangs. */
  lost(why: string): void {
    if (this.#hasClosed) return;
    const error = threadError(why);
    this.#options.log('error', error.message);
    void this.ended(error);
  }

  async ended(error: KontikiError | null): Promise<void> {
    if (this.#hasClosed) return;
    this.#hasClosed = true;
    this.stopped(error, null);
    this.#rpc.end(outcome => endedError(error, outcome));
    await this.#thread.end();
    this.#resolveClosed(error);
  }
}

class MembersProxy implements MemberCalls {
  readonly #thread: ReplicaThread;
  readonly #isOver: () => boolean;
  #known: MemberInfo[] = [];

  constructor(thread: ReplicaThread, isOver: () => boolean) {
    this.#thread = thread;
    this.#isOver = isOver;
  }

  /** Returns the last known members once the thread has ended. */
  list(): MemberInfo[] {
    const members = this.#isOver() ? undefined : this.#thread.querySync('members');
    this.#known = members ?? this.#known;
    return [...this.#known];
  }

  add(id: NodeId, { signal, ...options }: AddOptions = {}): Promise<void> {
    return abortable(signal, this.#thread.rpc.call('add', id, options));
  }

  replace(id: NodeId, { signal, ...options }: AddOptions = {}): Promise<void> {
    return abortable(signal, this.#thread.rpc.call('replace', id, options));
  }

  remove(id: NodeId, options?: RemoveOptions): Promise<void> {
    return this.#thread.rpc.call('remove', id, { force: options?.force === true });
  }

  move(id: NodeId, address: string): Promise<void> {
    return this.#thread.rpc.call('move', id, address);
  }
}

/** The signal cancels only the wait, not the operation. */
function abortable(signal: Signal | undefined, answer: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const forget = onAbort(signal, () => reject(signal?.reason));
    answer.then(resolve, reject).finally(forget);
  });
}

function threadError(why: string): KontikiError {
  return new KontikiError('INTERNAL', 'unknown', `the node's thread has failed: ${why}.`);
}

function silentError(outcome: Outcome): KontikiError {
  const next = outcome === 'unknown' ? ' The command may still take effect.' : '';
  return new KontikiError('TIMEOUT', outcome, `the node's thread is not responding.${next}`);
}
