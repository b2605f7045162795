// The locks and elections of one node, kept in its cluster's log.

import { eitherSignal, onAbort, type Signal } from '../../../core/base/abort.ts';
import { checkSignal } from '../../../core/base/call.ts';
import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import { type Clock, type Random, waitAtMost } from '../../../core/base/clock.ts';
import { endedError, KontikiError, stoppedError } from '../../../core/base/errors.ts';
import { nodeLabel } from '../../../core/base/node-label.ts';
import type { LeaderProposer } from '../host.ts';
import { type Candidacy, type ElectOptions, runElected } from './election.ts';
import {
  checkLockName,
  checkLockTimes,
  isHeld,
  type Lock,
  type LockOptions,
  lockHeldMessage,
  lockLostMessage,
  TTL_MS,
  WAIT_MS,
} from './lock.ts';
import { LockClock } from './lock-clock.ts';
import { type HeldLock, LockDrain } from './lock-drain.ts';
import { ELECTION_PREFIX, publicLock, requestInfo } from './lock-list.ts';
import { LockRequest, type LockRequestHost, type ProposeClaim } from './lock-request.ts';
import type { LockTable } from './lock-table.ts';
import { OpenGrants } from './open-grants.ts';
import { type RenewalParts, Renewals } from './renewals.ts';

interface LocksParts extends RenewalParts, Pick<LockRequestHost, 'delay' | 'isUncontested'> {
  readonly id: number;
  readonly random: Random;
  readonly table: LockTable;
  /** The node's name; undefined while the cluster's format can't store it. */
  host(): string | undefined;
  warn(text: string): void;
}

/** The result of take(). Its signal is aborted if the lock was not granted, and it must be released even then. */
export interface TakenLock extends Lock, Pick<LockRequest, 'id' | 'releasedBy'> {}

const OPTIONS = ['ttlMs', 'waitMs', 'signal'];

/** The use of locks and elections by this node. Those of schedules are left out. */
export interface LockCounts {
  readonly locksHeld: number;
  readonly locksWaiting: number;
  readonly locksAcquired: number;
  readonly locksRefused: number;
  readonly locksLost: number;
  readonly lockWaitSeconds: number;
}

export class Locks {
  /** The number of requests so far, including those of elections and schedules. */
  requestCount = 0;
  readonly #parts: LocksParts;
  readonly #requests = new OpenGrants<string, LockRequest>();
  readonly #renewals: Renewals;
  readonly #time: LockClock;
  readonly #host: LockRequestHost;
  /** The error with which new lock requests fail; null while the node runs. */
  #end: KontikiError | null = null;
  readonly #ended = new AbortController();
  readonly drain: LockDrain;
  readonly #counts = { locksAcquired: 0, locksRefused: 0, locksLost: 0, lockWaitSeconds: 0 };

