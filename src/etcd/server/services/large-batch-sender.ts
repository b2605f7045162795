// Sends a watch batch that is too large for one scheduler step. A client that accepts fragments gets them one by one,
// with backpressure. Other clients get a single message.

import type { CallerConnection } from '../../grpc/calls.ts';
import type { WatchBatch } from '../../kv/watch/hub.ts';
import type { Step } from '../scheduling/request-scheduler.ts';

/** The limits for one step, in events and in bytes. */
const STEP_EVENTS = 200;
const STEP_BYTES = 512 * 1024;

export interface LargeBatchParts {
  readonly batch: WatchBatch;
  /** The connection to which buffered data is charged until it is sent. */
  readonly connection: CallerConnection;
  /** Releases the batch's events, which other watches may share. */
  readonly release: () => void;
  /** The maximum size of a fragment, unless it holds a single event. */
  readonly partBytesMax: number;
  /** Starts sending a fragment. Returns null if the client does not accept fragments and this is not the last one. */
  readonly send: (records: readonly Uint8Array[], isLast: boolean) => Step | null;
}

export class LargeBatchSender {
  readonly #parts: LargeBatchParts;
  #next = 0;
  #records: Uint8Array[] = [];
  #recordBytes = 0;
  #sending: Step | null = null;
  #isOver = false;
  #isFragmenting = false;
  #heldBytes = 0;
  #isDropped = false;

  constructor(parts: LargeBatchParts) {
    this.#parts = parts;
    parts.connection.holdShared(parts.batch.bytes);
  }

  /** Whether a fragment other than the last has been sent. */
  get isFragmenting(): boolean {
    return this.#isFragmenting;
  }

  /** True when nothing is left to be done. */
  step(): boolean {
    if (this.#sending !== null) this.#sending = this.#sending();
    else this.#gather();
    if (this.#isOver && this.#sending === null) this.drop();
    return this.#isOver && this.#sending === null;
  }

  /** Abandons the rest of the batch and releases its memory. */
  drop(): void {
    if (this.#isDropped) return;
    this.#isDropped = true;
    this.#hold(0);
    this.#parts.connection.holdShared(-this.#parts.batch.bytes);
    this.#parts.release();
  }

  #gather(): void {
    const { events } = this.#parts.batch;
    const bytesMax = this.#recordBytes + STEP_BYTES;
    for (let i = 0; i < STEP_EVENTS && this.#recordBytes < bytesMax; i++) {
      if (this.#next === events.length) return this.#send(true);
      const { record } = events[this.#next]!;
      const isFull = this.#recordBytes + record.length > this.#parts.partBytesMax;
      if (isFull && this.#recordBytes > 0) return this.#send(false);
      this.#records.push(record);
      this.#recordBytes += record.length;
      this.#next += 1;
    }
    this.#hold(this.#recordBytes);
  }

  #send(isLast: boolean): void {
    this.#sending = this.#parts.send(this.#records, isLast);
    this.#isOver = isLast || this.#sending === null;
    this.#isFragmenting ||= !isLast;
    this.#records = [];
    this.#recordBytes = 0;
  }

  #hold(bytes: number): void {
    this.#parts.connection.holdPending(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
  }
}
