// The cursor of peekScan(), which allocates nothing for an entry. From the first long key on, it hands over to scan().

import type { BackendError, Table } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { copyOf } from '../bytes.ts';
import { SHORT_KEY_BYTES_MAX } from './keys.ts';
import type { NativeCursor } from './native-cursor.ts';
import { Scratch } from './scratch.ts';

/** What the cursor needs of its view. */
export interface PeekSource {
  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor;
  /** The verified value at which `cursor` stands, valid until the next read. */
  valueAt(cursor: NativeCursor, table: Table, key: Uint8Array): Uint8Array;
  /** Takes the native cursor back. */
  peekEnded(cursor: NativeCursor, table: Table): void;
  checkOpen(): void;
  failure(error: unknown): BackendError;
}

/** The buffers of closed cursors. A read has two cursors at most. */
const spareScratch: Scratch[] = [];

export class PeekingCursor implements Cursor {
  key!: Uint8Array;
  value!: Uint8Array;

  readonly #view: PeekSource;
  readonly #table: Table;
  readonly #to: Uint8Array | null;
  readonly #keys = spareScratch.pop() ?? new Scratch();
  readonly #values = spareScratch.pop() ?? new Scratch();
  #native: NativeCursor | null;
  /** Null after the first move. */
  #from: Uint8Array | null;
  #isAtEnd = false;
  #rest: Cursor | null = null;

  /** The bounds are short keys, and not empty. */
  constructor(
    view: PeekSource,
    native: NativeCursor,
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
    if (this.#isAtEnd) return false;
    const key = this.#keys.take(native.keyLength);
    native.copyKey(key);
    if (native.keyLength > SHORT_KEY_BYTES_MAX) {
      // The least key that is longer than the prefix of this bucket.
      const from = copyOf(key.subarray(0, SHORT_KEY_BYTES_MAX + 1));
      this.#rest = this.#view.scan(this.#table, from, this.#to);
      return this.#nextOf(this.#rest);
    }
    this.key = key;
    this.value = this.#values.copyOf(this.#view.valueAt(native, this.#table, key));
    return true;
  }

  close(): void {
    if (this.#native === null) return;
    this.#rest?.close();
    this.#view.peekEnded(this.#native, this.#table);
    spareScratch.push(this.#values, this.#keys);
    this.#native = null;
    this.#isAtEnd = true;
  }

  #move(native: NativeCursor): boolean {
    this.#view.checkOpen();
    const from = this.#from;
    this.#from = null;
    try {
      return from === null ? native.next() : native.seek(from, this.#to);
    } catch (error) {
      throw this.#view.failure(error);
    }
  }

  #nextOf(rest: Cursor): boolean {
    if (!rest.next()) return false;
    this.key = rest.key;
    this.value = rest.value;
    return true;
  }
}
