// Bounds a call to a user's backup store, which may hang and may ignore its signal.

import { onAbort } from '../../../core/base/abort.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';

/** The time limit for work that the caller can abort: the longest delay of a timer. */
export const NO_LIMIT_MS: number = 2 ** 31 - 1;

/** One operation on the store, of one or more steps. Call end() afterwards. */
export class TimeLimit {
  readonly #controller = new AbortController();
  readonly end: () => void;

  constructor(
    clock: Clock,
    timeoutMs: number,
    stopped: AbortSignal,
    option: 'backups' | 'checkpoint' | null = 'backups',
  ) {
    const setting = option === null ? '' : ` (${option}.timeoutMs)`;
    const text = `the backup store did not finish within ${timeoutMs} ms${setting}.`;
    const timer = clock.after(timeoutMs, () =>
      this.#controller.abort(new KontikiError('TIMEOUT', 'unknown', text)),
    );
    const forget = onAbort(stopped, () => {
      timer.cancel();
      this.#controller.abort(stopped.reason);
    });
    this.end = () => {
      timer.cancel();
      forget();
    };
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Settles like `step`, or rejects as soon as the time is up or the node has stopped. */
  race<T>(step: T | Promise<T>): Promise<T> {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      const forget = onAbort(signal, () => reject(signal.reason));
      Promise.resolve(step).then(resolve, reject).finally(forget);
    });
  }

  /** The same stream, with each step limited. */
  async *stream<T>(items: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T, void> {
    const iterator = (async function* () {
      yield* items;
    })();
    try {
      for (;;) {
        const { done, value } = await this.race(iterator.next());
        if (done === true) return;
        yield value;
      }
    } finally {
      // Not awaited: it queues behind a step that hangs.
      iterator.return().catch(() => {});
    }
  }
}
