// Writes for which there was no room, because the disk or the state machine is behind. They wait here in the
// order in which they came, and their connections with them: a client that writes too fast is slowed
// down, not refused. A write is refused when it has waited too long or the line is too long.
//
// So many bytes as can be written in a moment are in progress at a time: hundreds of large writes at once would be one
// write of the log that takes longer than their callers, or the other members, are ready to wait. While there are
// small writes the bound is lower, and they pass large ones that wait only for it.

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
/** Tried at a time: half as many when some of them come back, else twice as many. */
const TRIED_MAX = 256;

export interface PendingWrite {
  readonly call: ServerCall;
  readonly bytes: number;
  /** Its place in the line, once it has one. */
  place: Place | null;
  /** Ends with done(), or with cameBack() when there was no room after all. */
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
  /** Since the last tries. */
  #cameBack = 0;
  #isLooking = false;

  /** `hasRoom` is false while trying is of no use. */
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

  /** Small writes pass only while a large one is in progress, so that they can't keep large ones out for ever. */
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
