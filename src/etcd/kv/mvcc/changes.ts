// The changes of a batch of commands, for watchers. Lagging watchers read the same changes from the LOG table.

import { EventType } from '../../api/common.ts';
import { encodeEventRecord } from '../../api/results-codec.ts';
import { readKey } from '../../api/stored-key-value.ts';
import { Table, type View } from '../backend/backend.ts';
import { decodeRecord, type Revision, readRevisionKey, revisionKey } from './record.ts';
import { kvAtRevision } from './version-reader.ts';

/** Values may be as long as a request: hundreds of them in one go would hold up heartbeats. */
const HISTORY_BYTES_MAX = 1024 * 1024;

export class Change {
  /** An EventType. */
  readonly type: number;
  readonly revision: Revision;
  readonly key: Uint8Array;
  /** The KeyValue as it is after the change; that of a deletion has key and modRevision only. */
  readonly encodedKv: Uint8Array;
  /** The key's record before this change; main is 0 when there was none. See previousKv(). */
  readonly previous: Revision;
  #record: Uint8Array | null = null;

  /** Decodes the change from its record in the LOG table. */
  constructor(revision: Revision, logValue: Uint8Array) {
    const { isTombstone, encodedKv, previous } = decodeRecord(logValue);
    this.type = isTombstone ? EventType.DELETE : EventType.PUT;
    this.revision = revision;
    this.key = readKey(encodedKv);
    this.encodedKv = encodedKv;
    this.previous = previous;
  }

  /** Always null. Watches that request previous values get a ChangeWithPrevious instead. */
  get encodedPrevKv(): null {
    return null;
  }

  /** Encoded for the first watch that gets it, and copied for the others. */
  get record(): Uint8Array {
    this.#record ??= encodeEventRecord(this);
    return this.#record;
  }
}

/**
 * Called after each batch that changed something, in order and before its results are returned. `changes` is null if
 * there are too many to hold in memory; they must then be read from the history.
 */
export type ChangeListener = (changes: readonly Change[] | null) => void;

export interface History {
  readonly changes: Change[];
  /** The first change not yet read, or null if there is none. */
  readonly next: Revision | null;
}

/** The version that a change replaced; null for a created key, and when compaction hides it. */
export function previousKv(view: View, change: Change, compactRevision: number): Uint8Array | null {
  if (change.revision.main <= compactRevision) return null;
  return kvAtRevision(view, change.previous) ?? null;
}

/** Up to `max` changes from `from` on, to the end of revision `to`; fewer when they are long, but at least one. */
export function readHistory(view: View, from: Revision, to: number, max: number): History {
  const changes: Change[] = [];
  const cursor = view.scan(Table.LOG, revisionKey(from.main, from.sub), revisionKey(to + 1, 0));
  let next: Revision | null = null;
  let bytes = 0;
  while (next === null && cursor.next()) {
    const revision = readRevisionKey(cursor.key);
    if (changes.length < max && bytes < HISTORY_BYTES_MAX) {
      const change = new Change(revision, cursor.value);
      bytes += change.encodedKv.length;
      changes.push(change);
    } else next = revision;
  }
  cursor.close();
  return { changes, next };
}
