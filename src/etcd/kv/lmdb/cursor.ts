// Scans a table in the order of its keys, including the long ones, which LMDB stores in another order (see keys.ts).

import type { BackendError, Table } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { compareBytes, copyOf, RecordWriter } from '../bytes.ts';
import { checkedLength } from './checksum.ts';
import { bucketBound, isLong, restOfLong, SHORT_KEY_BYTES_MAX, valueOfLong } from './keys.ts';
import { plainView } from './shared-buffer.ts';

/**
 * A bucket of long keys is sorted in passes, each of which keeps the least keys up to a bound. Every
 * pass reads the whole bucket, so they must be few.
 */
const PASS_ENTRIES_MAX = 64 * 1024;
const PASS_BYTES_MAX = 16 * 1024 * 1024;

/** The least key that LMDB knows; it has no empty one. */
export const FIRST_KEY = new Uint8Array(1);

const copies = new RecordWriter();

/** The key that a scan has met last; its value is decoded right after it. */
let scannedKey: Uint8Array = FIRST_KEY;

/**
 * Custom codecs for lmdb's cursors. By default lmdb returns a Buffer for each entry, which costs an off-heap allocation
 * and whose slice() does not copy.
 */
export const TABLE_FORMAT = {
  encoder: {
    encode: (value: Uint8Array) => value,
    decode: (buffer: Uint8Array, bytes: number) =>
      copies.copyOf(plainView(buffer), 0, checkedLength(scannedKey, buffer, bytes)),
  },
  keyEncoder: {
    writeKey(key: Uint8Array, into: Uint8Array, at: number): number {
      into.set(key, at);
      return at + key.length;
    },
    readKey(buffer: Uint8Array, from: number, to: number): Uint8Array {
      scannedKey = copies.copyOf(buffer, from, to);
      return scannedKey;
    },
  },
} as const;

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}
export interface EntryIterator {
  next(): { done?: boolean; value: Entry };
  return?(): unknown;
}

/** What a cursor needs of its view. */
interface EntrySource {
  entries(table: Table, from: Uint8Array, to: Uint8Array | null): EntryIterator;
  checkOpen(): void;
  failure(error: unknown): BackendError;
}

export class LmdbCursor implements Cursor {
  key!: Uint8Array;
  value!: Uint8Array;

  readonly #view: EntrySource;
  readonly #table: Table;
  readonly #from: Uint8Array;
  readonly #to: Uint8Array | null;
  /** The end of the LMDB scan. If the range ends inside a bucket, this is the end of that bucket. */
  readonly #physicalTo: Uint8Array | null;
  #entries: EntryIterator | null;
  /** Sorted entries of the bucket we are in, by the rests of their keys; null outside of buckets. */
  #pass: Entry[] | null = null;
  #passAt = 0;
  /** The first bytes of all keys of that bucket. */
  #bucket: Uint8Array = FIRST_KEY;

  constructor(view: EntrySource, table: Table, from: Uint8Array, to: Uint8Array | null) {
    this.#view = view;
    this.#table = table;
    this.#from = from;
    this.#to = to;
    this.#physicalTo = to !== null && isLong(to) ? bucketBound(to, true) : to;
    this.#entries = this.#open(isLong(from) ? bucketBound(from, false) : from);
  }

  next(): boolean {
    for (;;) {
      if (this.#pass !== null) {
        if (this.#nextInBucket(this.#pass)) return true;
        continue;
      }
      if (this.#entries === null) return false;
      const step = this.#step(this.#entries);
      if (step.done === true) {
        this.#entries = null;
        return false;
      }
      if (step.value.key.length <= SHORT_KEY_BYTES_MAX) {
        this.key = step.value.key;
        this.value = step.value.value;
        return true;
      }
      this.close();
      this.#bucket = copyOf(step.value.key.subarray(0, SHORT_KEY_BYTES_MAX));
      this.#startPass(null);
    }
  }

  #step(entries: EntryIterator): ReturnType<EntryIterator['next']> {
    this.#view.checkOpen();
    try {
      return entries.next();
    } catch (error) {
      throw this.#view.failure(error);
    }
  }

  close(): void {
    this.#entries?.return?.();
    this.#entries = null;
    this.#pass = null;
  }

  #open(from: Uint8Array): EntryIterator | null {
    const to = this.#physicalTo;
    if (to !== null && compareBytes(from, to) >= 0) return null;
    return this.#view.entries(this.#table, from, to);
  }

  /** False when the pass is at its end: then either the next pass or the next entry follows. */
  #nextInBucket(pass: Entry[]): boolean {
    if (this.#passAt < pass.length) {
      const entry = pass[this.#passAt++]!;
      this.key = joined(this.#bucket, entry.key);
      this.value = entry.value;
      return true;
    }
    if (pass.length > 0) {
      this.#startPass(pass[pass.length - 1]!.key);
    } else {
      this.#pass = null;
      this.#entries = this.#open(bucketBound(this.#bucket, true));
    }
    return false;
  }

  #startPass(after: Uint8Array | null): void {
    this.#pass = this.#sortPass(after);
    this.#passAt = 0;
  }

  /** The least entries of the bucket that lie in the range and after `after`. */
  #sortPass(after: Uint8Array | null): Entry[] {
    const bucket = this.#bucket;
    const from = restIn(bucket, this.#from);
    const to = this.#to === null ? null : restIn(bucket, this.#to);
    let kept: Entry[] = [];
    let bytes = 0;
    let ceiling = to;
    const end = bucketBound(bucket, true);
    const entries = this.#view.entries(this.#table, bucketBound(bucket, false), end);
    for (let step = this.#step(entries); step.done !== true; step = this.#step(entries)) {
      const physical = step.value.value;
      const rest = restOfLong(physical);
      if (from !== null && compareBytes(rest, from) < 0) continue;
      if (after !== null && compareBytes(rest, after) <= 0) continue;
      if (ceiling !== null && compareBytes(rest, ceiling) >= 0) continue;
      kept.push({ key: rest, value: valueOfLong(physical) });
      bytes += physical.length;
      if (kept.length <= 2 * PASS_ENTRIES_MAX && bytes <= 2 * PASS_BYTES_MAX) continue;
      kept = least(kept);
      bytes = kept.reduce((sum, entry) => sum + entry.key.length + entry.value.length, 0);
      ceiling = kept[kept.length - 1]!.key;
    }
    return kept.sort(byKey);
  }
}

/** Returns the part of a range bound after the bucket's prefix, or null if the bound is not in this bucket. */
function restIn(bucket: Uint8Array, bound: Uint8Array): Uint8Array | null {
  const isThere = isLong(bound) && compareBytes(bound.subarray(0, bucket.length), bucket) === 0;
  return isThere ? bound.subarray(bucket.length) : null;
}

function byKey(a: Entry, b: Entry): number {
  return compareBytes(a.key, b.key);
}

/** The first entries, in order, within the bounds of one pass; at least one. */
function least(entries: Entry[]): Entry[] {
  entries.sort(byKey);
  let bytes = 0;
  let count = 0;
  while (count < entries.length && count < PASS_ENTRIES_MAX && bytes <= PASS_BYTES_MAX) {
    bytes += entries[count]!.key.length + entries[count]!.value.length;
    count++;
  }
  return entries.slice(0, count);
}

function joined(prefix: Uint8Array, rest: Uint8Array): Uint8Array {
  const key = new Uint8Array(prefix.length + rest.length);
  key.set(prefix);
  key.set(rest, prefix.length);
  return key;
}
