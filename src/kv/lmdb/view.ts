// Reads the tables through one LMDB read transaction.

import type { Database, RootDatabase } from 'lmdb';
import { BackendError, type Count, type Table, type View } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { compareBytes, copyOf, RecordWriter } from '../bytes.ts';
import { checkedLength, damaged, plainPrefix, plainView } from './checksum.ts';
import {
  bucketBound,
  isLong,
  physicalKey,
  restOfLong,
  SHORT_KEY_BYTES_MAX,
  valueOfLong,
} from './keys.ts';
import { Scratch } from './scratch.ts';

/**
 * A bucket of long keys is sorted in passes, each of which keeps the least keys up to a bound. Every
 * pass reads the whole bucket, so they must be few.
 */
const PASS_ENTRIES_MAX = 64 * 1024;
const PASS_BYTES_MAX = 16 * 1024 * 1024;

/** The least key that LMDB knows; it has no empty one. */
const FIRST_KEY = new Uint8Array(1);

const copies = new RecordWriter();

/** The memory that a cursor copies its entries into. */
interface Copies {
  readonly keys: Pick<Scratch, 'copyOf'>;
  readonly values: Pick<Scratch, 'copyOf'>;
}

const LASTING: Copies = { keys: copies, values: copies };
/** The scratch buffers of closed cursors. A read has two cursors at most, and closes them in the same turn. */
const spareScratch: Copies[] = [];

/** Those of the cursor that is moving now. */
let target = LASTING;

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
      target.values.copyOf(plainView(buffer), 0, checkedLength(scannedKey, buffer, bytes)),
  },
  keyEncoder: {
    writeKey(key: Uint8Array, into: Uint8Array, at: number): number {
      into.set(key, at);
      return at + key.length;
    },
    readKey(buffer: Uint8Array, from: number, to: number): Uint8Array {
      scannedKey = target.keys.copyOf(buffer, from, to);
      return scannedKey;
    },
  },
} as const;

function copyOfPart(buffer: Uint8Array, from: number, to: number): Uint8Array {
  return copies.copyOf(buffer, from, to);
}

export type Tables = readonly Database<Uint8Array, Uint8Array>[];
type ReadTransaction = ReturnType<RootDatabase['useReadTransaction']>;
interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}
interface EntryIterator {
  next(): { done?: boolean; value: Entry };
  return?(): unknown;
}

export interface ViewOwner extends Pick<View, 'recent'> {
  /** Called after the last use of a view. */
  released(): void;
  /** Called when a read finds corruption. The error is also thrown to the reader. */
  damaged(error: BackendError): void;
}

export class LmdbView implements View {
  readonly #tables: Tables;
  /** The tables again, with the calls that lmdb's type declarations leave out. */
  readonly #reads: readonly ReadDatabase[];
  readonly #transaction: ReadTransaction;
  readonly #options: { transaction: ReadTransaction };
  readonly #owner: ViewOwner;
  #uses = 1;

  /** Opens a view of the newest committed state. */
  constructor(root: RootDatabase<Uint8Array, Uint8Array>, tables: Tables, owner: ViewOwner) {
    this.#owner = owner;
    this.#tables = tables;
    this.#reads = tables as unknown as readonly ReadDatabase[];
    root.resetReadTxn();
    this.#transaction = root.useReadTransaction();
    this.#options = { transaction: this.#transaction };
  }

  use(): void {
    this.#uses++;
  }

