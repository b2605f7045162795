// Lets many callers share one client as they would share a synchronous connection, on which no other caller comes between a
// result and the call that directly follows it. The calls of one task count as one caller, and that caller continues in the task
// of each of its results.
//
// Each caller has its own counters, so independent calls run side by side. A caller that begins a transaction or turns
// foreign keys off reserves the connection, until it has undone that or waits for something else.

import { type Clock, contextOf } from '../../../../core/base/clock.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import { ownError } from '../../../../core/base/own-error.ts';
import { HOLD_MS } from '../../../node/transactions/request.ts';
import { currentTask, inOwnTask } from '../../../node/transactions/tasks.ts';
import { runningTask } from '../running-task.ts';
import { currentRequest, outermostRequest } from '../with-request.ts';
import { type Followed, follow, followedTransaction } from './followed-transaction.ts';
import type { CounterOwner, Session } from './session.ts';
import type { Counters } from './sql-text.ts';

const WAITING_MAX = 10_000;

export interface Caller extends CounterOwner {
  readonly task: object;
  reservation: Reservation | null;
  /** Null until a withRequest() asks to reserve the connection. From then on, each request of the task is a caller of its own. */
  byRequest?: Map<object, Caller>;
}

/** The kind of a call. `reserve` may change the state of the shared connection, and `beside` does not use that connection. */
export type Access = 'read' | 'write' | 'reserve' | 'beside';

interface Reservation {
  readonly endsAt: number;
  readonly hadKeysOff: boolean;
  calls: number;
  isCheckDue: boolean;
}

interface WaitingCall {
  readonly access: Access;
  start(refusal?: unknown): void;
}

export class Callers {
  readonly #session: Session;
  readonly #clock: Clock;
  readonly #isShared: () => boolean;
  readonly #waiting = new Map<Caller, WaitingCall[]>();
  /** A request keeps its counters across its other waits. */
  readonly #countersOf = new WeakMap<object, Counters>();
  #current: Caller | null = null;
  #reservation: Reservation | null = null;
  /** The request that has begun the open transaction. */
  #request: object | undefined;

  /** @param isShared False while a pool has given the connection to one transaction, to which all callers then belong. */
  constructor(session: Session, clock: Clock, isShared: () => boolean) {
    this.#session = session;
    this.#clock = clock;
    this.#isShared = isShared;
  }

