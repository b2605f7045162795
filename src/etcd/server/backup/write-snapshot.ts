// Writes a point-in-time view of the store in etcd's snapshot format. Members, alarms and the storage version are
// omitted, so that every etcd release from 3.4 on accepts the file.

import { createHash } from '../../../core/base/hashes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import { Table, type View } from '../../kv/backend/backend.ts';
import { compareBytes, copyOf, EMPTY, successor } from '../../kv/bytes.ts';
import { leaseFrom } from '../../kv/mvcc/lease-table.ts';
import { decodeRecord, readLeaseKey, readRevisionKey, revisionKey } from '../../kv/mvcc/record.ts';
import type { StoreReads } from '../../kv/mvcc/store-reads.ts';
import { type BoltEntry, CHECKSUM_BYTES } from './bolt-format.ts';
import { type Part, writeBolt } from './bolt-writer.ts';
import { accountBuckets } from './etcd-accounts.ts';
import {
  COMPACTION_BEGUN,
  COMPACTION_DONE,
  encodeChange,
  encodeLease,
  encodeRevision,
  LINEAGE,
} from './etcd-records.ts';

/** A batch is about half a millisecond of work. */
const BATCH_ENTRIES_MAX = 200;
const BATCH_BYTES = 128 * 1024;
/** Far below the 4 MiB that gRPC clients take by default, however long a value is. */
const PART_BYTES_MAX = 256 * 1024;

/** Yields the file in parts, or null for a step that produced no output. `isSwept` must describe the same view. */
export function* writeSnapshot(
  store: StoreReads,
  isSwept: boolean,
  lineage?: Lineage,
): Generator<Part | null, void> {
  const hash = createHash('sha256');
  const ofLineage = lineage
    ? [{ key: utf8Of(LINEAGE), value: utf8Of(JSON.stringify(lineage)) }]
    : [];
  const database = writeBolt({
    ...accountBuckets(store.view),
    key: () => changesOf(store),
    lease: () => batchesOf(store.view, Table.LEASE, leaseEntry),
    meta: () => [
      [...compactionOf(store, isSwept), ...ofLineage].sort((a, b) => compareBytes(a.key, b.key)),
    ],
  });
  for (const part of database) {
    if (part !== null) hash.update(part.bytes);
    yield* part === null ? [null] : piecesOf(part);
  }
  yield { bytes: hash.digest(), remainingBytes: 0 };
}

function* piecesOf({ bytes, remainingBytes }: Part): Generator<Part> {
  for (let at = 0; at < bytes.length; at += PART_BYTES_MAX) {
    const end = Math.min(bytes.length, at + PART_BYTES_MAX);
    const after = bytes.length - end + CHECKSUM_BYTES;
    yield { bytes: bytes.subarray(at, end), remainingBytes: remainingBytes + after };
  }
}

function* changesOf({ view, readRevision }: StoreReads): Generator<BoltEntry[]> {
  yield* batchesOf(view, Table.LOG, ({ key, value }) =>
    encodeChange(readRevisionKey(key), decodeRecord(value)),
  );
  const cursor = view.scan(Table.LOG, revisionKey(readRevision, 0), null);
  const hasRecord = cursor.next();
  cursor.close();
  // etcd's tools take the revision from the last record. After a restore the revision may be ahead of it.
  if (!hasRecord && readRevision > 1)
    yield [{ key: encodeRevision({ main: readRevision, sub: 0 }), value: EMPTY }];
}

function leaseEntry({ key, value }: BoltEntry): BoltEntry {
  return { key: copyOf(key), value: encodeLease(leaseFrom(readLeaseKey(key).lease, value)) };
}

/**
 * Records the compaction. etcd resumes one that is scheduled but not finished, so compacted versions may stay in the
 * file.
 */
function compactionOf({ compactRevision }: StoreReads, isSwept: boolean): BoltEntry[] {
  if (compactRevision < 0) return [];
  const value = encodeRevision({ main: compactRevision, sub: 0 });
  const names = isSwept ? [COMPACTION_DONE, COMPACTION_BEGUN] : [COMPACTION_BEGUN];
  return names.map(name => ({ key: utf8Of(name), value }));
}

/** Scans a table in batches. No cursor stays open between batches, because the view may be released then. */
function* batchesOf(
  view: View,
  table: Table,
  convert: (entry: BoltEntry) => BoltEntry,
): Generator<BoltEntry[]> {
  for (let from: Uint8Array | null = EMPTY; from !== null;) {
    const batch: BoltEntry[] = [];
    const cursor = view.scan(table, from, null);
    from = null;
    try {
      for (let bytes = 0; from === null && cursor.next();) {
        batch.push(convert(cursor));
        bytes += batch.at(-1)!.value.length;
        if (bytes >= BATCH_BYTES || batch.length === BATCH_ENTRIES_MAX)
          from = successor(cursor.key);
      }
    } finally {
      cursor.close();
    }
    yield batch;
  }
}
