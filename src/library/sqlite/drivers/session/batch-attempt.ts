// Records one attempt of a batch. A batch runs no code of the user, so it can run again unnoticed if it has committed nothing.

import type { Clock } from '../../../../core/base/clock.ts';
import { retryOptionsOf, type TransactionOptions } from '../../../node/transactions/request.ts';

export class BatchAttempt {
  /** The number of transactions that the attempt has begun. A write outside a transaction counts as one. */
  transactions = 0;
  readonly holdMs: number;
  readonly #clock: Clock;
  #from: number | undefined;
  #tookMs: number | undefined;
  #error: unknown;

  constructor(clock: Clock, holdMs = 0) {
    this.#clock = clock;
    this.holdMs = holdMs;
  }

  /** The options for a second attempt, or null unless the batch had one transaction, and that has failed for a transient reason. */
  get retry(): TransactionOptions | null {
    return this.transactions === 1 ? retryOptionsOf(this.#error, this.#tookMs ?? 0) : null;
  }

  began(): void {
    this.#from = this.#clock.now();
  }

  /** Call this after the last statement, and again with the error if the transaction fails. */
  ended(error?: unknown): void {
    if (this.#from !== undefined) this.#tookMs ??= this.#clock.now() - this.#from;
    this.#error ??= error;
  }
}