  constructor(parts: LocksParts) {
    this.#parts = parts;
    this.#renewals = new Renewals(parts);
    this.drain = new LockDrain({ clock: parts.clock, warn: parts.warn, held: () => this.#held() });
    this.#host = this.#requestHost();
    this.#time = new LockClock(parts.clock, parts.table);
    this.#time.ticked = () => {
      for (const { grant } of this.#requests.values()) grant.checkExpiry();
    };
    parts.table.moved = id => this.#moved(id);
  }

  get counts(): LockCounts {
    const open = [...this.#requests.values()].filter(
      ({ name, grant }) => grant.error === null && publicLock(name) !== null,
    );
    const locksHeld = open.filter(request => this.#parts.table.isHeldBy(request)).length;
    return { locksHeld, locksWaiting: open.length - locksHeld, ...this.#counts };
  }

  /** Called once the node has started. */
  begin(leader: LeaderProposer): void {
    this.#time.begin(leader);
  }

  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    checkNames(options, OPTIONS);
    const { ttlMs = TTL_MS, waitMs = WAIT_MS, signal } = options;
    checkLockName(name);
    checkLockTimes(ttlMs, waitMs);
    checkSignal(signal);
    const { admission } = this.drain;
    if (admission === 'heldBack' && publicLock(name) !== null) await this.#holdBack(signal);
    if (isAborted(signal)) throw aborted(signal);
    const request = this.#newRequest(name, ttlMs);
    if (admission === 'late') this.drain.addLate(request.id);
    const askedAt = this.#parts.clock.now();
    const until = askedAt + waitMs;
    try {
      if (await this.#tryAcquire(request, waitMs, signal)) return this.#acquired(request, askedAt);
    } catch (error) {
      // A waiter held nothing that forfeit() could take away, so it joins the wait queue again.
      if (!(error instanceof KontikiError) || error.code !== 'LOCK_LOST') throw error;
      return this.lock(name, { ...options, waitMs: Math.max(0, until - this.#parts.clock.now()) });
    }
    if (isAborted(signal)) throw aborted(signal);
    if (publicLock(name) !== null) this.#counts.locksRefused += 1;
    throw request.lastError ?? lockHeldError(name, this.#parts.table);
  }

  /** Whether a request would get the lock at once, as far as this node knows. */
  isFree(name: string, ttlMs: number): boolean {
    return this.#parts.table.holder(name) === undefined && !this.#parts.delay?.(ttlMs);
  }

  /** Claims a lock through another command, which is repeated while it has no answer and `mayRetry` allows. */
  async take(
    name: string,
    ttlMs: number,
    propose: ProposeClaim,
    mayRetry: () => boolean,
  ): Promise<TakenLock> {
    const request = this.#newRequest(name, ttlMs);
    await request.take(propose, mayRetry);
    return { ...handleOf(request), id: request.id, releasedBy: by => request.releasedBy(by) };
  }

  async elect<T>(
    name: string,
    run: (leadership: Lock) => T | Promise<T>,
    options: ElectOptions,
  ): Promise<T | undefined> {
    checkNames(options, ['ttlMs', 'signal', 'onError']);
    if (typeof name !== 'string' || name === '') throw invalid('an election needs a name.');
    if (typeof run !== 'function') throw invalid('an election needs a function to run.');
    const { onError, ...given } = options;
    if (onError !== undefined && typeof onError !== 'function')
      throw wrongValue('onError', onError, 'a function');
    checkSignal(given.signal);
    const { signal, forget } = eitherSignal(this.drain.electionSignal, given.signal);
    const wait = { ...given, signal, waitMs: Number.POSITIVE_INFINITY };
    const candidacy: Candidacy<Lock> = {
      name,
      signal,
      onError,
      clock: this.#parts.clock,
      warn: this.#parts.warn,
      ended: this.#ended.signal,
      campaign: () => this.lock(ELECTION_PREFIX + name, wait),
      isClosed: () => this.isClosed,
      isLost: lock => !isHeld(lock),
    };
    try {
      const result = await runElected(candidacy, run);
      // The code after the call may exit the process or campaign again, so it must not run while other work drains.
      if (signal.aborted) await this.#untilEnded(given.signal);
      return result;
    } finally {
      forget();
    }
  }

  /** Fails the lock requests, because this instance has left its cluster and may join another one. */
  forfeit(why: string, keepsHeld = false): void {
    for (const request of [...this.#requests.values()]) {
      if (keepsHeld && request.grant.isHeld) continue;
      request.fail(
        new KontikiError('LOCK_LOST', 'not-applied', lockLostMessage(request.name, why)),
      );
    }
  }

  /** Aborts the signals of all holders, and waits briefly for them to release their locks. */
  async close(): Promise<void> {
    this.#endWith(stoppedError('not-applied'));
    const released = this.#requests.whenReleased(this.#parts.clock);
    if (released !== null) await released;
  }

  /** Called when the node has ended; the error is null after close(). */
  stop(error: KontikiError | null): void {
    this.#time.stop();
    this.#endWith(endedError(error, 'not-applied'));
  }

  /** Whether the node was closed, as opposed to still running or having failed. */
  get isClosed(): boolean {
    return this.#end !== null && this.#end.cause === undefined;
  }

  #held(): HeldLock[] {
    const inUse = [...this.#requests.values()].filter(({ grant }) => grant.isInUse);
    return inUse.flatMap(({ id, name, grant }) => {
      const lock = publicLock(name);
      return lock === null ? [] : { id, name: lock.name, acquiredAt: grant.heldSince };
    });
  }

  /** Does not fail at once, because the caller's code for STOPPED may exit the process while other work drains. */
  async #holdBack(signal: Signal | undefined): Promise<void> {
    const { holdBackMs } = this.drain;
    const ended = this.#untilEnded(signal);
    await (Number.isFinite(holdBackMs) ? waitAtMost(this.#parts.clock, holdBackMs, ended) : ended);
    if (!isAborted(signal)) throw this.#end ?? stoppedError('not-applied');
  }

  /** Resolves when the node closes or fails, or when `signal` is aborted. */
  async #untilEnded(signal: Signal | undefined): Promise<void> {
    const ended = eitherSignal(this.#ended.signal, signal);
    await new Promise<void>(resolve => onAbort(ended.signal, resolve));
    ended.forget();
  }

  #acquired(request: LockRequest, askedAt: number): Lock {
    if (publicLock(request.name) === null) return handleOf(request);
    this.#counts.locksAcquired += 1;
    this.#counts.lockWaitSeconds += (this.#parts.clock.now() - askedAt) / 1000;
    request.grant.whenFailed(() => {
      if (this.#end === null) this.#counts.locksLost += 1;
      this.drain.changed();
    });
    return handleOf(request);
  }

  #endWith(error: KontikiError): void {
    this.#end ??= error;
    this.#renewals.stop();
    this.#requests.failAll(error);
    this.#ended.abort();
  }

  #requestHost(): LockRequestHost {
    const { clock, table, propose, delay } = this.#parts;
    return {
      delay,
      clock,
      table,
      nodeName: () => this.#parts.host(),
      propose: (order, timeoutMs) => propose({ kind: 'lock', order }, { timeoutMs }),
      renew: request => this.#renewals.renew(request),
      isUncontested: name => this.#parts.isUncontested?.(name) === true,
      releasing: () => this.drain.changed(),
      ended: id => this.#requests.ended(id),
    };
  }

  #newRequest(name: string, ttlMs: number): LockRequest {
    this.requestCount += 1;
    if (this.#end !== null) throw this.#end;
    const id = `${this.#parts.id}/${this.#parts.random().toString(36).slice(2)}`;
    const request = new LockRequest(this.#host, name, id, ttlMs);
    this.#requests.set(id, request);
    return request;
  }

  /** Waits for the lock. If the wait times out or is aborted, the request leaves the queue in the background. */
  async #tryAcquire(
    request: LockRequest,
    waitMs: number,
    signal: Signal | undefined,
  ): Promise<boolean> {
    const { clock } = this.#parts;
    const until = clock.now() + waitMs;
    const mayWait = () => clock.now() < until && !isAborted(signal);
    const taking = request.acquire(mayWait);
    let isTaken = false;
    const wait = limitWait(taking, clock, waitMs, signal);
    try {
      isTaken = await wait.result;
    } finally {
      wait.cancel();
      request.wake();
      if (!isTaken) void taking.catch(() => {}).then(() => request.grant.release());
    }
    return isTaken;
  }

  #moved(id: string | null): void {
    if (id !== null) this.#requests.get(id)?.wake();
    else for (const request of this.#requests.values()) request.wake();
    this.#time.wake();
  }
}

function handleOf({ name, token, grant }: LockRequest): Lock {
  const release = () => grant.release();
  const check = () => grant.check();
  return { name, token, signal: grant.signal, check, release, [Symbol.asyncDispose]: release };
}

function lockHeldError(name: string, table: LockTable): KontikiError {
  const request = table.holder(name);
  const info = request && requestInfo(table, request);
  const holder = info && nodeLabel(info.node, info.host);
  return new KontikiError('LOCK_HELD', 'not-applied', lockHeldMessage(name, holder));
}

/** Returns a promise, `result`, that settles as `taking` does, or resolves to false after `waitMs` or when the signal is aborted. */
function limitWait(
  taking: Promise<boolean>,
  clock: Clock,
  waitMs: number,
  signal: Signal | undefined,
) {
  let end: () => void = () => {};
  const result = new Promise<boolean>((resolve, reject) => {
    taking.then(resolve, reject);
    end = () => resolve(false);
  });
  const timer =
    waitMs === 0 || waitMs === Number.POSITIVE_INFINITY ? null : clock.after(waitMs, end);
  const forget = onAbort(signal, end);
  const cancel = () => {
    timer?.cancel();
    forget();
  };
  return { result, cancel };
}

function isAborted(signal: Signal | undefined): signal is Signal {
  return signal?.aborted === true;
}

function aborted({ reason }: Signal): KontikiError {
  const text = 'the wait for a lock was aborted.';
  return new KontikiError('ABORTED', 'not-applied', text, { cause: reason });
}
