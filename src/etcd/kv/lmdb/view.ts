// Reads the tables through one LMDB read transaction.

import { BackendError, type Count, type Table, type View } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { compareBytes, RecordWriter } from '../bytes.ts';
import { Bounds, outOfOrder } from './bounds.ts';
import { CHECKSUM_BYTES, checkedLength, damaged, isIntact } from './checksum.ts';
import { type Entry, type EntryIterator, FIRST_KEY, LmdbCursor } from './cursor.ts';
import type { DataTable, ReadTransaction, RecordCursor, Root } from './host.ts';
import { isLong, physicalKey, valueOfLong } from './keys.ts';
import { PeekingCursor, type PeekSource } from './peeking-cursor.ts';
import { forgetSharedBuffer, plainPrefix, plainView, sharedBufferWith } from './shared-buffer.ts';

const copies = new RecordWriter();

function copyOfPart(buffer: Uint8Array, from: number, to: number): Uint8Array {
  return copies.copyOf(buffer, from, to);
}

function startOf(from: Uint8Array): Uint8Array {
  return from.length === 0 ? FIRST_KEY : from;
}

export type Tables = readonly DataTable[];

export interface ViewOwner {
  /** Called after the last use of a view. */
  released(): void;
  /** Called when a read finds corruption. The error is also thrown to the reader. */
  damaged(error: BackendError): void;
}

export class LmdbView implements View, PeekSource {
  readonly #tables: Tables;
  readonly #root: Root;
  readonly #transaction: ReadTransaction;
  readonly #options: { transaction: ReadTransaction };
  readonly #owner: ViewOwner;
  /** By table. Opening a cursor costs as much as reading ten records. */
  readonly #spareCursors: RecordCursor[][];
  readonly #bounds: (Bounds | undefined)[] = [];
  #peekingScans = 0;
  #uses = 1;

