// The applied commands as an async iterator, for caches and feeds. A slow reader must not stall the node or exhaust its
// memory, so the buffer is bounded, and the stream fails with READER_TOO_SLOW when it overflows.

import { KontikiError } from '../../../core/base/errors.ts';
import type { LogIndex, Term } from '../../../core/engine/raft/types.ts';
import type { TraceContext } from '../formats/envelope.ts';

/** One applied command, in log order. */
export interface Change<Command, Result> {
  readonly index: LogIndex;
  readonly term: Term;
  readonly command: Command;
  readonly result: Result;
  /** The trace of the call that proposed the command, if it came with one. */
  readonly trace?: TraceContext;
}

type Waiter<T> = {
  resolve(result: IteratorResult<T, undefined>): void;
  reject(error: KontikiError): void;
};

export class ChangeStream<T> implements AsyncIterableIterator<T, undefined> {
  #bufferMax: number;
  readonly #onEnd: (stream: ChangeStream<T>) => void;
  #buffer: T[] = [];
  #waiters: Waiter<T>[] = [];
  #ended = false;
  #error: KontikiError | null = null;

  constructor(bufferMax: number, onEnd: (stream: ChangeStream<T>) => void) {
    this.#bufferMax = bufferMax;
    this.#onEnd = onEnd;
  }

  /** For changes that arrive all at once. */
  makeRoom(count: number): void {
    this.#bufferMax += count;
  }

  push(change: T): void {
    if (this.#ended) return;
    const waiter = this.#waiters.shift();
    if (waiter !== undefined) return waiter.resolve({ done: false, value: change });
    if (this.#buffer.length === this.#bufferMax) return this.fail(tooSlow(this.#bufferMax));
    this.#buffer.push(change);
  }

  /** The reader gets the buffered changes first, then the error. */
  fail(error: KontikiError): void {
    if (this.#ended) return;
    this.#error = error;
    this.#end();
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter.reject(error);
  }

  next(): Promise<IteratorResult<T, undefined>> {
    const change = this.#buffer.shift();
    if (change !== undefined) return Promise.resolve({ done: false, value: change });
    if (this.#error !== null) return Promise.reject(this.#error);
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.finish();
    this.#buffer = [];
    return Promise.resolve({ done: true, value: undefined });
  }

  finish(): void {
    this.#end();
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter.resolve({ done: true, value: undefined });
  }

  /** Ends the stream because the node has failed, or was closed (null). */
  endWith(error: KontikiError | null): void {
    if (error === null) this.finish();
    else this.fail(error);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#onEnd(this);
  }
}

function tooSlow(bufferMax: number): KontikiError {
  const text = `the reader fell more than ${bufferMax} changes behind, so the stream has a gap. Read the state again, then open a new stream with a larger bufferMax.`;
  return new KontikiError('READER_TOO_SLOW', 'not-applied', text);
}
