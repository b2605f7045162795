// One command of a session. Tracks across all retries whether the command may have been applied.

import { KontikiError } from '../../../core/base/errors.ts';

export class SessionCall<Result> {
  readonly data: Uint8Array;
  /** The time at which the command times out, on the monotonic clock. */
  readonly deadline: number;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: KontikiError) => void;
  /** Whether an attempt is in flight. */
  isInFlight = false;
  /** Whether any attempt failed with the outcome 'unknown'. */
  #isUncertain = false;
  /** The error of the last failed attempt. */
  #lastError: KontikiError | null = null;

  constructor(
    data: Uint8Array,
    deadline: number,
    settle: { resolve(result: Result): void; reject(error: KontikiError): void },
  ) {
    this.data = data;
    this.deadline = deadline;
    this.resolve = settle.resolve;
    this.reject = settle.reject;
  }

  get mayBeApplied(): boolean {
    return this.isInFlight || this.#isUncertain;
  }

  attemptFailed(error: KontikiError): void {
    this.isInFlight = false;
    this.#lastError = error;
    if (error.outcome === 'unknown') this.#isUncertain = true;
  }

  /** Returns the error, with the outcome 'unknown' if any attempt may have been applied. */
  withOverallOutcome(error: KontikiError): KontikiError {
    return this.mayBeApplied ? error.withOutcome('unknown') : error;
  }

  timeoutError(timeoutMs: number): KontikiError {
    const cause = this.#lastError;
    if (cause !== null && !this.isInFlight) return this.withOverallOutcome(cause);
    const options = cause === null ? {} : { cause };
    if (this.mayBeApplied) {
      const text = `the command has no answer after ${timeoutMs} ms. It may still take effect.`;
      return new KontikiError('TIMEOUT', 'unknown', text, options);
    }
    const text = `the command has no answer after ${timeoutMs} ms. It was never sent, because earlier commands of the session are still unanswered.`;
    return new KontikiError('TIMEOUT', 'not-applied', text, options);
  }
}
