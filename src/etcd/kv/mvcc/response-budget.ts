// Limits the data that a command may collect for its response. A replica on which no client waits collects nothing,
// because one small log entry can request the whole store many times over.

import { Code, type ErrorStatus } from '../../api/errors.ts';

/** The maximum size of the response to one command. */
export const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

/**
 * The text lacks the prefix of etcd's refusals, by which clients know that nothing was applied. The
 * code is the one that gRPC has for a message that is too large to be sent.
 */
export const ANSWER_TOO_LARGE: ErrorStatus = Object.freeze({
  code: Code.RESOURCE_EXHAUSTED,
  text: 'the request was applied, but its answer is too large to be sent; read fewer keys at a time',
});

export class ResponseBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The bytes that were gathered so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns bytes to the budget, for data that was dropped from the response. */
  giveBack(bytes: number): void {
    if (!this.isExceeded) this.#bytes -= bytes;
  }

  /** Resets the budget after the collected data was discarded. */
  clear(): void {
    this.#bytes = 0;
  }

  /** Whether a client is waiting for the response. */
  get isWanted(): boolean {
    return this.#bytesMax > 0;
  }

  /** True once something did not fit. The collected data is then useless. */
  get isExceeded(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** Charges `bytes` and returns whether they fit. After the first failure, nothing fits. */
  take(bytes: number): boolean {
    if (!this.isExceeded) this.#bytes += bytes;
    return !this.isExceeded;
  }
}

/** The budget for commands that no local client is waiting for. */
export const NO_RESPONSE = new ResponseBudget(0);
