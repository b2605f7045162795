// The console's lists of leases, and of the locks and elections that are built on them.

import type { LeaseRow, LockRequestRow, LockRow } from '../../../shared/console/api.ts';
import { readValue } from '../../api/stored-key-value.ts';
import { Table } from '../../kv/backend/backend.ts';
import { compareBytes, copyOf, EMPTY, prefixEnd, successor } from '../../kv/bytes.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';
import { clockOf, leaseOf, remainingMs } from '../../kv/mvcc/lease-table.ts';
import { decodeEntry, IndexEntry, leaseKey, readLeaseKey } from '../../kv/mvcc/record.ts';
import { currentKv } from '../../kv/mvcc/version-reader.ts';
import { type ReadScope, ROWS_MAX, SLASH, shownKey } from './key-reads.ts';
import type { Scan } from './store-reader.ts';

/** The limits of one scan. Counts stop there, and locks beyond them are not found. */
const LEASES_MAX = 100_000;
const ATTACHED_KEYS_MAX = 200_000;
const KEYS_PER_LEASE_MAX = 10_000;
const QUEUE_KEYS_MAX = 10_000;
const NAME_BYTES_MAX = 1024;
const ENTRIES_PER_CURSOR = 128;
/** Reading this many entries with an open cursor costs as much as a seek. */
const ENTRIES_PER_SEEK = 4;

const KEYS_SHOWN = 5;
const WAITERS_SHOWN = 20;

export interface Rows<Row> {
  readonly rows: readonly Row[];
  readonly total: number;
}

interface Span {
  readonly table: Table;
  readonly from: Uint8Array;
  readonly to: Uint8Array | null;
  readonly max: number;
}

/** Visits up to `max` entries. The bytes are valid only during the visit. */
function* visit(
  kv: KvMachine,
  { table, from, to, max }: Span,
  each: (key: Uint8Array, value: Uint8Array) => void,
): Scan<void> {
  let left = max;
  for (let next: Uint8Array | null = from; next !== null && left > 0;) {
    const cursor = kv.view.scan(table, next, to);
    next = null;
    let seen = 0;
    for (; seen < Math.min(left, ENTRIES_PER_CURSOR) && cursor.next(); seen++) {
      each(cursor.key, cursor.value);
      if (seen + 1 === ENTRIES_PER_CURSOR) next = successor(cursor.key);
    }
    cursor.close();
    left -= seen;
    for (let cost = 0; cost <= seen; cost += ENTRIES_PER_SEEK) yield;
  }
}

/** Lists the leases. As in etcd, a user sees a lease only if the user may read all of its keys. */
export function* listLeases({ kv, rights }: ReadScope): Scan<Rows<LeaseRow>> {
  const ids: bigint[] = [];
  const all = { table: Table.LEASE, from: EMPTY, to: null, max: LEASES_MAX };
  yield* visit(kv, all, key => ids.push(readLeaseKey(key).lease));
  const rows: LeaseRow[] = [];
  const readsAll = rights.read.has(EMPTY, Uint8Array.of(0));
  let total = 0;
  for (const id of ids) {
    if (readsAll && rows.length === ROWS_MAX) return { rows, total: ids.length };
    yield;
    if (!rights.read.hasKeysOf(id, kv.view)) continue;
    const row = yield* leaseRow({ kv, rights }, id);
    // A lease without keys may be anybody's, and its id is enough to revoke it.
    if (row === null || (row.keyCount === 0 && !readsAll)) continue;
    total += 1;
    if (rows.length < ROWS_MAX) rows.push(row);
    else break;
  }
  return { rows, total };
}

function* leaseRow({ kv, rights }: ReadScope, id: bigint): Scan<LeaseRow | null> {
  const keys: string[] = [];
  let keyCount = 0;
  const from = leaseKey(id);
  const attached = { table: Table.ATTACHED, from, to: prefixEnd(from), max: KEYS_PER_LEASE_MAX };
  yield* visit(kv, attached, bytes => {
    const key = bytes.subarray(from.length);
    // A key may have been attached since the lease was checked.
    if (rights.read.has(key) && keyCount++ < KEYS_SHOWN) keys.push(shownKey(key));
  });
  const lease = leaseOf(kv.view, id);
  if (lease === undefined) return null;
  const remainingSeconds = Math.floor(remainingMs(lease, clockOf(kv.view)) / 1000);
  return { id: id.toString(16), grantedSeconds: lease.ttl, remainingSeconds, keys, keyCount };
}

/** Returns `name/` for a key of the form `name/<its own lease in hexadecimal>`, which is how etcd's clients queue. */
function queuePrefixOf(key: Uint8Array, lease: bigint): Uint8Array | null {
  const end = key.lastIndexOf(SLASH) + 1;
  if (end === 0 || lease === 0n) return null;
  const isEntry = compareBytes(key.subarray(end), Buffer.from(lease.toString(16))) === 0;
  return isEntry ? key.subarray(0, end) : null;
}

/** Finds the queues among the keys that have a lease, so keys without one cost nothing. */
export function* listLocks({ kv, rights }: ReadScope): Scan<Rows<LockRow>> {
  const found = new Map<string, Uint8Array>();
  const attached = { table: Table.ATTACHED, from: EMPTY, to: null, max: ATTACHED_KEYS_MAX };
  yield* visit(kv, attached, bytes => {
    const { lease, key } = readLeaseKey(bytes);
    const prefix = queuePrefixOf(key, lease);
    if (
      prefix !== null &&
      prefix.length <= NAME_BYTES_MAX &&
      rights.read.has(prefix, prefixEnd(prefix)!)
    )
      found.set(shownKey(prefix), copyOf(prefix));
  });
  const rows: LockRow[] = [];
  for (const prefix of yield* lowest([...found.values()])) {
    const row = yield* lockRow(kv, prefix);
    if (row !== null) rows.push(row);
  }
  return { rows, total: found.size > ROWS_MAX ? found.size : rows.length };
}

/** The first ROWS_MAX keys in order. Sorts in slices, because there may be very many. */
function* lowest(keys: readonly Uint8Array[]): Scan<Uint8Array[]> {
  let kept: Uint8Array[] = [];
  for (let at = 0; at < keys.length; at += ROWS_MAX) {
    kept = [...kept, ...keys.slice(at, at + ROWS_MAX)].sort(compareBytes).slice(0, ROWS_MAX);
    yield;
  }
  return kept;
}

function* lockRow(kv: KvMachine, prefix: Uint8Array): Scan<LockRow | null> {
  const queue: LockRequestRow[] = [];
  const entry = new IndexEntry();
  const keys = { table: Table.LIVE, from: prefix, to: prefixEnd(prefix), max: QUEUE_KEYS_MAX };
  yield* visit(kv, keys, (key, value) => {
    decodeEntry(value, entry);
    if (queuePrefixOf(key, entry.lease)?.length === prefix.length)
      queue.push({ owner: entry.lease.toString(16), token: entry.createRevision, ageMs: null });
  });
  const [holder, ...waiters] = queue.sort((a, b) => a.token - b.token);
  const held = holder && currentKv(kv.view, Buffer.concat([prefix, Buffer.from(holder.owner)]));
  if (holder === undefined || held === undefined) return null;
  return {
    name: Buffer.from(prefix.subarray(0, -1)).toString(),
    // Only a candidate's key has a value.
    kind: readValue(held).length > 0 ? 'election' : 'lock',
    holder,
    waiters: waiters.slice(0, WAITERS_SHOWN),
    waiting: waiters.length,
  };
}
