// The leases, their keys and their expiry times. Time is a replicated lease clock that only log commands advance, and
// the leader proposes those as real time passes. Every replica therefore has the same time at the same index, and a new
// leader neither extends nor shortens a lease.
//
// A key's index entry names its lease. The ATTACHED table maps a lease back to its keys.

import { assert } from '../../../core/engine/raft/assert.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import { type Backend, Table, type View } from '../backend/backend.ts';
import { EMPTY, prefixEnd, RecordReader, RecordWriter } from '../bytes.ts';
import { leaseKey, readLeaseKey } from './record.ts';

/** etcd's bound, in seconds: about 285 years. */
export const TTL_MAX = 9_000_000_000;
/**
 * The largest step of the lease clock. A step reports time that has already passed, so the two steps after a renewal
 * may include time from before it. GRACE_MS makes up for that, so a lease never expires early.
 */
export const CLOCK_STEP_MS_MAX = 500;
export const GRACE_MS = 2 * CLOCK_STEP_MS_MAX;
const RECORD_BYTES_MAX = 24;
const TIME_BYTES = 8;
/** The key of the lease clock in the META table. */
const CLOCK_KEY = new TextEncoder().encode('lease-clock');

export interface Lease {
  readonly id: bigint;
  /** The time to live as it was granted, in seconds. */
  readonly ttl: number;
  /** The expiry time on the lease clock, in milliseconds, including the grace period. */
  readonly expiresAt: number;
}

/** The time for which the lease is guaranteed to live, in milliseconds. */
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

  /** Advances the clock. Ignores a time in the past, because two leaders may have proposed the same step. */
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

  /** Removes a lease, which must exist and have no keys left. */
  remove(id: bigint): void {
    const lease = this.get(id);
    assert(lease !== undefined, 'a revoked lease exists');
    this.#backend.remove(Table.EXPIRY, expiryKey(lease.expiresAt, id));
    this.#backend.remove(Table.LEASE, leaseKey(id));
  }

  /** Whether the lease has expired: by the clock, or because the leader declared its expiry time `due`. */
  isOver(id: bigint, due?: bigint): boolean {
    const lease = this.get(id);
    return (
      lease !== undefined && (lease.expiresAt <= this.clock || BigInt(lease.expiresAt) === due)
    );
  }

  /** Moves a key from one lease to another. 0n means no lease; other leases must exist. */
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

/** Decodes a lease from a value of the table LEASE. */
export function leaseFrom(id: bigint, bytes: Uint8Array): Lease {
  const [ttl, expiresAt] = decode(bytes);
  return { id, ttl, expiresAt };
}

export interface LeasePage {
  readonly ids: bigint[];
  /** The key at which to continue, or null at the end. */
  readonly next: Uint8Array | null;
}

/** Lists leases in order of expiry, up to the time `until` in milliseconds. */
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

/** Returns the first EXPIRY key of the leases that expire after this time. */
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

/** Encodes a key of the EXPIRY table, which sorts by time. */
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
