// Counts the keys of a range in slices, without reading each of them.
//
// The tables count the keys that exist now. Every creation and deletion after a readable revision has a record in the log,
// because compaction removes none above it. So the count at that revision is the present one, less the creations and plus
// the deletions.

import { readKey, readVersion } from '../../api/stored-key-value.ts';
import { Table, type View } from '../backend/backend.ts';
import { compareBytes, copyOf } from '../bytes.ts';
import { kvOfRecord, revisionKey } from './record.ts';

/** Keys that the tables count in one go. Counting costs about a twentieth of reading. */
const COUNT_STRIDE = 20_000;
const COUNTED_PER_READ = 20;
/** Bytes of a value that cost about as much as a small key does. */
const BYTES_PER_READ = 4096;
/** A record of the log costs more than a key of the index, and may belong to another range. */
const KEYS_PER_RECORD_MIN = 4;

/** The cost of reading a KeyValue, in units of one small key. */
export function readCost(encodedKv: Uint8Array): number {
  return 1 + Math.floor(encodedKv.length / BYTES_PER_READ);
}

export interface CountedRange {
  readonly from: Uint8Array;
  /** Exclusive; null for no end. */
  readonly to: Uint8Array | null;
  readonly revision: number;
  /** The number of revisions after `revision`. */
  readonly laterRevisions: number;
}

export class RangeCount {
  /** `tooManyChanges` means that it is cheaper to look at each key of the range, which is left to the caller. */
  state: 'keys' | 'changes' | 'done' | 'tooManyChanges' = 'keys';
  /** The result, once the state is `done`. */
  count = 0;
  /** The work so far, in units of one small key. */
  cost = 0;
  readonly #range: CountedRange;
  /** The key at which to continue: first in the index, then in the log. */
  #next: Uint8Array;
  /** The cost that reading the log may still have. */
  #allowance = 0;

  constructor(range: CountedRange) {
    this.#range = range;
    this.#next = range.from;
  }

  /** Works on about `budget` keys, and returns the budget used. Each call must get a view of the same state. */
  step(view: View, budget: number): number {
    const cost = this.state === 'keys' ? this.#countKeys(view, budget) : this.#undo(view, budget);
    this.cost += cost;
    return cost;
  }

  #countKeys(view: View, budget: number): number {
    const { to, revision, laterRevisions } = this.#range;
    const max = Math.min(COUNT_STRIDE, budget * COUNTED_PER_READ);
    const { count, next } = view.count(Table.LIVE, this.#next, to, max);
    this.count += count;
    this.#allowance = this.count / KEYS_PER_RECORD_MIN;
    if (next !== null) this.#next = next;
    else if (laterRevisions === 0) this.state = 'done';
    else if (laterRevisions > this.#allowance) this.state = 'tooManyChanges';
    else {
      this.state = 'changes';
      this.#next = revisionKey(revision + 1, 0);
    }
    return Math.max(1, Math.ceil(max / COUNTED_PER_READ));
  }

  /** Takes the later creations and deletions out of the count. */
  #undo(view: View, budget: number): number {
    const cursor = view.peekScan(Table.LOG, this.#next, null);
    const limit = Math.min(budget, this.#allowance);
    let cost = 0;
    try {
      while (cursor.next()) {
        if (cost >= limit) {
          this.#next = copyOf(cursor.key);
          this.#allowance -= cost;
          if (this.#allowance <= 0) this.state = 'tooManyChanges';
          return cost;
        }
        const kv = kvOfRecord(cursor.value);
        cost += readCost(kv);
        if (!this.#includes(readKey(kv))) continue;
        // A deletion has version 0, and a creation version 1.
        const version = readVersion(kv);
        if (version <= 1) this.count += version === 0 ? 1 : -1;
      }
    } finally {
      cursor.close();
    }
    this.state = 'done';
    return cost;
  }

  #includes(key: Uint8Array): boolean {
    const { from, to } = this.#range;
    return compareBytes(key, from) >= 0 && (to === null || compareBytes(key, to) < 0);
  }
}
