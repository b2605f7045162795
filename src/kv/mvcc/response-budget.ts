// How much a command may gather for its caller. A replica where nobody waits gathers nothing at all:
// one small entry of the log may ask for all that the store holds, many times over.

import { Code, type ErrorStatus } from '../../api/errors.ts';

/** What the answer to one command may hold. */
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

  /** Something that was gathered is not part of the answer after all. */
  giveBack(bytes: number): void {
    if (!this.isExceeded) this.#bytes -= bytes;
  }

  /** What was gathered is thrown away, and gathered again. */
  clear(): void {
    this.#bytes = 0;
  }

  /** Whether anybody reads the answer. */
  get isWanted(): boolean {
    return this.#bytesMax > 0;
  }

  /** True once something did not fit: what was gathered is of no use any more. */
  get isExceeded(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** Whether there is room for one more piece; nothing fits after the first that did not. */
  take(bytes: number): boolean {
    if (!this.isExceeded) this.#bytes += bytes;
    return !this.isExceeded;
  }
}

/** For commands that nobody here waits for. */
export const NO_ROOM = new ResponseBudget(0);
