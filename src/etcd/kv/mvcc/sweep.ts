// Removes what compaction has hidden, a few records at a time, in the order of the log. Nothing that
// can be seen depends on how far it has come.
//
// A record at or below the compacted revision C proves that the record before it in its key's chain
// is superseded. A tombstone below C is itself not needed. The tombstone of revision C stays until
// the next compaction, because C can still be watched from; so the next sweep begins at C again.

import { assert } from '../../../core/engine/raft/assert.ts';
import { readKey } from '../../api/stored-key-value.ts';
import { Table } from '../backend/backend.ts';
import { copyOf } from '../bytes.ts';
import type { Job } from '../job.ts';
import {
  decodeEntry,
  decodeRecord,
  IndexEntry,
  type Revision,
  readRevisionKey,
  revisionKey,
  revisionLookup,
} from './record.ts';
import type { Store } from './store.ts';

const entry = new IndexEntry();

/** Whether all compacted versions have been removed. */
export function isSwept(store: Store): boolean {
  return store.state.sweptRevision === store.state.compactRevision;
}

/**
 * Looks at up to `budget` records of the log; returns whether that was the last of them. The caller
 * ends the batch and commits.
 */
export function sweep(store: Store, budget: number): boolean {
  if (isSwept(store)) return true;
  const { compactRevision, sweptTo } = store.state;
  const { records, isLast } = readRecords(store, sweptTo, compactRevision, budget);
  let { deadCount } = store.state;
  for (const { revision, previous, deletedKey } of records) {
    removeRecord(store, previous);
    if (deletedKey === null || revision.main >= compactRevision) continue;
    removeRecord(store, revision);
    if (removeDead(store, deletedKey, revision)) deadCount--;
  }
  assert(deadCount >= 0, 'each swept tombstone was counted');
  const last = records.at(-1)?.revision ?? sweptTo;
  store.recordSweep({
    sweptTo: isLast ? { main: compactRevision, sub: 0 } : { main: last.main, sub: last.sub + 1 },
    sweptRevision: isLast ? compactRevision : store.state.sweptRevision,
    deadCount,
  });
  return isLast;
}

/** The sweep as a job. Its position is part of the store's state. */
export function sweepJob(store: Store): Job<true> {
  return {
    get position() {
      return [store.state.sweptTo.main, store.state.sweptTo.sub];
    },
    step: budget => sweep(store, budget) || null,
  };
}

interface Found {
  readonly revision: Revision;
  readonly previous: Revision;
  /** Null unless the record is a tombstone. */
  readonly deletedKey: Uint8Array | null;
}

/** Collects records before any is removed, because a write invalidates the cursor. */
function readRecords(store: Store, from: Revision, compactRevision: number, budget: number) {
  const records: Found[] = [];
  const end = revisionKey(compactRevision + 1, 0);
  const cursor = store.backend.peekScan(Table.LOG, revisionKey(from.main, from.sub), end);
  try {
    while (cursor.next()) {
      if (records.length === budget) return { records, isLast: false };
      const { previous, isTombstone, encodedKv } = decodeRecord(cursor.value);
      const deletedKey = isTombstone ? copyOf(readKey(encodedKv)) : null;
      records.push({ revision: readRevisionKey(cursor.key), previous, deletedKey });
    }
    return { records, isLast: true };
  } finally {
    cursor.close();
  }
}

function removeRecord(store: Store, place: Revision): void {
  if (place.main === 0) return;
  if (store.backend.peek(Table.LOG, revisionLookup(place.main, place.sub)) === undefined) return;
  store.backend.remove(Table.LOG, revisionKey(place.main, place.sub));
}

/**
 * Removes the key's DEAD entry if it still points to this tombstone. The key may have been recreated and deleted since.
 */
function removeDead(store: Store, key: Uint8Array, tombstone: Revision): boolean {
  const found = store.backend.peek(Table.DEAD, key);
  if (found === undefined) return false;
  decodeEntry(found, entry);
  if (entry.main !== tombstone.main || entry.sub !== tombstone.sub) return false;
  store.backend.remove(Table.DEAD, key);
  return true;
}
