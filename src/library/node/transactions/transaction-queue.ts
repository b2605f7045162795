// The transactions of a node that wait for the write lock, in the order of their calls.

import { onAbort } from '../../../core/base/abort.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { ownError } from '../../../core/base/own-error.ts';
import { assert } from '../../../core/engine/raft/assert.ts';
import type { Draft } from '../interfaces/transaction-engine.ts';
import { abortedError, type Request } from './request.ts';

const WAITING_MAX = 10_000;

export interface Waiting<D extends Draft> extends Request<D> {
  readonly since: number;
  timeoutMs: number;
  /** The time by which `timeoutMs` may still grow while another transaction extends its hold. */
  spareMs: number;
  /** The number of batches that this node had run when the transaction was called. */
  readonly batches: number;
  /** Whether the transaction may run before this node has the lock (unlocked-run.ts). */
  mayRunUnlocked: boolean;
  /** Removes the listener from the transaction's signal. */
  forget(): void;
}

export class TransactionQueue<D extends Draft> {
  /** The number and the total time of the waits that have ended. */
  readonly waits = { count: 0, ms: 0 };
  readonly #clock: Clock;
  #requests = new Set<Waiting<D>>();
  #checkedAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#requests.size;
  }

  get first(): Waiting<D> | undefined {
    return this.#requests.values().next().value;
  }

  /** Throws if the queue is full. */
  checkRoom(): void {
    if (this.size < WAITING_MAX) return;
    const text = `${WAITING_MAX} transactions wait for the write lock on this node. Try again after a pause.`;
    throw new KontikiError('OVERLOADED', 'not-applied', text);
  }

  add(request: Waiting<D>): void {
    const { signal } = request;
    this.#requests.add(request);
    request.forget = onAbort(signal, () => this.#reject(request, abortedError(signal!)));
  }

  /** Removes and returns the first transaction, if `fits` accepts it. No later transaction may overtake it. */
  take(fits: (request: Waiting<D>) => boolean): Waiting<D> | undefined {
    const { first } = this;
    if (first === undefined || !fits(first)) return undefined;
    this.#endWait(first);
    return first;
  }

  /** Puts statements back whose commit without the lock was refused. They go first, to keep the order of their calls. */
  putBack(requests: readonly Waiting<D>[]): void {
    for (const request of requests) request.mayRunUnlocked = false;
    this.#requests = new Set([...requests, ...this.#requests]);
  }

  /**
   * Rejects the transactions that have waited for longer than their timeout.
   *
   * @param isHoldExtended The time since the last call does not count towards default timeouts.
   */
  expire(isHoldExtended: boolean, errorOf: (request: Waiting<D>) => KontikiError): void {
    const now = this.#clock.now();
    const extendedMs = isHoldExtended ? now - this.#checkedAt : 0;
    this.#checkedAt = now;
    for (const request of this.#requests) {
      const waitedMs = now - request.since;
      if (extendedMs > 0) {
        const moreMs = Math.ceil(Math.min(extendedMs, waitedMs, request.spareMs));
        request.timeoutMs += moreMs;
        request.spareMs -= moreMs;
      }
      if (waitedMs >= request.timeoutMs) this.#reject(request, errorOf(request));
    }
  }

  rejectAll(error: KontikiError): void {
    for (const request of this.#requests) this.#reject(request, error);
  }

  #reject(request: Waiting<D>, error: KontikiError): void {
    this.#endWait(request);
    request.reject(ownError(error));
  }

  #endWait(request: Waiting<D>): void {
    assert(this.#requests.delete(request), 'a transaction leaves the queue once');
    request.forget();
    this.waits.count += 1;
    this.waits.ms += this.#clock.now() - request.since;
  }
}
