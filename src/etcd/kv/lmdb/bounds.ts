// Verifies what a read has not found. A checksum protects a record that is read, but a damaged key can hide records: LMDB
// compares it while it searches, and stops a scan at it. A search that a damaged key has misled ends next to that key, or
// between keys on the same side of its target. So two intact neighbours prove that a key is absent, and a scan is complete
// if the intact neighbours of its first and last keys lie outside of its range. Likewise, a write has reached its place if
// it can be read back between two intact neighbours.

import { Table } from '../backend/backend.ts';
import { compareBytes, copyOf, EMPTY } from '../bytes.ts';
import type { PhysicalChange } from './blobs.ts';
import { damaged } from './checksum.ts';
import type { RecordCursor } from './host.ts';
import { Scratch } from './scratch.ts';

/** Returns the value at the cursor, valid until the next read. Throws unless the record matches its checksum. */
export type RecordCheck = (cursor: RecordCursor, key: Uint8Array) => Uint8Array;

const neighbours = new Scratch();

/** Verifies the records next to a read or write, so that none is missed. All keys are physical ones. The methods throw if they find damage. */
export class Bounds {
  readonly cursor: RecordCursor;
  /** The size of the values that were read since the caller last reset this. */
  verifiedBytes = 0;
  readonly #checkRecord: RecordCheck;
  /** The value that #key() has last verified. */
  #value = EMPTY;
  /** The key at which checkWritten() has left the cursor, or null at the end of the table. */
  #following: Uint8Array | null = null;

  constructor(cursor: RecordCursor, checkRecord: RecordCheck) {
    this.cursor = cursor;
    this.#checkRecord = checkRecord;
  }

  /** Checks a lookup that has found nothing. */
  checkAbsent(key: Uint8Array): void {
    if (this.#seek(key) === 0) throw outOfOrder();
    this.#keyBefore(key, false);
  }

  /** Checks the first key that a scan has found. */
  checkFirst(from: Uint8Array, first: Uint8Array): void {
    const order = compareBytes(first, from);
    if (order === 0) return;
    // A key from `from` on that comes before `first` was left out.
    if (order < 0 || this.#seek(first) !== 0) throw outOfOrder();
    const before = this.#keyBefore(first, true);
    if (before !== null && compareBytes(before, from) >= 0) throw outOfOrder();
  }

  /** Checks a scan that has ended by itself. `last` is the last key that it found, if any. */
  checkLast(from: Uint8Array, to: Uint8Array | null, last: Uint8Array | null): void {
    const before = this.#keyBefore(to, to !== null && this.#seek(to) === 0);
    const expected = before !== null && compareBytes(before, from) >= 0 ? before : null;
    if (expected === null || last === null ? expected !== last : compareBytes(expected, last) !== 0)
      throw outOfOrder();
  }

  /**
   * Checks a put, or with a null value a removal. `previous` is the key of the preceding call, if nothing else was read
   * since. Neighbouring keys then need no search.
   */
  checkWritten({ table, key, value }: PhysicalChange, previous: Uint8Array | null): void {
    const ascends = previous !== null && compareBytes(previous, key) < 0;
    let order = ascends ? this.#compareFollowing(key) : -1;
    if (order < 0) {
      this.#following = this.#stepTo(key, value !== null) ? this.#key() : null;
      order = this.#compareFollowing(key);
    }
    if (value !== null) {
      if (order !== 0) throw outOfOrder();
      // A revision is written once, so it has no older value.
      if (table !== Table.LOG && compareBytes(this.#value, value) !== 0) throw outOfOrder();
      this.#following = this.cursor.next() ? this.#key() : null;
      order = this.#compareFollowing(key);
    }
    if (order <= 0) throw outOfOrder();
  }

  /** The key that follows `count` keys from `from` on, or null if there is none. */
  keyAfter(from: Uint8Array, count: number): Uint8Array | null {
    if (this.#seek(from) !== 0) this.#keyBefore(from, false);
    return this.cursor.skip(from, count) ? copyOf(this.#key()) : null;
  }

  /** The greatest key, or null if the table is empty. */
  lastKey(): Uint8Array | null {
    const key = this.#keyBefore(null, false);
    return key === null ? null : copyOf(key);
  }

  /**
   * Moves to the place of `key` by a step from the record before it. A misled write may have stored the key twice, and
   * two searches for it need not end at the same copy.
   */
  #stepTo(key: Uint8Array, exists: boolean): boolean {
    const { cursor } = this;
    if (!cursor.seekBack(key, exists ? 1 : 0)) return cursor.seek(EMPTY, null);
    const before = neighbours.take(cursor.keyLength);
    cursor.copyKey(before);
    if (!cursor.seek(before, null) || compareBytes(this.#key(), key) >= 0) throw outOfOrder();
    return cursor.next();
  }

  #compareFollowing(key: Uint8Array): number {
    return this.#following === null ? 1 : compareBytes(this.#following, key);
  }

  /** Verifies the first record from `key` on. Returns 0 if it has that key. */
  #seek(key: Uint8Array): number {
    const order = this.cursor.seek(key, null) ? compareBytes(this.#key(), key) : 1;
    if (order < 0) throw outOfOrder();
    return order;
  }

  #keyBefore(key: Uint8Array | null, exists: boolean): Uint8Array | null {
    if (!this.cursor.seekBack(key, exists ? 1 : 0)) return null;
    const before = this.#key();
    if (key !== null && compareBytes(before, key) >= 0) throw outOfOrder();
    return before;
  }

  /** The verified key at the cursor, valid until the next call. */
  #key(): Uint8Array {
    const key = neighbours.take(this.cursor.keyLength);
    this.cursor.copyKey(key);
    this.#value = this.#checkRecord(this.cursor, key);
    this.verifiedBytes += this.#value.length;
    return key;
  }
}

export function outOfOrder(): Error {
  return damaged('its keys are out of order');
}
