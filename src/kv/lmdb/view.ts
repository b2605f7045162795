// Reads the tables through one LMDB read transaction.

import type { Database, RootDatabase } from 'lmdb';
import { BackendError, type Count, type Table, type View } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { RecordWriter } from '../bytes.ts';
import {
  checkedLength,
  damaged,
  forgetSharedBuffer,
  plainPrefix,
  plainView,
  sharedBufferWith,
} from './checksum.ts';
import { type Entry, type EntryIterator, FIRST_KEY, LmdbCursor } from './cursor.ts';
import { isLong, physicalKey, SHORT_KEY_BYTES_MAX, valueOfLong } from './keys.ts';
import { NativeCursor, type ReadDatabase } from './native-cursor.ts';
import { PeekingCursor, type PeekSource } from './peeking-cursor.ts';

const copies = new RecordWriter();

function copyOfPart(buffer: Uint8Array, from: number, to: number): Uint8Array {
  return copies.copyOf(buffer, from, to);
}

export type Tables = readonly Database<Uint8Array, Uint8Array>[];
type ReadTransaction = ReturnType<RootDatabase['useReadTransaction']>;

export interface ViewOwner extends Pick<View, 'recent'> {
  /** Called after the last use of a view. */
  released(): void;
  /** Called when a read finds corruption. The error is also thrown to the reader. */
  damaged(error: BackendError): void;
}

export class LmdbView implements View, PeekSource {
  readonly #tables: Tables;
  /** The tables again, with the calls that lmdb's type declarations leave out. */
  readonly #reads: readonly ReadDatabase[];
  readonly #transaction: ReadTransaction;
  readonly #options: { transaction: ReadTransaction };
  readonly #owner: ViewOwner;
  /** By table. Opening a cursor costs as much as reading ten records. */
  readonly #spareCursors: NativeCursor[][];
  #peekingScans = 0;
  #uses = 1;

  /** Opens a view of the newest committed state. */
  constructor(root: RootDatabase<Uint8Array, Uint8Array>, tables: Tables, owner: ViewOwner) {
    this.#owner = owner;
    this.#tables = tables;
    this.#reads = tables as unknown as readonly ReadDatabase[];
    this.#spareCursors = tables.map(() => []);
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
    for (const cursor of this.#spareCursors.flat()) cursor.close();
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
    const value = copyOfPart(
      plainView(found),
      0,
      this.#lengthOf(physical, found, this.#reads[table]!.lastSize),
    );
    return isLong(key) ? valueOfLong(value) : value;
  }

  peek(table: Table, key: Uint8Array): Uint8Array | undefined {
    if (isLong(key)) return this.get(table, key);
    if (this.#peekingScans > 0) return this.#peekNearby(table, key);
    const found = this.#find(table, key);
    if (found === undefined) return undefined;
    // All reads share this buffer, and it is longer than the value.
    return plainPrefix(found, this.#lengthOf(key, found, this.#reads[table]!.lastSize));
  }

  /** Returns the raw record under a physical key, including its checksum. */
  stored(table: number, physical: Uint8Array): Uint8Array | undefined {
    const found = this.#find(table, physical);
    return found === undefined ? undefined : copyOfPart(found, 0, this.#reads[table]!.lastSize);
  }

  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return new LmdbCursor(this, table, from, to);
  }

  peekScan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    if (isLong(from) || (to !== null && (isLong(to) || to.length === 0)))
      return this.scan(table, from, to);
    forgetSharedBuffer();
    const native = this.#takeCursor(table);
    this.#peekingScans++;
    return new PeekingCursor(this, native, table, from.length === 0 ? FIRST_KEY : from, to);
  }

  peekEnded(cursor: NativeCursor, table: Table): void {
    this.#peekingScans--;
    if (this.#uses > 0) this.#spareCursors[table]!.push(cursor);
  }

  valueAt(cursor: NativeCursor, table: Table, key: Uint8Array): Uint8Array {
    const size = cursor.valueLength;
    const found = sharedBufferWith(size) ?? this.#find(table, key);
    if (found === undefined) throw this.failure(damaged('its keys are out of order'));
    return plainPrefix(found, this.#lengthOf(key, found, size));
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

  /** The records that a scan leads to were often written together, and then share a page. */
  #peekNearby(table: Table, key: Uint8Array): Uint8Array | undefined {
    this.checkOpen();
    const cursor = this.#spareCursors[table]![0] ?? this.#addSpareCursor(table);
    try {
      if (!cursor.find(key)) return undefined;
    } catch (error) {
      throw this.failure(error);
    }
    return this.valueAt(cursor, table, key);
  }

  #takeCursor(table: Table): NativeCursor {
    this.checkOpen();
    const spare = this.#spareCursors[table]!;
    if (spare.length === 0) this.#addSpareCursor(table);
    return spare.pop()!;
  }

  #addSpareCursor(table: Table): NativeCursor {
    try {
      const cursor = new NativeCursor(this.#reads[table]!, this.#transaction);
      this.#spareCursors[table]!.push(cursor);
      return cursor;
    } catch (error) {
      throw this.failure(error);
    }
  }

  #find(table: number, physical: Uint8Array): Uint8Array | undefined {
    this.checkOpen();
    try {
      return this.#reads[table]!.getBinaryFast(physical, this.#options);
    } catch (error) {
      throw this.failure(error);
    }
  }

  #lengthOf(physical: Uint8Array, found: Uint8Array, size: number): number {
    try {
      return checkedLength(physical, found, size);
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
