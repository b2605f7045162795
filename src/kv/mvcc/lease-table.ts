// Which leases exist, which keys hang on them, and when they end. Time here is a clock of the log's own:
// it moves by commands alone, which the leader makes of the time that passes while it leads. So every
// replica has the same time at the same index, and a new leader neither renews nor shortens a lease.
//
// A key has its lease in its index entry; ATTACHED is the way back.

import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import { type Backend, Table, type View } from '../backend/backend.ts';
import { EMPTY, prefixEnd, RecordReader, RecordWriter } from '../bytes.ts';
import { leaseKey, readLeaseKey } from './record.ts';

/** etcd's bound, in seconds: about 285 years. */
export const TTL_MAX = 9_000_000_000;
/**
 * The clock moves on by no more at a time. What it is told of has passed before, so a lease that is
 * renewed between two steps would end too early by what the next two count of the time before it.
 */
export const CLOCK_STEP_MS_MAX = 500;
export const GRACE_MS = 2 * CLOCK_STEP_MS_MAX;
const RECORD_BYTES_MAX = 24;
const TIME_BYTES = 8;
/** The key in the table META under which the log's clock stands. */
const CLOCK_KEY = new TextEncoder().encode('lease-clock');

export interface Lease {
  readonly id: bigint;
  /** The time to live as it was granted, in seconds. */
  readonly ttl: number;
  /** By the log's clock, in milliseconds: not before the granted time has passed. */
  readonly expiresAt: number;
}

/** What its owner can count on, in milliseconds. */
export function remainingMs(lease: Lease, clock: number): number {
  return Math.min(Math.max(0, lease.expiresAt - GRACE_MS - clock), lease.ttl * 1000);
}

export class LeaseTable {
  readonly #backend: Backend;
  readonly #writer = new RecordWriter();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Milliseconds for which this cluster has had a leader and leases. */
  get clock(): number {
    return clockOf(this.#backend);
  }

  /** Moves the clock on. Does nothing for a time that has passed: two leaders may both have told it. */
  advance(clock: number): void {
    if (clock <= this.clock || !Number.isSafeInteger(clock)) return;
    const isNew = this.#backend.peek(Table.META, CLOCK_KEY) === undefined;
    this.#backend.put(Table.META, CLOCK_KEY, this.#encode(clock, 0), isNew);
  }

  has(id: bigint): boolean {
    return this.#backend.peek(Table.LEASE, leaseKey(id)) !== undefined;
  }

  get(id: bigint): Lease | undefined {
    return leaseOf(this.#backend, id);
  }

  grant(id: bigint, ttl: number): ErrorStatus | null {
    if (ttl > TTL_MAX) return etcdErrors.leaseTtlTooLarge;
    if (this.has(id)) return etcdErrors.leaseExists;
    this.#write(id, Math.max(0, ttl), true);
    return null;
  }

  /**
   * Gives the lease its whole time again. Returns the granted seconds, or 0 for a lease that does
   * not exist or has ended.
   */
  renew(id: bigint): number {
    const lease = this.get(id);
    if (lease === undefined || lease.expiresAt <= this.clock) return 0;
    this.#backend.remove(Table.EXPIRY, expiryKey(lease.expiresAt, id));
    this.#write(id, lease.ttl, false);
    return lease.ttl;
  }

  /** The lease is there, and no key hangs on it any more. */
  remove(id: bigint): void {
    this.#backend.remove(Table.EXPIRY, expiryKey(this.get(id)!.expiresAt, id));
    this.#backend.remove(Table.LEASE, leaseKey(id));
  }

  /** Whether its time is over: by the clock, or by a leader that has found the time `due` over. */
  isOver(id: bigint, due?: bigint): boolean {
    const lease = this.get(id);
    return (
      lease !== undefined && (lease.expiresAt <= this.clock || BigInt(lease.expiresAt) === due)
    );
  }

  /** A key leaves one lease for another; 0n is none. Both are there. */
  move(key: Uint8Array, from: bigint, to: bigint): void {
    if (from !== 0n) this.#backend.remove(Table.ATTACHED, leaseKey(from, key));
    if (to !== 0n) this.#backend.put(Table.ATTACHED, leaseKey(to, key), EMPTY, true);
  }

  #write(id: bigint, ttl: number, isNew: boolean): void {
    const expiresAt = this.clock + ttl * 1000 + GRACE_MS;
    this.#backend.put(Table.LEASE, leaseKey(id), this.#encode(ttl, expiresAt), isNew);
    this.#backend.put(Table.EXPIRY, expiryKey(expiresAt, id), EMPTY, true);
  }

  #encode(first: number, second: number): Uint8Array {
    this.#writer.begin(RECORD_BYTES_MAX);
    this.#writer.varint(first);
    this.#writer.varint(second);
    return this.#writer.end();
  }
}

export function clockOf(view: View): number {
  const bytes = view.peek(Table.META, CLOCK_KEY);
  return bytes === undefined ? 0 : decode(bytes)[0];
}

export function leaseOf(view: View, id: bigint): Lease | undefined {
  const bytes = view.get(Table.LEASE, leaseKey(id));
  return bytes === undefined ? undefined : leaseFrom(id, bytes);
}

/** `bytes` is a value of the table LEASE. */
export function leaseFrom(id: bigint, bytes: Uint8Array): Lease {
  const [ttl, expiresAt] = decode(bytes);
  return { id, ttl, expiresAt };
}

export interface LeasePage {
  readonly ids: bigint[];
  /** Where to go on; null at the end. */
  readonly next: Uint8Array | null;
}

/** Leases by the time at which they end, up to `until` in milliseconds. */
export function leasesFrom(
  view: View,
  from: Uint8Array,
  max: number,
  until: number = Number.MAX_SAFE_INTEGER,
): LeasePage {
  const ids: bigint[] = [];
  const cursor = view.scan(Table.EXPIRY, from, expiryKey(until + 1, 0n));
  let next: Uint8Array | null = null;
  while (next === null && cursor.next()) {
    if (ids.length < max) ids.push(readLeaseKey(cursor.key.subarray(TIME_BYTES)).lease);
    else next = cursor.key.slice();
  }
  cursor.close();
  return { ids, next };
}

/** Where leases begin that end after this time. */
export function endingAfter(clock: number): Uint8Array {
  return expiryKey(clock + 1, 0n);
}

export interface KeyPage {
  readonly keys: Uint8Array[];
  readonly next: Uint8Array | null;
}

/** The keys of a lease in ascending order, from `from` on: a leaseKey(). */
export function keysOfLease(view: View, id: bigint, from: Uint8Array, max: number): KeyPage {
  const keys: Uint8Array[] = [];
  const cursor = view.scan(Table.ATTACHED, from, prefixEnd(leaseKey(id)));
  let next: Uint8Array | null = null;
  while (next === null && cursor.next()) {
    if (keys.length < max) keys.push(readLeaseKey(cursor.key.slice()).key);
    else next = cursor.key.slice();
  }
  cursor.close();
  return { keys, next };
}

/** Ordered by time. */
function expiryKey(expiresAt: number, id: bigint): Uint8Array {
  const bytes = new Uint8Array(2 * TIME_BYTES);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(expiresAt));
  bytes.set(leaseKey(id), TIME_BYTES);
  return bytes;
}

function decode(bytes: Uint8Array): [number, number] {
  const reader = new RecordReader();
  reader.reset(bytes);
  return [reader.varint(), reader.varint()];
}