  /** LMDB cannot reuse pages while a view of them is held. */
  release(): void {
    this.#uses--;
    if (this.#uses > 0) return;
    this.#transaction.done();
    this.#owner.released();
  }

  get recent(): View['recent'] {
    return this.#owner.recent;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const physical = physicalKey(key);
    const found = this.#find(table, physical);
    if (found === undefined) return undefined;
    const value = copyOfPart(plainView(found), 0, this.#lengthOf(table, physical, found));
    return isLong(key) ? valueOfLong(value) : value;
  }

  peek(table: Table, key: Uint8Array): Uint8Array | undefined {
    if (isLong(key)) return this.get(table, key);
    const found = this.#find(table, key);
    if (found === undefined) return undefined;
    // All reads share this buffer, and it is longer than the value.
    return plainPrefix(found, this.#lengthOf(table, key, found));
  }

  /** Returns the raw record under a physical key, including its checksum. */
  stored(table: number, physical: Uint8Array): Uint8Array | undefined {
    const found = this.#find(table, physical);
    return found === undefined ? undefined : copyOfPart(found, 0, this.#reads[table]!.lastSize);
  }

  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return new LmdbCursor(this, table, from, to, LASTING);
  }

  peekScan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    const scratch = spareScratch.pop() ?? { keys: new Scratch(), values: new Scratch() };
    return new LmdbCursor(this, table, from, to, scratch);
  }

  count(table: Table, from: Uint8Array, to: Uint8Array | null, max: number): Count {
    if (isLong(from) || (to !== null && isLong(to))) return this.#countSlowly(table, from, to, max);
    const range = this.#range(from, to);
    const database = this.#tables[table]!;
    const skip = { ...range, offset: max, limit: 1, values: false };
    for (const next of database.getKeys(skip)) {
      if (next.length > SHORT_KEY_BYTES_MAX) return this.#countSlowly(table, from, to, max);
      return { count: max, next };
    }
    return { count: database.getKeysCount(range), next: null };
  }

  /**
   * Throws if the view is closed. A failing node closes its store while reads still arrive, and LMDB's errors for those
   * must not be mistaken for corruption.
   */
  checkOpen(): void {
    if (this.#uses === 0) throw new BackendError('the database is closed');
  }

  /** Entries as LMDB has them. */
  entries(table: Table, from: Uint8Array, to: Uint8Array | null): EntryIterator {
    const entries = this.#tables[table]!.getRange(this.#range(from, to));
    return entries[Symbol.iterator]() as unknown as EntryIterator;
  }

  /** The records from a physical key on, in LMDB's order and form. Their checksums are verified and removed. */
  *physicalEntries(table: Table, from: Uint8Array): Generator<Entry> {
    const entries = this.entries(table, from, null);
    try {
      for (let step = entries.next(); step.done !== true; step = entries.next()) yield step.value;
    } catch (error) {
      throw this.failure(error);
    } finally {
      entries.return?.();
    }
  }

  /** Reports a failed read to the view's owner as corruption, and returns the error to throw. */
  failure(error: unknown): BackendError {
    const damage = error instanceof BackendError ? error : damaged('it can not be read', error);
    this.#owner.damaged(damage);
    return damage;
  }

  #find(table: number, physical: Uint8Array): Uint8Array | undefined {
    this.checkOpen();
    try {
      return this.#reads[table]!.getBinaryFast(physical, this.#options);
    } catch (error) {
      throw this.failure(error);
    }
  }

  #lengthOf(table: number, physical: Uint8Array, found: Uint8Array): number {
    try {
      return checkedLength(physical, found, this.#reads[table]!.lastSize);
    } catch (error) {
      throw this.failure(error);
    }
  }

  #range(from: Uint8Array, to: Uint8Array | null) {
    this.checkOpen();
    const start = from.length === 0 ? FIRST_KEY : from;
    const end = to === null ? {} : { end: to };
    return { start, ...end, transaction: this.#transaction };
  }

  #countSlowly(table: Table, from: Uint8Array, to: Uint8Array | null, max: number): Count {
    const cursor = this.scan(table, from, to);
    let count = 0;
    let next: Uint8Array | null = null;
    while (cursor.next()) {
      if (count === max) {
        next = cursor.key;
        break;
      }
      count++;
    }
    cursor.close();
    return { count, next };
  }
}

interface ReadDatabase {
  readonly lastSize: number;
  getBinaryFast(key: Uint8Array, options: object): Uint8Array | undefined;
}

class LmdbCursor implements Cursor {
  key!: Uint8Array;
  value!: Uint8Array;

  readonly #view: LmdbView;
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

  #copies: Copies;

  constructor(
    view: LmdbView,
    table: Table,
    from: Uint8Array,
    to: Uint8Array | null,
    copies: Copies,
  ) {
    this.#copies = copies;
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
      const step = this.#step(this.#entries, this.#copies);
      if (step.done === true) {
        this.#entries = null;
        return false;
      }
      if (step.value.key.length <= SHORT_KEY_BYTES_MAX) {
        this.key = step.value.key;
        this.value = step.value.value;
        return true;
      }
      this.#closeEntries();
      this.#bucket = copyOf(step.value.key.subarray(0, SHORT_KEY_BYTES_MAX));
      this.#startPass(null);
    }
  }

  #step(entries: EntryIterator, copies = LASTING): ReturnType<EntryIterator['next']> {
    this.#view.checkOpen();
    target = copies;
    try {
      return entries.next();
    } catch (error) {
      throw this.#view.failure(error);
    } finally {
      target = LASTING;
    }
  }

  close(): void {
    this.#closeEntries();
    if (this.#copies !== LASTING) spareScratch.push(this.#copies);
    this.#copies = LASTING;
  }

  #closeEntries(): void {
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