  /** Opens a view of the newest committed state. */
  constructor(root: Root, tables: Tables, owner: ViewOwner) {
    this.#owner = owner;
    this.#tables = tables;
    this.#root = root;
    this.#spareCursors = tables.map(() => []);
    this.#transaction = root.beginRead();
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
    for (const bounds of this.#bounds) bounds?.cursor.close();
    this.#transaction.done();
    this.#owner.released();
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const physical = physicalKey(key);
    const found = this.#find(table, physical);
    if (found === undefined) return undefined;
    const value = copyOfPart(
      plainView(found),
      0,
      this.#lengthOf(physical, found, this.#tables[table]!.lastSize),
    );
    return isLong(key) ? valueOfLong(value) : value;
  }

  peek(table: Table, key: Uint8Array): Uint8Array | undefined {
    if (isLong(key)) return this.get(table, key);
    if (this.#peekingScans > 0) return this.#peekNearby(table, key);
    const found = this.#find(table, key);
    if (found === undefined) return undefined;
    // All reads share this buffer, and it is longer than the value.
    return plainPrefix(found, this.#lengthOf(key, found, this.#tables[table]!.lastSize));
  }

  /** Returns the raw record under a physical key, including its checksum. */
  stored(table: number, physical: Uint8Array): Uint8Array | undefined {
    const found = this.#find(table, physical);
    return found === undefined ? undefined : copyOfPart(found, 0, this.#tables[table]!.lastSize);
  }

  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return new LmdbCursor(this, table, from, to);
  }

  peekScan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    if (isLong(from) || (to !== null && (isLong(to) || to.length === 0)))
      return this.scan(table, from, to);
    this.checkOpen();
    forgetSharedBuffer();
    const native = this.#spareCursors[table]!.pop() ?? this.#openCursor(table);
    this.#peekingScans++;
    return new PeekingCursor(this, native, table, startOf(from), to);
  }

  peekEnded(cursor: RecordCursor, table: Table): void {
    this.#peekingScans--;
    if (this.#uses > 0) this.#spareCursors[table]!.push(cursor);
  }

  valueAt(cursor: RecordCursor, table: Table, key: Uint8Array): Uint8Array {
    const size = cursor.valueLength;
    const found = sharedBufferWith(size) ?? this.#readAgain(cursor, table, key);
    return plainPrefix(found, this.#lengthOf(key, found, size));
  }

  count(table: Table, from: Uint8Array, to: Uint8Array | null, max: number): Count {
    if (isLong(from) || (to !== null && isLong(to))) return this.#countSlowly(table, from, to, max);
    const start = startOf(from);
    const next = this.checkBounds(table, bounds => bounds.keyAfter(start, max));
    if (next !== null && (to === null || compareBytes(next, to) < 0))
      return isLong(next) ? this.#countSlowly(table, from, to, max) : { count: max, next };
    const count = this.#tables[table]!.getKeysCount(this.#range(from, to));
    this.checkBounds(table, bounds =>
      bounds.checkLast(start, to, count === 0 ? null : bounds.keyAfter(start, count - 1)),
    );
    return { count, next: null };
  }

  /** Runs a check, and reports its failure as corruption. */
  checkBounds<T>(table: number, check: (bounds: Bounds) => T): T {
    const bounds = this.#boundsOf(table);
    try {
      return check(bounds);
    } catch (error) {
      throw this.failure(error);
    }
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
    const range = this.#range(from, to);
    const entries = this.#tables[table]!.getRange(range)[Symbol.iterator]() as EntryIterator;
    let last: Uint8Array | null = null;
    return {
      next: () => {
        const step = entries.next();
        const key = step.done === true ? null : step.value.key;
        if (key === null)
          this.checkBounds(table, bounds => bounds.checkLast(range.start, to, last));
        else if (last === null)
          this.checkBounds(table, bounds => bounds.checkFirst(range.start, key));
        last = key ?? last;
        return step;
      },
      return: () => entries.return?.(),
    };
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
    this.reportDamage(damage);
    return damage;
  }

  reportDamage(error: BackendError): void {
    this.#owner.damaged(error);
  }

  /** The records that a scan leads to were often written together, and then share a page. */
  #peekNearby(table: Table, key: Uint8Array): Uint8Array | undefined {
    const { cursor } = this.#boundsOf(table);
    try {
      if (cursor.find(key)) return this.valueAt(cursor, table, key);
    } catch (error) {
      throw this.failure(error);
    }
    this.checkBounds(table, bounds => bounds.checkAbsent(key));
    return undefined;
  }

  #openCursor(table: number): RecordCursor {
    try {
      return this.#root.openCursor(this.#tables[table]!, this.#transaction);
    } catch (error) {
      throw this.failure(error);
    }
  }

  #boundsOf(table: number): Bounds {
    this.checkOpen();
    this.#bounds[table] ??= new Bounds(this.#openCursor(table), (cursor, key) =>
      this.#checkRecord(cursor, table as Table, key),
    );
    return this.#bounds[table];
  }

  /** A lookup returns lmdb's buffer, and enlarges it. It may find another record, if this one has a damaged key. */
  #readAgain(cursor: RecordCursor, table: Table, key: Uint8Array): Uint8Array {
    const found = this.#lookUp(table, key);
    const isSameSize = this.#tables[table]!.lastSize === cursor.valueLength;
    if (found === undefined || !isSameSize) throw this.failure(outOfOrder());
    cursor.copyValueAgain();
    return found;
  }

  /** Outside of a scan, lmdb may have replaced its buffer, so only a second mismatch is damage. */
  #checkRecord(cursor: RecordCursor, table: Table, key: Uint8Array): Uint8Array {
    const size = cursor.valueLength;
    const shared = sharedBufferWith(size);
    if (shared !== null && isIntact(key, shared, size))
      return plainPrefix(shared, size - CHECKSUM_BYTES);
    forgetSharedBuffer();
    return this.valueAt(cursor, table, key);
  }

  #find(table: number, physical: Uint8Array): Uint8Array | undefined {
    const found = this.#lookUp(table, physical);
    if (found === undefined) this.checkBounds(table, bounds => bounds.checkAbsent(physical));
    return found;
  }

  #lookUp(table: number, physical: Uint8Array): Uint8Array | undefined {
    this.checkOpen();
    try {
      return this.#tables[table]!.getBinaryFast(physical, this.#options);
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
    const start = startOf(from);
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
