// A node's queue of transactions. It carries out nextAction() of write-lock.ts, and runs a batch whenever it has the lock.

import { onAbort, type Signal } from '../../../core/base/abort.ts';
import { call } from '../../../core/base/call.ts';
import {
  type Clock,
  contextOf,
  every,
  type Random,
  type Timer,
  waitAtMost,
} from '../../../core/base/clock.ts';
import { endedError, KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { ownError } from '../../../core/base/own-error.ts';
import type { NodeId } from '../../../core/raft/types.ts';
import type { AbsentPeers } from '../../../core/replica/driver/driver-types.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { SessionClient } from '../calls/session-client.ts';
import { encodeCommand, type TypedDriver } from '../calls/typed-driver.ts';
import { transactionData } from '../formats/envelope.ts';
import type { Draft, TransactionEngine } from '../interfaces/transaction-engine.ts';
import type { TransactionCommand, TransactionTable } from '../tables/transaction-table.ts';
import {
  type AfterCommit,
  nextAction,
  type WriterAction,
  type WriterId,
} from '../tables/write-lock.ts';
import { AbsentWriters } from './absent-writers.ts';
import { Batch, type BatchHost, lockLostError } from './batch.ts';
import { FailedTransactions } from './failed-transactions.ts';
import {
  abortedError,
  checkTransactionOptions,
  HOLD_MS,
  keyOf,
  type Request,
  retryOptionsOf,
  type TransactionOptions,
} from './request.ts';
import { ResultQueue } from './result-queue.ts';
import { UnlockedRun } from './unlocked-run.ts';
import { WaitingWrites } from './waiting-writes.ts';

const TICK_MS = 50;
/** A waiter takes over from a holder that has been silent for this long, or for an election timeout if that is longer. */
const TAKEOVER_MS = 1500;
/** An idle lock delays the next write of another node. It pays only after this many batches without one. */
const STREAK_MIN = 3;
const WAITING_MAX = 10_000;
/** A transaction that has waited for this many batches of its own node is late from overload, not from a slow holder. */
const OVERLOAD_BATCHES = 3;
/** close() lets the accepted transactions run for this long. */
const DRAIN_MS = 2000;
/** Then it aborts them, and waits this long for the release of the lock. */
const RELEASE_MS = 500;

export interface WriterHost extends Pick<BatchHost<Draft>, 'keys' | 'stamp' | 'warn'> {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  readonly commands: TypedDriver;
  machine(): unknown;
  hasLeader(): boolean;
  /** Too slow to be called for each transaction. */
  isMember(node: NodeId): boolean;
  /** A linearizable read, after which the cluster's format is known. */
  catchUp(): Promise<unknown>;
  isSupported(): boolean;
  hasUnlockedCommits(): boolean;
  /** The number of distributed locks that this node has asked for, also for jobs. */
  lockRequests(): number;
  /** Throws while the node is out of service. */
  checkServes(): void;
}

interface Waiting<D extends Draft> extends Request<D> {
  readonly since: number;
  readonly timeoutMs: number;
  /** The batches that had run at its call. */
  readonly batches: number;
  mayRunUnlocked: boolean;
  /** Removes the listener of its signal. */
  forget(): void;
}

type Session = SessionClient<Uint8Array, boolean>;

export class Writer<D extends Draft = Draft> {
  readonly results: ResultQueue;
  /** The waits for the lock that have ended. */
  readonly waits = { count: 0, ms: 0 };
  readonly failedTransactions: FailedTransactions = new FailedTransactions();
  readonly waitingWrites: WaitingWrites = new WaitingWrites();
  readonly #host: WriterHost;
  readonly #table: TransactionTable;
  readonly #self: WriterId;
  /** A session makes the retry of a commit safe, and tells its outcome. */
  readonly #session: Session;
  readonly #takeoverMs: number;
  readonly #absentWriters: AbsentWriters;
  #queue = new Set<Waiting<D>>();
  #batch: Batch<D> | null = null;
  /** A batch or a command for the lock is in progress. */
  #isBusy = false;
  #isScheduled = false;
  #ticker: Timer | null = null;
  #hasCaughtUp = false;
  /** The error of the last command for the lock. The next one waits for a tick. */
  #lastError: KontikiError | null = null;
  #retryAt = 0;
  #failedBase: number | null = null;
  #ranAt = 0;
  #batches = 0;
  /** The batches since the last commit of another node. */
  #streak = STREAK_MIN;
  #interruptions = 0;
  #seen = { version: -1, at: 0 };
  /** Set from close() on. */
  #onDrained: (() => void) | null = null;
  #ended: KontikiError | null = null;

  constructor(table: TransactionTable, host: WriterHost) {
    this.#host = host;
    this.#table = table;
    this.#self = [host.id, Math.floor(host.random() * 2 ** 48)];
    this.#session = this.#openSession(0);
    this.#takeoverMs = Math.max(TAKEOVER_MS, host.electionMs);
    this.#absentWriters = new AbsentWriters({
      clock: host.clock,
      takeoverMs: this.#takeoverMs,
      lock: () => table.lock,
      propose: command => this.#propose(command),
    });
    const { clock, machine } = host;
    this.results = new ResultQueue({ clock, machine, epoch: () => this.#interruptions });
  }

  begin(): void {
    const table = this.#table;
    table.onChanged = () => {
      this.#noteProgress();
      this.#absentWriters.check();
      if (this.#ticker !== null || table.lock.holder?.[0] === this.#host.id) this.#schedule();
    };
    table.onChanged();
  }

  /** Runs the callback once it has the write lock, and resolves to its result once that is committed. */
  run<T>(
    callback: (...scope: Parameters<Request<D>['callback']>) => T,
    options: TransactionOptions = {},
    origin?: Request<D>['origin'],
    isRetried = false,
  ): Promise<Awaited<T>> {
    return new Promise((resolve, reject) => {
      const { clock, requestTimeoutMs, checkServes } = this.#host;
      checkTransactionOptions(options);
      if (this.#ended !== null || this.#onDrained !== null)
        throw ownError(this.#ended ?? endedError(null, 'not-applied'));
      checkServes();
      if (this.#queue.size >= WAITING_MAX) throw overloadedError();
      const { holdMs = 0, signal } = options;
      const inContext = contextOf(clock);
      const request: Waiting<D> = {
        holdMs,
        signal,
        origin,
        resolve,
        reject,
        key: keyOf(options),
        since: clock.now(),
        batches: this.#batches,
        isRetried,
        mayRunUnlocked: isRetried,
        callback: scope => inContext(() => callback(scope)),
        timeoutMs: options.timeoutMs ?? requestTimeoutMs + Math.max(HOLD_MS, 2 * holdMs),
        forget() {},
      };
      this.#queue.add(request);
      request.forget = onAbort(signal, () => this.#reject(request, abortedError(signal!)));
      this.#schedule();
    });
  }

  /**
   * As run(), for statements without code of the user, which can run again unnoticed. They get a second attempt if they
   * have lost the lock or taken too long, with a hold if they were slow.
   */
  async runStatements<T>(
    statements: (...scope: Parameters<Request<D>['callback']>) => Promise<T>,
    signal?: Signal,
  ): Promise<T> {
    const options = signal === undefined ? {} : { signal };
    const { clock } = this.#host;
    let [from, to]: (number | undefined)[] = [];
    const timed: typeof statements = async scope => {
      from = clock.now();
      to = undefined;
      try {
        return await statements(scope);
      } finally {
        to = clock.now();
      }
    };
    try {
      return await this.run(timed, options, undefined, true);
    } catch (error) {
      const retry = retryOptionsOf(error, from === undefined ? 0 : (to ?? clock.now()) - from);
      if (retry === null) throw error;
      return this.run(statements, { ...options, ...retry });
    }
  }

  /** Changes with each event that ends the request scopes: an unknown outcome, a replaced state, a lock or a job. */
  get scopeEpoch(): number {
    return this.#interruptions + this.#host.lockRequests();
  }

  get problems(): LocalProblem[] {
    const [first] = this.#queue;
    const { holder } = this.#table.lock;
    const isLong = first !== undefined && this.#host.clock.now() - first.since > HOLD_MS;
    const isHeld = isLong && holder !== null && this.#host.hasLeader();
    return localProblem('WRITE_LOCK_HELD', isHeld && this.#describeWait(first));
  }

  /** The holder can't renew during an election, so a waiter's time begins again. Only the leader counts the election. */
  leaderChanged(): void {
    this.#seen.at = this.#host.clock.now();
  }

  /** The end of the turn comes after the failure of a command that went to the previous leader. */
  leaderReached(): void {
    this.#host.clock.endOfTurn(() => {
      this.#retryAt = 0;
      if (this.#ticker !== null) this.#advance();
    });
  }

  presenceChanged(absent: AbsentPeers): void {
    this.#absentWriters.set(absent);
  }

  /** Called when another node's snapshot has replaced the state. After a repair, the same version has other rows. */
  restored(): void {
    this.#interruptions += 1;
    this.#batch?.fail(lockLostError());
  }

  /** Lets the accepted transactions finish or aborts them, and gives up the lock, so that no other node waits for a takeover. */
  async close(): Promise<void> {
    if (this.#ended !== null) return;
    this.results.close();
    const drained = new Promise<void>(resolve => {
      this.#onDrained = resolve;
    });
    this.#advance();
    await waitAtMost(this.#host.clock, DRAIN_MS, drained);
    if (this.#ticker === null || !this.#host.hasLeader()) return;
    this.#abortAll(endedError(null, 'not-applied'));
    this.#advance();
    await waitAtMost(this.#host.clock, RELEASE_MS, drained);
  }

  stop(error: KontikiError | null): void {
    this.#ended ??= endedError(error, 'not-applied');
    this.#interruptions += 1;
    this.results.close();
    this.#abortAll(this.#ended);
    this.#rest();
  }

  #abortAll(error: KontikiError): void {
    this.#rejectAll(error);
    this.#batch?.fail(error);
  }

  /** Waits for the end of the turn, so that the callers that were just answered can join the next batch. */
  #schedule(): void {
    // A batch schedules this when it ends, and so after the delivery of its results.
    if (this.#isScheduled || this.#isBusy) return;
    this.#isScheduled = true;
    this.#host.clock.endOfTurn(() => {
      this.#isScheduled = false;
      this.#advance();
    });
  }

  #tick(): void {
    const now = this.#host.clock.now();
    for (const request of this.#queue)
      if (now - request.since >= request.timeoutMs)
        this.#reject(request, this.#timeoutError(request));
    this.#advance();
  }

  #advance(): void {
    if (this.#ended !== null || this.#isBusy) return;
    const { clock } = this.#host;
    const action = this.#nextAction();
    if (action === 'none') return this.#rest();
    this.#ticker ??= every(clock, TICK_MS, () => this.#tick());
    if (action === 'wait' || (action !== 'run' && clock.now() < this.#retryAt)) return;
    this.#isBusy = true;
    void (action === 'run' ? this.#runBatch() : this.#ask(action)).then(() => {
      this.#isBusy = false;
      this.#schedule();
    });
  }

  #rest(): void {
    this.#ticker?.cancel();
    this.#ticker = null;
    this.#onDrained?.();
  }

  /** The holder's silence counts also while nothing waits here. Each transaction may time out before an announced hold ends. */
  #noteProgress(): void {
    const { clock, hasLeader } = this.#host;
    const { version } = this.#table.lock;
    if (version !== this.#seen.version || !hasLeader()) this.#seen = { version, at: clock.now() };
  }

  #nextAction(): WriterAction {
    const { clock, hasLeader, hasUnlockedCommits } = this.#host;
    const [first] = this.#queue;
    this.#noteProgress();
    const { lock } = this.#table;
    const self = this.#self;
    const now = clock.now();
    const silentMs = now - this.#seen.at;
    const isAwaited = this.#queue.size > 0 && lock.holder !== null && silentMs >= TICK_MS;
    return nextAction({
      lock,
      self,
      failedBase: this.#failedBase,
      hasTransactions: this.#queue.size > 0,
      mayRunUnlocked:
        first?.mayRunUnlocked === true && this.#hasCaughtUp && hasLeader() && hasUnlockedCommits(),
      isClosing: this.#onDrained !== null,
      idleMs: now - this.#ranAt,
      silentMs,
      takeoverMs: this.#takeoverMs,
      isHolderRemoved: isAwaited && !this.#host.isMember(lock.holder[0]),
    });
  }

  async #ask(action: 'acquire' | 'takeOver' | 'release'): Promise<void> {
    const { clock, catchUp, isSupported } = this.#host;
    const writer = this.#self;
    const { version } = this.#table.lock;
    const command: TransactionCommand =
      action === 'release'
        ? { do: 'release', writer, base: version }
        : { do: 'acquire', writer, ...(action === 'takeOver' && { expired: version }) };
    try {
      // This node may have joined a cluster of another kind of state machine, which must not get the command.
      if (this.#hasCaughtUp) await this.#propose(command);
      else await catchUp();
      if (!isSupported()) throw formatError();
      this.#hasCaughtUp = true;
      this.#lastError = null;
    } catch (caught) {
      if (action === 'release') this.#failedBase = version;
      const error = caught as KontikiError;
      this.#lastError = error;
      this.#retryAt = clock.now() + TICK_MS;
      if (!TRANSIENT_CODES.has(error.code)) this.#rejectAll(error.withOutcome('not-applied'));
    }
  }

  #propose(command: TransactionCommand): Promise<unknown> {
    return call({}, 'unknown', sink => this.#host.commands.propose(dataOf(command), sink));
  }

  async #runBatch(): Promise<void> {
    const { clock, keys, stamp, warn } = this.#host;
    const { holder, lastNode } = this.#table.lock;
    const unlocked = holder === null ? new UnlockedRun<D, Waiting<D>>(clock) : null;
    const take = (fits: (request: Waiting<D>) => boolean) =>
      unlocked === null ? this.#take(fits) : unlocked.add(this.#take(one => one.mayRunUnlocked));
    const first = take(() => true)!;
    this.#streak = lastNode === 0 || lastNode === this.#host.id ? this.#streak + 1 : 0;
    // Each node blocks for as long as the holder did when it repeats the statements.
    const session = first.holdMs > 0 ? this.#openSession(2 * first.holdMs) : this.#session;
    const host: BatchHost<D> = {
      clock,
      keys,
      stamp,
      warn,
      self: this.#self,
      engine: this.#table.engine as TransactionEngine<D>,
      version: () => this.#table.lock.version,
      takeShort: () => take(({ holdMs }) => holdMs === 0),
      waitingWrites: this.waitingWrites,
      isUnlocked: unlocked !== null,
      afterLastCommit: () => this.#afterBatch(unlocked !== null),
      commit: async (command, runsAlone) =>
        session.propose(dataOf(command, runsAlone) as never).catch(error => {
          this.#interruptions += 1;
          throw error;
        }),
    };
    const batch = new Batch(host, first);
    this.#batch = batch;
    await batch.run();
    this.#batch = null;
    this.#ranAt = clock.now();
    this.#batches += 1;
    if (batch.error !== null) this.#failedBase = batch.base;
    if (session !== this.#session) session.close().catch(() => {});
    if (unlocked !== null && batch.error !== null) this.#runFirst(unlocked.refused);
  }

  #afterBatch(wasUnlocked: boolean): AfterCommit {
    if (this.#queue.size > 0) return 'queue';
    const pays = !wasUnlocked && this.#streak >= STREAK_MIN;
    return pays || !this.#host.hasUnlockedCommits() ? 'pass' : 'free';
  }

  /** Refused statements run again under the lock, and keep their order among those that were not awaited. */
  #runFirst(requests: readonly Waiting<D>[]): void {
    for (const request of requests) request.mayRunUnlocked = false;
    this.#queue = new Set([...requests, ...this.#queue]);
    if (this.#ended !== null) this.#rejectAll(this.#ended);
  }

  #openSession(moreMs: number): Session {
    const { commands, clock, requestTimeoutMs } = this.#host;
    const options = { timeoutMs: 2 * requestTimeoutMs + moreMs };
    return new SessionClient(commands, clock, data => data, options, commands.pending);
  }

  #take(fits: (request: Waiting<D>) => boolean): Waiting<D> | undefined {
    const [first] = this.#queue;
    if (first === undefined || !fits(first)) return undefined;
    this.#endWait(first);
    return first;
  }

  #endWait(request: Waiting<D>): void {
    this.#queue.delete(request);
    request.forget();
    this.waits.count += 1;
    this.waits.ms += this.#host.clock.now() - request.since;
  }

  #reject(request: Waiting<D>, error: KontikiError): void {
    this.#endWait(request);
    request.reject(ownError(error));
  }

  #rejectAll(error: KontikiError): void {
    for (const request of this.#queue) this.#reject(request, error);
  }

  #timeoutError(request: Waiting<D>): KontikiError {
    const waited = `the transaction has not run, because it did not get the write lock within ${request.timeoutMs} ms`;
    const cause = this.#lastError;
    if (cause !== null || !this.#host.hasLeader()) {
      const why = cause?.text ?? 'no leader is known. Check that a majority runs.';
      return new KontikiError(cause?.code ?? 'NO_LEADER', 'not-applied', `${waited}: ${why}`, {
        cause,
      });
    }
    if (this.#table.lock.holder === null)
      return new KontikiError('TIMEOUT', 'not-applied', `${waited}. Try again.`);
    // Released programs retry on this code, so overload has it too.
    const text = `${waited}. ${this.#describeWait(request)} Try again.`;
    return new KontikiError('LOCK_HELD', 'not-applied', text);
  }

  #describeWait({ batches }: Waiting<D>): string {
    const { holder, holdMs } = this.#table.lock;
    if (holdMs === 0 && this.#batches - batches >= OVERLOAD_BATCHES)
      return `The database is overloaded: transactions arrive faster than they run, and ${this.#queue.size} wait on this node.`;
    const hold = holdMs > 0 ? `, which has announced a hold of up to ${holdMs} ms` : '';
    return `The lock is held by node ${holder![0]}${hold}.`;
  }
}

/** Null unless the node's state machine has transactions. */
export function writerOf<D extends Draft>(node: { readonly writer: unknown }): Writer<D> | null {
  return (node.writer ?? null) as Writer<D> | null;
}

function dataOf(command: TransactionCommand, runsAlone = false): Uint8Array {
  return transactionData(encodeCommand(command, jsonCodec), runsAlone);
}

function overloadedError(): KontikiError {
  const text = `${WAITING_MAX} transactions wait for the write lock on this node. Try again after a pause.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}

function formatError(): KontikiError {
  const text =
    'sqliteDatabase() needs cluster format 8. Start all nodes without finishUpgrade: false (docs/operate/upgrade.md).';
  return new KontikiError('VERSION_AHEAD', 'not-applied', text);
}
