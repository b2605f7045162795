// The cursor of peekScan(), which allocates nothing for an entry. From the first long key on, it hands over to scan().

import type { BackendError, Table } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { copyOf } from '../bytes.ts';
import type { Bounds } from './bounds.ts';
import type { RecordCursor } from './host.ts';
import { SHORT_KEY_BYTES_MAX } from './keys.ts';
import { Scratch } from './scratch.ts';

/** What the cursor needs of its view. */
export interface PeekSource {
  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor;
  /** The verified value at which `cursor` stands, valid until the next read. */
  valueAt(cursor: RecordCursor, table: Table, key: Uint8Array): Uint8Array;
  /** Takes the native cursor back. */
  peekEnded(cursor: RecordCursor, table: Table): void;
  checkOpen(): void;
  checkBounds(table: Table, check: (bounds: Bounds) => void): void;
  failure(error: unknown): BackendError;
}

/** The buffers of closed cursors. A read has two cursors at most. */
const spareScratch: Scratch[] = [];

export class PeekingCursor implements Cursor {
  key!: Uint8Array;
  value!: Uint8Array;

  readonly #view: PeekSource;
  readonly #table: Table;
  readonly #from: Uint8Array;
  readonly #to: Uint8Array | null;
  readonly #keys = spareScratch.pop() ?? new Scratch();
  readonly #values = spareScratch.pop() ?? new Scratch();
  #native: RecordCursor | null;
  #hasMoved = false;
  #isAtEnd = false;
  #rest: Cursor | null = null;

  /** The bounds are short keys, and not empty. */
  constructor(
    view: PeekSource,
    native: RecordCursor,
    table: Table,
    from: Uint8Array,
    to: Uint8Array | null,
  ) {
    this.#view = view;
    this.#native = native;
    this.#table = table;
    this.#from = from;
    this.#to = to;
  }

  next(): boolean {
    if (this.#rest !== null) return this.#nextOf(this.#rest);
    if (this.#isAtEnd) return false;
    const native = this.#native!;
    this.#isAtEnd = !this.#move(native);
    if (this.#isAtEnd) {
      this.#checkLast();
      return false;
    }
    const key = this.#keys.take(native.keyLength);
    native.copyKey(key);
    this.key = key;
    this.value = this.#values.copyOf(this.#view.valueAt(native, this.#table, key));
    if (!this.#hasMoved) this.#checkFirst();
    if (key.length > SHORT_KEY_BYTES_MAX) {
      // The least key that is longer than the prefix of this bucket.
      const from = copyOf(key.subarray(0, SHORT_KEY_BYTES_MAX + 1));
      this.#rest = this.#view.scan(this.#table, from, this.#to);
      return this.#nextOf(this.#rest);
    }
    return true;
  }

  close(): void {
    if (this.#native === null) return;
    this.#rest?.close();
    this.#view.peekEnded(this.#native, this.#table);
    if (this.#values.isWorthKeeping) spareScratch.push(this.#values);
    spareScratch.push(this.#keys);
    this.#native = null;
    this.#isAtEnd = true;
  }

  #move(native: RecordCursor): boolean {
    this.#view.checkOpen();
    try {
      return this.#hasMoved ? native.next() : native.seek(this.#from, this.#to);
    } catch (error) {
      throw this.#view.failure(error);
    }
  }

  #checkFirst(): void {
    this.#hasMoved = true;
    this.#view.checkBounds(this.#table, bounds => bounds.checkFirst(this.#from, this.key));
  }

  #checkLast(): void {
    const last = this.#hasMoved ? this.key : null;
    this.#view.checkBounds(this.#table, bounds => bounds.checkLast(this.#from, this.#to, last));
  }

  #nextOf(rest: Cursor): boolean {
    if (!rest.next()) return false;
    this.key = rest.key;
    this.value = rest.value;
    return true;
  }
}
