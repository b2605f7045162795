// Limits the data that a command may collect for its response. A replica on which no client waits collects nothing,
// because one small log entry can request the whole store many times over.

import { Code, type ErrorStatus } from '../../api/errors.ts';

/** The maximum size of the response to one command. */
export const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

/**
 * The error for an applied request whose answer is too large. The text lacks the prefix of etcd's refusals, by which clients
 * know that nothing was applied. The code is the one that gRPC has for a message that is too large to be sent.
 */
export const ANSWER_TOO_LARGE: ErrorStatus = Object.freeze({
  code: Code.RESOURCE_EXHAUSTED,
  text: 'the request was applied, but its answer is too large to be sent; read fewer keys at a time',
});

/** The heap that one collected KeyValue takes beside its bytes. For small values it is most of the cost. */
const ITEM_HEAP_BYTES = 200;
/** The share of the heap for the collected KeyValues of one response. */
const HEAP_SHARE = 1 / 3;

export interface Collected {
  readonly bytes: number;
  /** The number of KeyValues that are held as objects of their own. */
  readonly items: number;
}

export const NOTHING_COLLECTED: Collected = { bytes: 0, items: 0 };

/**
 * Whether the results of one batch may hold so much together. Their bytes are outside the heap, in the other half of a
 * container's memory, which has the same size.
 */
export function fitsInBatch({ bytes, items }: Collected, heapBytes: number): boolean {
  return bytes <= heapBytes && items * ITEM_HEAP_BYTES <= heapBytes * HEAP_SHARE;
}

export class ResponseBudget {
  readonly #bytesMax: number;
  readonly #itemsMax: number;
  #bytes = 0;
  #items = 0;

  constructor(bytesMax: number, heapBytes = Infinity) {
    this.#bytesMax = bytesMax;
    this.#itemsMax = (heapBytes * HEAP_SHARE) / ITEM_HEAP_BYTES;
  }

  /** The bytes that were gathered so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The memory that the collected data takes. */
  get memoryBytes(): number {
    return this.#bytes + this.#items * ITEM_HEAP_BYTES;
  }

  get collected(): Collected {
    return { bytes: this.#bytes, items: this.#items };
  }

  /** Returns KeyValues to the budget that were dropped from the response. */
  giveBack(dropped: readonly Uint8Array[]): void {
    if (this.isExceeded) return;
    for (const kv of dropped) this.#bytes -= kv.length;
    this.#items -= dropped.length;
  }

  /** Returns all that was taken since `before` to the budget, except for `kept`. */
  keepOnly(before: Collected, kept: readonly Uint8Array[]): void {
    if (this.isExceeded) return;
    this.#bytes = kept.reduce((bytes, kv) => bytes + kv.length, before.bytes);
    this.#items = before.items + kept.length;
  }

  /** Resets the budget after the collected data was discarded. */
  clear(): void {
    this.#bytes = 0;
    this.#items = 0;
  }

  /** Whether a client is waiting for the response. */
  get isWanted(): boolean {
    return this.#bytesMax > 0;
  }

  /** True once something did not fit. The collected data is then useless. */
  get isExceeded(): boolean {
    return this.#bytes > this.#bytesMax || this.#items > this.#itemsMax;
  }

  /**
   * Charges `bytes` and returns whether they fit. After the first failure, nothing fits. `items` is 0 for bytes that are
   * copied into the encoded response at once.
   */
  take(bytes: number, items: 0 | 1 = 1): boolean {
    if (this.isExceeded) return false;
    this.#bytes += bytes;
    this.#items += items;
    return !this.isExceeded;
  }
}

/** The budget for commands that no local client is waiting for. */
export const NO_RESPONSE = new ResponseBudget(0);
