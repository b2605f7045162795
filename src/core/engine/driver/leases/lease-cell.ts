// A node's read lease, in memory that the service's thread can read without a message (read-leases.ts).

import type { LogIndex } from '../../raft/types.ts';

/** The time for which a leader respects a lease. It is part of cluster format 14, because each new leader waits this long. */
export const LEASE_MS = 40;
/** The holder's share of a lease. The rest covers clocks of different speeds. */
const USABLE_MS = 0.9 * LEASE_MS;

const UNTIL = 0;
const UNTIL_WALL = 1;
const INDEX = 2;
const COVERS_FIRST_READS = 3;
const HAS_SERVED = 4;
const HAS_MISSED = 5;
const FIELDS = 6;
export const LEASE_CELL_BYTES: number = FIELDS * BigInt64Array.BYTES_PER_ELEMENT;

/** Clocks that all users of a cell read alike. */
export interface LeaseClocks {
  /** Monotonic milliseconds. */
  now(): number;
  /** Milliseconds of a clock that keeps running while the machine is suspended. */
  wall(): number;
}

export interface LeaseEnd {
  readonly until: number;
  readonly untilWall: number;
}

export const NO_LEASE: LeaseEnd = { until: 0, untilWall: 0 };

/**
 * The use that reads have made of a lease. `served`: a read has used the lease. `missed`: reads would have used one, but
 * none could.
 */
export type LeaseUse = 'served' | 'missed' | 'none';

/** Holds a node's read lease in memory that another thread can read without a message. */
export class LeaseCell {
  readonly #fields: BigInt64Array;
  readonly #clocks: LeaseClocks;

  constructor(
    clocks: LeaseClocks,
    memory: ArrayBufferLike = new ArrayBuffer(LEASE_CELL_BYTES),
    offset = 0,
  ) {
    this.#fields = new BigInt64Array(memory, offset, FIELDS);
    this.#clocks = clocks;
  }

  // -------------------------------------------------------------------------- the reader

  /** True for the full form, in which a request's first read uses the lease too. */
  get coversFirstReads(): boolean {
    return this.#get(COVERS_FIRST_READS) === 1;
  }

  /**
   * The index that a read which begins now must see; Infinity without a lease. The end is loaded first, so the index is at
   * least as new as that lease. The clocks are read last, so the lease was valid when the index was loaded.
   */
  get readIndex(): LogIndex {
    const until = this.#get(UNTIL);
    const untilWall = this.#get(UNTIL_WALL);
    const index = this.#get(INDEX);
    const isValid = this.#clocks.now() < until && this.#clocks.wall() < untilWall;
    return isValid ? index : Number.POSITIVE_INFINITY;
  }

  /** Whether a read may begin now on a state with this index. The replica learns of the attempt. */
  admitsRead(appliedIndex: LogIndex): boolean {
    const isCurrent = appliedIndex >= this.readIndex;
    Atomics.store(this.#fields, isCurrent ? HAS_SERVED : HAS_MISSED, 1n);
    return isCurrent;
  }

  // -------------------------------------------------------------------------- the replica

  coverFirstReads(): void {
    this.#set(COVERS_FIRST_READS, 1);
  }

  /** The end of a lease that begins now. */
  endFromNow(): LeaseEnd {
    return { until: this.#clocks.now() + USABLE_MS, untilWall: this.#clocks.wall() + USABLE_MS };
  }

  publishIndex(index: LogIndex): void {
    this.#set(INDEX, index);
  }

  /** Call publishIndex() first. */
  publishEnd({ until, untilWall }: LeaseEnd): void {
    this.#set(UNTIL_WALL, untilWall);
    this.#set(UNTIL, until);
  }

  /** The use since the last call. */
  takeUse(): LeaseUse {
    const hasServed = Atomics.exchange(this.#fields, HAS_SERVED, 0n) === 1n;
    const hasMissed = Atomics.exchange(this.#fields, HAS_MISSED, 0n) === 1n;
    if (hasServed) return 'served';
    return hasMissed ? 'missed' : 'none';
  }

  #get(field: number): number {
    return Number(Atomics.load(this.#fields, field));
  }

  #set(field: number, value: number): void {
    Atomics.store(this.#fields, field, BigInt(Math.floor(value)));
  }
}
