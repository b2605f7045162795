// The changes of one revision for one watch, when they are more than fit into one step of work: encoded and
// sent in steps. A client that can put parts together gets them one by one, and none while it reads
// nothing; the others get one message, however long.

import type { CallerConnection } from '../../grpc/calls.ts';
import type { WatchBatch } from '../../kv/watch/hub.ts';
import type { Step } from '../scheduling/request-scheduler.ts';

/** A step ends after so many events, or so many bytes of them. */
const STEP_EVENTS = 200;
const STEP_BYTES = 512 * 1024;

export interface LongNewsParts {
  readonly batch: WatchBatch;
  /** Pays for what is kept until all is sent. */
  readonly connection: CallerConnection;
  /** Called when the changes, which other watches may share, are not kept any more. */
  readonly letGo: () => void;
  /** No part is longer, but for a single event. */
  readonly partBytesMax: number;
  /** Begins to send a part; null when there may be no more than one, and this is not the last. */
  readonly send: (records: readonly Uint8Array[], isLast: boolean) => Step | null;
}

export class LongNews {
  readonly #parts: LongNewsParts;
  #next = 0;
  #records: Uint8Array[] = [];
  #recordBytes = 0;
  #sending: Step | null = null;
  #isOver = false;
  #isInParts = false;
  #heldBytes = 0;
  #isDropped = false;

  constructor(parts: LongNewsParts) {
    this.#parts = parts;
    parts.connection.holdShared(parts.batch.bytes);
  }

  /** A part was sent that is not the last one. */
  get isInParts(): boolean {
    return this.#isInParts;
  }

  /** True when nothing is left to be done. */
  step(): boolean {
    if (this.#sending !== null) this.#sending = this.#sending();
    else this.#gather();
    if (this.#isOver && this.#sending === null) this.drop();
    return this.#isOver && this.#sending === null;
  }

  /** Nobody waits for the rest. */
  drop(): void {
    if (this.#isDropped) return;
    this.#isDropped = true;
    this.#hold(0);
    this.#parts.connection.holdShared(-this.#parts.batch.bytes);
    this.#parts.letGo();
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
    this.#isInParts ||= !isLast;
    this.#records = [];
    this.#recordBytes = 0;
  }

  #hold(bytes: number): void {
    this.#parts.connection.holdUntold(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
  }
}
