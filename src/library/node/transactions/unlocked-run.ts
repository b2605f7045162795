// Tracks the statements of a batch that runs before its node has the write lock. If another node commits first, the statements
// can run again, because their callers have seen neither a result nor an error.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { Draft } from '../interfaces/transaction-engine.ts';
import { type Request, SLOW_MS } from './request.ts';

export class UnlockedRun<D extends Draft, R extends Request<D>> {
  readonly #clock: Clock;
  readonly #isRefused = new Map<R, boolean>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The requests whose commit was refused and whose callers are still unanswered, in the order of their calls. */
  get refused(): R[] {
    return [...this.#isRefused.keys()].filter(request => this.#isRefused.get(request));
  }

  /**
   * Wraps the request, so that a lost lock is hidden from its caller. A slow request gets the error, because its retry needs a
   * hold.
   */
  add(request: R | undefined): R | undefined {
    if (request === undefined) return undefined;
    const from = this.#clock.now();
    let to: number | undefined;
    this.#isRefused.set(request, false);
    const callback: R['callback'] = scope =>
      Promise.resolve(request.callback(scope)).finally(() => (to = this.#clock.now()));
    const reject = (error: unknown): void => {
      const isRefusal = error instanceof KontikiError && error.code === 'LOCK_LOST';
      if (isRefusal && (to ?? this.#clock.now()) - from < SLOW_MS)
        this.#isRefused.set(request, true);
      else request.reject(error);
    };
    return { ...request, callback, reject };
  }
}
