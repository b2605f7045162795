// Admission control for writes. When the disk or the state machine is behind, writes wait here in arrival order and
// apply backpressure to their connections, so a fast client is slowed down instead of rejected. A write is rejected
// only if it waits too long or the queue is full.
//
// The bytes in flight are limited, because hundreds of large writes at once would form a single log write that outlasts
// client and peer timeouts. While there are small writes, the limit for large ones is lower, and small writes overtake
// large ones that wait only for that limit.

import type { ServerCall } from '../../grpc/calls.ts';
import type { RequestScheduler } from './request-scheduler.ts';

const RETRY_MS = 10;
const WAIT_MS_MAX = 30_000;
const IN_FLIGHT_BYTES_MAX = 8 * 1024 * 1024;
const CONTENDED_LARGE_BYTES_MAX = 512 * 1024;
const SMALL_BYTES_MAX = 16 * 1024;
/** The next small write is expected for this long after the last one came or was answered. */
const SMALL_MS = 50;
/** The maximum number of writes retried at once. The number halves if any was turned back, and doubles otherwise. */
const RETRIES_MAX = 256;

export interface PendingWrite {
  readonly call: ServerCall;
  readonly bytes: number;
  /** The write's position and deadline in the queue, once it has been queued. */
  position: QueuePosition | null;
  /** Proposes the write. Must be followed by done(), or by requeue() if the driver was overloaded. */
  propose(): void;
  refuse(): void;
}

interface QueuePosition {
  readonly number: number;
  readonly until: number;
}

interface Clock {
  now(): number;
  later(run: () => void, ms: number): void;
}

export class WriteAdmission {
  readonly #work: RequestScheduler;
  readonly #hasRoom: () => boolean;
  readonly #clock: Clock;
  readonly #queueBytesMax: number;
  readonly #queue: PendingWrite[] = [];
  #bytes = 0;
  #inFlightBytes = 0;
  #largeBytes = 0;
  #smallWaiting = 0;
  #smallUntil = 0;
  #nextNumber = 0;
  #tries = 1;
  /** The number of writes requeued since the last retry round. */
  #requeued = 0;
  #isRetryScheduled = false;

  /** `hasRoom` returns false while the store is too far behind to accept writes. */
  constructor(work: RequestScheduler, hasRoom: () => boolean, clock: Clock, queueBytesMax: number) {
    this.#queueBytesMax = queueBytesMax;
    this.#work = work;
    this.#hasRoom = hasRoom;
    this.#clock = clock;
    work.isWriting = () => this.#expectsSmall;
  }

  get waiting(): number {
    return this.#queue.length;
  }

  /** Proposes a write, unless it has to wait. */
  submit(write: PendingWrite): void {
    if (isSmall(write)) this.#smallUntil = this.#clock.now() + SMALL_MS;
    if (!this.#isNext(write) || !this.#isOpenFor(write)) return this.#enqueue(write);
    this.#count(write, 1);
    write.propose();
  }

  done(write: PendingWrite): void {
    this.#count(write, -1);
    if (isSmall(write)) this.#smallUntil = this.#clock.now() + SMALL_MS;
    else this.#tryNext(1);
  }

  requeue(write: PendingWrite): void {
    this.#count(write, -1);
    this.#requeued += 1;
    this.#enqueue(write);
  }

  get #expectsSmall(): boolean {
    return this.#inFlightBytes > this.#largeBytes || this.#clock.now() < this.#smallUntil;
  }

  /** Small writes overtake only while a large one is in flight, so that they can't starve large ones. */
  #isNext(write: PendingWrite): boolean {
    return (
      this.#queue.length === 0 ||
      (isSmall(write) && this.#smallWaiting === 0 && this.#largeBytes > 0)
    );
  }

  #isOpenFor(write: PendingWrite): boolean {
    const ahead = this.#inFlightBytes - (isSmall(write) ? this.#largeBytes : 0);
    if (ahead >= IN_FLIGHT_BYTES_MAX || !this.#hasRoom()) return false;
    return isSmall(write) || this.#largeBytes < CONTENDED_LARGE_BYTES_MAX || !this.#expectsSmall;
  }

  #count(write: PendingWrite, sign: 1 | -1): void {
    this.#inFlightBytes += sign * write.bytes;
    if (!isSmall(write)) this.#largeBytes += sign * write.bytes;
  }

  #enqueue(write: PendingWrite): void {
    const isNew = write.position === null;
    if (isNew && this.#bytes + write.bytes > this.#queueBytesMax) return write.refuse();
    write.position ??= { number: this.#nextNumber++, until: this.#clock.now() + WAIT_MS_MAX };
    const { number } = write.position;
    const at = isNew ? -1 : this.#queue.findIndex(({ position }) => position!.number > number);
    this.#queue.splice(at < 0 ? this.#queue.length : at, 0, write);
    this.#hold(write, 1);
    this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#clock.later(() => {
      this.#isRetryScheduled = false;
      this.#retryQueued();
      if (this.#queue.length > 0) this.#scheduleRetry();
    }, RETRY_MS);
  }

  #retryQueued(): void {
    const now = this.#clock.now();
    const over = this.#queue.findIndex(({ position }) => position!.until > now);
    for (const write of this.#take(over < 0 ? this.#queue.length : over)) write.refuse();
    this.#tries = this.#requeued === 0 ? 2 * this.#tries : Math.max(1, this.#tries >> 1);
    this.#tries = Math.min(this.#tries, RETRIES_MAX);
    this.#requeued = 0;
    this.#tryNext(this.#tries);
  }

  #tryNext(count: number): void {
    for (let i = 0; i < count && this.#queue.length > 0 && this.#isOpenFor(this.#queue[0]!); i++) {
      this.#take(1).forEach(this.#tryAgain);
    }
  }

  readonly #tryAgain = (write: PendingWrite): void => {
    if (write.call.ended) return;
    this.#count(write, 1);
    this.#work.enqueue(write.call.connection, () => write.propose());
  };

  #take(count: number): PendingWrite[] {
    const taken = this.#queue.splice(0, count);
    for (const write of taken) this.#hold(write, -1);
    return taken;
  }

  #hold({ call, bytes }: PendingWrite, sign: 1 | -1): void {
    if (isSmall({ bytes })) this.#smallWaiting += sign;
    this.#bytes += sign * bytes;
    call.connection.holdWaiting(sign * bytes);
  }
}

function isSmall({ bytes }: Pick<PendingWrite, 'bytes'>): boolean {
  return bytes <= SMALL_BYTES_MAX;
}
