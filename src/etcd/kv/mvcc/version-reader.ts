// Finds versions: of one key or of a range, as they were at a revision.

import { BackendError, Table, type View } from '../backend/backend.ts';
import { successor } from '../bytes.ts';
import {
  decodeEntry,
  decodeRecord,
  IndexEntry,
  kvOfRecord,
  type Revision,
  revisionLookup,
  stepBack,
} from './record.ts';

// A shared scratch entry. It is never held across a call.
const entry = new IndexEntry();

/**
 * The end of a range as the tables know it: exclusive, null for none. An empty `rangeEnd` means the
 * one key.
 */
export function rangeBound(key: Uint8Array, rangeEnd: Uint8Array): Uint8Array | null {
  if (rangeEnd.length === 0) return successor(key);
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return null;
  return rangeEnd;
}

/** The newest version of a key that exists now. */
export function currentKv(view: View, key: Uint8Array): Uint8Array | undefined {
  const found = view.peek(Table.LIVE, key);
  return found === undefined ? undefined : newestKv(view, found);
}

/** The version of a key that was in force at `revision`, as an encoded KeyValue. */
export function kvAt(view: View, key: Uint8Array, revision: number): Uint8Array | undefined {
  const found = view.peek(Table.LIVE, key) ?? view.peek(Table.DEAD, key);
  return found === undefined ? undefined : kvOfEntryAt(view, found, revision);
}

/** The version that an index entry names. */
export function newestKv(view: View, entryBytes: Uint8Array): Uint8Array {
  decodeEntry(entryBytes, entry);
  return kvOfHead(view, view.get(Table.LOG, revisionLookup(entry.main, entry.sub)));
}

/** The version in the record that `entry` names, which must exist. */
function kvOfHead(view: View, record: Uint8Array | undefined): Uint8Array {
  if (record !== undefined) return kvOfRecord(record);
  const text = `the database is damaged: change ${entry.main}.${entry.sub} is missing`;
  const error = new BackendError(text, { diskProblem: 'damaged' });
  view.reportDamage?.(error);
  throw error;
}

/** Like kvOfEntryAt(), but the bytes are valid only until the next call on the view. */
export function peekKvAt(
  view: View,
  entryBytes: Uint8Array,
  revision: number,
): Uint8Array | undefined {
  decodeEntry(entryBytes, entry);
  const { main, sub } = entry;
  if (main > revision) return kvOfEntryAt(view, entryBytes, revision);
  if (entry.version === 0) return undefined;
  return kvOfHead(view, view.peek(Table.LOG, revisionLookup(main, sub)));
}

/** Whether the key of an index entry existed at `revision`. Reads records only if it was deleted or created since. */
export function existedAt(view: View, entryBytes: Uint8Array, revision: number): boolean {
  decodeEntry(entryBytes, entry);
  if (entry.main <= revision) return entry.version !== 0;
  if (entry.version !== 0 && entry.createRevision <= revision) return true;
  return kvOfEntryAt(view, entryBytes, revision) !== undefined;
}

/** Walks the chain of an index entry back to what was in force at `revision`. */
export function kvOfEntryAt(
  view: View,
  entryBytes: Uint8Array,
  revision: number,
): Uint8Array | undefined {
  decodeEntry(entryBytes, entry);
  const head = { main: entry.main, sub: entry.sub };
  return walk(
    view,
    entry.main > revision ? stepBack(head, entry.anchors, revision) : head,
    revision,
  );
}

/** Returns the version stored at `place`, unless it is a deletion or was compacted. */
export function kvAtRevision(view: View, place: Revision): Uint8Array | undefined {
  return walk(view, place, place.main);
}

/**
 * Only records above `revision` are walked over, and those are all there. The one at or below it
 * may be gone, when it was a tombstone that compaction has removed.
 */
function walk(view: View, start: Revision, revision: number): Uint8Array | undefined {
  let place = start;
  while (place.main !== 0) {
    const bytes = view.get(Table.LOG, revisionLookup(place.main, place.sub));
    if (bytes === undefined) return undefined;
    const record = decodeRecord(bytes);
    if (place.main <= revision) return record.isTombstone ? undefined : record.encodedKv;
    place = stepBack(record.previous, record.anchors, revision);
  }
  return undefined;
}
