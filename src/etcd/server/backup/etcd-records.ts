// The record formats in the buckets of etcd's database. Numbers in keys are big-endian.
//
//     key     main(8) "_" sub(8), and "t" for a deletion  ->  KeyValue; of a deletion the key only
//     lease   id(8)                                       ->  protobuf: 1 id, 2 granted seconds
//     meta    the two names below                         ->  a revision, written as in `key`

import { concatBytes, viewOf } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { decodeKeyValue } from '../../api/common-codec.ts';
import { readerOf } from '../../api/proto-reader.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { readKey } from '../../api/stored-key-value.ts';
import { copyOf } from '../../kv/bytes.ts';
import { type Lease, TTL_MAX } from '../../kv/mvcc/lease-table.ts';
import { type LogRecord, REVISION_MAX, type Revision } from '../../kv/mvcc/record.ts';
import type { ImportedChange } from '../../kv/mvcc/store-import.ts';
import { type BoltEntry, damaged } from './bolt-format.ts';

export const COMPACTION_BEGUN = 'scheduledCompactRev';
export const COMPACTION_DONE = 'finishedCompactRev';

const REVISION_BYTES = 17;
const SEPARATOR = 0x5f;
const DELETION = utf8Of('t');
const REVISION = new Uint8Array(REVISION_BYTES).fill(SEPARATOR);
const REVISION_VIEW = viewOf(REVISION);

export type GrantedLease = Pick<Lease, 'id' | 'ttl'>;

export function encodeRevision({ main, sub }: Revision): Uint8Array {
  // A DataView would move each of these small arrays off V8's heap.
  REVISION_VIEW.setBigUint64(0, BigInt(main));
  REVISION_VIEW.setBigUint64(9, BigInt(sub));
  return REVISION.slice();
}

export function decodeRevision(bytes: Uint8Array): Revision {
  if (bytes.length < REVISION_BYTES || bytes[8] !== SEPARATOR)
    throw damaged('a revision is malformed');
  const view = viewOf(bytes);
  const main = Number(view.getBigUint64(0));
  const sub = Number(view.getBigUint64(9));
  if (main > REVISION_MAX || sub >= 2 ** 32) throw damaged(`revision ${main}.${sub} is too high`);
  return { main, sub };
}

export function encodeChange(revision: Revision, { isTombstone, encodedKv }: LogRecord): BoltEntry {
  const key = encodeRevision(revision);
  if (!isTombstone) return { key, value: copyOf(encodedKv) };
  const value = toBytes((deleted: Uint8Array, w) => w.bytes(1, deleted), readKey(encodedKv));
  return { key: concatBytes([key, DELETION]), value };
}

/** Decodes a record of the `key` bucket. A change with an empty key only advances the revision. */
export function decodeChange(key: Uint8Array, value: Uint8Array): ImportedChange {
  const revision = decodeRevision(key);
  const kv = decodeKeyValue(value);
  const isDeletion = key.length > REVISION_BYTES;
  const isVersion = kv.version > 0 && kv.createRevision > 0 && kv.modRevision === revision.main;
  const isSound = revision.main > 0 && (isDeletion ? kv.version === 0 : isVersion);
  if (isSound || value.length === 0) return { revision, kv };
  throw damaged(`the change at revision ${revision.main} contradicts itself`);
}

export function encodeLease(lease: GrantedLease): Uint8Array {
  return toBytes(({ id, ttl }: GrantedLease, w) => {
    w.int(2, ttl);
    w.id(1, id);
  }, lease);
}

export function decodeLease(value: Uint8Array): GrantedLease {
  const reader = readerOf(value);
  const lease = { id: 0n, ttl: 0 };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) lease.id = reader.int64();
    else if (field === 2) lease.ttl = reader.int();
    else reader.skip();
  }
  if (lease.id === 0n || lease.ttl > TTL_MAX) throw damaged('a lease is malformed');
  return lease;
}

/** The key of the cluster's lineage in the bucket `meta`. etcd and 0.4 ignore it. */
export const LINEAGE = 'kontikiLineage';