  get current(): Caller {
    const task = runningTask();
    if (this.#current?.task !== task) {
      const outermost = outermostRequest();
      const counters = (outermost && this.#countersOf.get(outermost)) ?? null;
      this.#current = { task, counters, reservation: null };
    }
    const { byRequest, counters } = this.#current;
    const request = byRequest && currentRequest();
    if (!byRequest || !request) return this.#current;
    if (!byRequest.has(request)) byRequest.set(request, { task, counters, reservation: null });
    return byRequest.get(request)!;
  }

  hasReserved(caller: Caller): boolean {
    return this.#reservation !== null && caller.reservation === this.#reservation;
  }

  /** @param within The transaction to which the code after the result belongs, if that transaction has the write lock by then. */
  run<T>(caller: Caller, access: Access, call: () => Promise<T>, within?: Followed): Promise<T> {
    const request = access === 'reserve' && !this.hasReserved(caller) && currentRequest();
    if (request) caller.byRequest ??= new Map([[request, caller]]);
    if (access === 'beside' || this.#reservation === null || this.hasReserved(caller))
      return this.#start(caller, access, call, false, within);
    const calls = this.#waiting.get(caller) ?? [];
    if (calls.length === 0 && this.#waiting.size >= WAITING_MAX)
      return Promise.reject(overloadedError());
    this.#waiting.set(caller, calls);
    const inContext = contextOf(this.#clock);
    return new Promise(resolve => {
      const start = (refusal?: unknown): void =>
        resolve(
          refusal === undefined
            ? inContext(() => this.#start(caller, access, call, true, within))
            : this.#start(caller, 'beside', () => Promise.reject(ownError(refusal)), true),
        );
      calls.push({ access, start });
    });
  }

  /**
   * Fails the waiting writes after a BEGIN has failed. A write may have been sent without awaiting that BEGIN, and must not be
   * committed alone. The queued transactions fail too, or each would wait for its own timeout.
   */
  beginFailed(error: unknown): void {
    for (const [caller, calls] of this.#waiting) {
      if (calls.every(({ access }) => access === 'read')) continue;
      this.#waiting.delete(caller);
      for (const call of calls) call.start(error);
    }
  }

  async #start<T>(
    caller: Caller,
    access: Access,
    call: () => Promise<T>,
    hasWaited: boolean,
    within?: Followed,
  ): Promise<T> {
    const joins = access !== 'beside' && this.#session.isInTransaction;
    if (joins && access !== 'read' && this.#isOtherRequest(caller)) throw otherRequestError();
    if (access === 'reserve' && !joins) this.#request = outermostRequest();
    if (access === 'reserve' && this.#reservation === null) this.#reserve(caller);
    const reservation = this.hasReserved(caller) ? this.#reservation : null;
    if (reservation !== null) reservation.calls += 1;
    let hasSucceeded = false;
    try {
      const result = await call();
      hasSucceeded = true;
      return result;
    } finally {
      // These results may have bypassed the node's queue. They need a task of their own, or other callers would count as this
      // one.
      const mayShare =
        (hasWaited || joins || reservation !== null) && caller.task !== currentTask();
      const isFollowed = within?.session.holdsWriteLock;
      if (mayShare || (isFollowed && followedTransaction(within.source) !== within.session)) {
        await new Promise(resolve => inOwnTask(this.#clock, resolve));
        if (isFollowed) follow(within);
      }
      const follower = this.current;
      follower.counters = caller.counters;
      const outermost = outermostRequest();
      if (outermost && caller.counters) this.#countersOf.set(outermost, caller.counters);
      if (reservation !== null) this.#answered(reservation, follower, hasSucceeded);
    }
  }

  /** Any caller may end a failed transaction. */
  #isOtherRequest(caller: Caller): boolean {
    const request = outermostRequest();
    if (request === undefined || request === this.#request || this.hasReserved(caller))
      return false;
    return !this.#session.hasFailed && this.#isShared();
  }

  #reserve(caller: Caller): void {
    const endsAt = this.#clock.now() + HOLD_MS;
    const hadKeysOff = this.#session.hasKeysOff;
    this.#reservation = caller.reservation = { endsAt, hadKeysOff, calls: 0, isCheckDue: false };
  }

  #answered(reservation: Reservation, follower: Caller, hasSucceeded: boolean): void {
    if (reservation !== this.#reservation) return;
    reservation.calls -= 1;
    follower.reservation = reservation;
    const session = this.#session;
    const isNeeded = session.isInTransaction || (session.hasKeysOff && !reservation.hadKeysOff);
    // After an error the caller keeps the reservation, so that its ROLLBACK can't reach the transaction of the next caller.
    if (hasSucceeded && !isNeeded) return this.#release();
    if (reservation.isCheckDue) return;
    reservation.isCheckDue = true;
    inOwnTask(this.#clock, ({ beganAt }) => {
      reservation.isCheckDue = false;
      // The reservation of a live transaction does not expire, because the transaction has its own time limit.
      const isLive = session.isInTransaction && !session.hasFailed;
      const isOver = reservation.calls === 0 || (beganAt >= reservation.endsAt && !isLive);
      if (isOver && reservation === this.#reservation) this.#release();
    });
  }

  #release(): void {
    this.#reservation = null;
    for (const [caller, calls] of this.#waiting) {
      if (this.#reservation !== null) return;
      this.#waiting.delete(caller);
      for (const call of calls) call.start();
    }
  }
}

function overloadedError(): KontikiError {
  const text = `${WAITING_MAX} callers wait for a transaction of this client. Try again after a pause, and use transaction() in place of BEGIN.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}

function otherRequestError(): KontikiError {
  const text =
    'this statement has not run, because another request has a transaction open on the same connection, whose rollback would undo it. Give each transaction a connection of its own, or use transaction().';
  return new KontikiError('LOCK_HELD', 'not-applied', text);
}
