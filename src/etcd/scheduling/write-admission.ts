// Admission control for writes. When the disk or the state machine is behind, writes wait here in arrival order and
// apply backpressure to their connections, so a fast client is slowed down instead of rejected. A write is rejected
// only if it waits too long or the queue is full.
//
// The bytes in flight are limited, because hundreds of large writes at once would form a single log write that outlasts
// client and peer timeouts. While there are small writes, the limit for large ones is lower, and small writes overtake
// large ones that wait only for that limit.

import { getHeapStatistics } from 'node:v8';
import type { ServerCall } from '../../grpc/calls.ts';
import type { RequestScheduler } from './request-scheduler.ts';

const LOOK_MS = 10;
const WAIT_MS_MAX = 30_000;
const UNDER_WAY_BYTES_MAX = 8 * 1024 * 1024;
const BESIDE_SMALL_BYTES_MAX = 512 * 1024;
const SMALL_BYTES_MAX = 16 * 1024;
/** The next small write is expected for this long after the last one came or was answered. */
const SMALL_MS = 50;
const LINE_BYTES_MAX = Math.min(512 * 1024 * 1024, getHeapStatistics().heap_size_limit / 4);
/** The maximum number of writes retried at once. The number halves if any was turned back, and doubles otherwise. */
const TRIED_MAX = 256;

export interface PendingWrite {
  readonly call: ServerCall;
  readonly bytes: number;
  /** The write's position and deadline in the queue, once it has been queued. */
  place: Place | null;
  /** Proposes the write. Must be followed by done(), or by requeue() if the driver was overloaded. */
  propose(): void;
  refuse(): void;
}

interface Place {
  readonly number: number;
  readonly until: number;
}

interface Clock {
  now(): number;
  later(run: () => void, ms: number): void;
}

const SYSTEM: Clock = {
  now: () => performance.now(),
  later: (run, ms) => void setTimeout(run, ms).unref(),
};

export class WriteAdmission {
  readonly #work: RequestScheduler;
  readonly #hasRoom: () => boolean;
  readonly #clock: Clock;
  readonly #line: PendingWrite[] = [];
  #bytes = 0;
  #underWayBytes = 0;
  #largeBytes = 0;
  #smallWaiting = 0;
  #smallUntil = 0;
  #nextNumber = 0;
  #tries = 1;
  /** The number of writes requeued since the last retry round. */
  #cameBack = 0;
  #isLooking = false;

  /** `hasRoom` returns false while the store is too far behind to accept writes. */
  constructor(work: RequestScheduler, hasRoom: () => boolean, clock = SYSTEM) {
    this.#work = work;
    this.#hasRoom = hasRoom;
    this.#clock = clock;
    work.isWriting = () => this.#expectsSmall;
  }

  get waiting(): number {
    return this.#line.length;
  }

  /** Proposes a write, unless it has to wait. */
  begin(write: PendingWrite): void {
    if (isSmall(write)) this.#smallUntil = this.#clock.now() + SMALL_MS;
    if (!this.#isNext(write) || !this.#isOpenFor(write)) return this.#wait(write);
    this.#count(write, 1);
    write.propose();
  }

  done(write: PendingWrite): void {
    this.#count(write, -1);
    if (isSmall(write)) this.#smallUntil = this.#clock.now() + SMALL_MS;
    else this.#tryNext(1);
  }

  cameBack(write: PendingWrite): void {
    this.#count(write, -1);
    this.#cameBack += 1;
    this.#wait(write);
  }

  get #expectsSmall(): boolean {
    return this.#underWayBytes > this.#largeBytes || this.#clock.now() < this.#smallUntil;
  }

  /** Small writes overtake only while a large one is in flight, so that they can't starve large ones. */
  #isNext(write: PendingWrite): boolean {
    return (
      this.#line.length === 0 ||
      (isSmall(write) && this.#smallWaiting === 0 && this.#largeBytes > 0)
    );
  }

  #isOpenFor(write: PendingWrite): boolean {
    const ahead = this.#underWayBytes - (isSmall(write) ? this.#largeBytes : 0);
    if (ahead >= UNDER_WAY_BYTES_MAX || !this.#hasRoom()) return false;
    return isSmall(write) || this.#largeBytes < BESIDE_SMALL_BYTES_MAX || !this.#expectsSmall;
  }

  #count(write: PendingWrite, sign: 1 | -1): void {
    this.#underWayBytes += sign * write.bytes;
    if (!isSmall(write)) this.#largeBytes += sign * write.bytes;
  }

  #wait(write: PendingWrite): void {
    const isNew = write.place === null;
    if (isNew && this.#bytes + write.bytes > LINE_BYTES_MAX) return write.refuse();
    write.place ??= { number: this.#nextNumber++, until: this.#clock.now() + WAIT_MS_MAX };
    const { number } = write.place;
    const at = isNew ? -1 : this.#line.findIndex(({ place }) => place!.number > number);
    this.#line.splice(at < 0 ? this.#line.length : at, 0, write);
    this.#hold(write, 1);
    this.#lookLater();
  }

  #lookLater(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.#clock.later(() => {
      this.#isLooking = false;
      this.#look();
      if (this.#line.length > 0) this.#lookLater();
    }, LOOK_MS);
  }

  #look(): void {
    const now = this.#clock.now();
    const over = this.#line.findIndex(({ place }) => place!.until > now);
    for (const write of this.#take(over < 0 ? this.#line.length : over)) write.refuse();
    this.#tries = this.#cameBack === 0 ? 2 * this.#tries : Math.max(1, this.#tries >> 1);
    this.#tries = Math.min(this.#tries, TRIED_MAX);
    this.#cameBack = 0;
    this.#tryNext(this.#tries);
  }

  #tryNext(count: number): void {
    for (let i = 0; i < count && this.#line.length > 0 && this.#isOpenFor(this.#line[0]!); i++) {
      this.#take(1).forEach(this.#tryAgain);
    }
  }

  readonly #tryAgain = (write: PendingWrite): void => {
    if (write.call.ended) return;
    this.#count(write, 1);
    this.#work.begin(write.call.connection, () => write.propose());
  };

  #take(count: number): PendingWrite[] {
    const taken = this.#line.splice(0, count);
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
