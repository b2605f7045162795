// An LMDB cursor without lmdb's JavaScript around it, which costs more than LMDB's own step. Like instructions.ts, this
// depends on the internals of the exact version of lmdb that package.json names (src/cursor.cpp). A move copies the value
// into the buffer that all reads share, if it fits, and writes this into lmdb's key buffer:
//
//     valueLength(4)  -(28)  key

import * as lmdb from 'lmdb';
import { EMPTY } from '../../bytes.ts';
import type { DataTable, RecordCursor } from '../host.ts';

const INCLUDE_VALUES = 0x100;
const REVERSE = 0x400;
const EXACT_MATCH = 0x4000;
const FOUND_KEY_AT = 32;
const LENGTH_BYTES = 4;
/** LMDB's longest key fits. */
const END_BYTES = 2048;
/** A revision fits. */
const FOUND_BYTES_MAX = 16;

interface Handle {
  readonly address: number;
  close(): void;
}

interface NativeAddon {
  readonly Cursor: new (table: object, transaction: number) => Handle;
  /** Like iterate(), returns the length of the key, 0 at the end, or a negative error. */
  position(cursor: number, flags: number, skip: number, keyBytes: number, end: number): number;
  iterate(cursor: number): number;
  getCurrentValue(cursor: number): number;
  getBufferAddress(bytes: Uint8Array): number;
  lmdbError(status: number): void;
}

const { nativeAddon } = lmdb as unknown as { nativeAddon: NativeAddon };

/** Plain views of lmdb's key buffer, which all environments of a thread share. */
let keyBytes: Uint8Array = new Uint8Array();
let keyWords: Uint32Array = new Uint32Array();

export class NativeCursor implements RecordCursor {
  keyLength = 0;
  valueLength = 0;
  readonly #handle: Handle;
  readonly #address: number;
  /** The end of the scan, after its length. LMDB reads it there at each move. */
  readonly #end = new Uint8Array(new ArrayBuffer(END_BYTES));
  readonly #endLength = new Uint32Array(this.#end.buffer, 0, 1);
  readonly #endAddress = nativeAddon.getBufferAddress(this.#end);
  readonly #found = new Uint8Array(FOUND_BYTES_MAX);
  /** 0 unless the last search was a successful find(). */
  #foundLength = 0;

  constructor(table: DataTable, transaction: object) {
    if (keyBytes.length === 0) findKeyBuffer(table, transaction);
    this.#handle = new nativeAddon.Cursor(table.db, (transaction as Handle).address);
    this.#address = this.#handle.address;
  }

  /**
   * Moves to a key. That is faster than a lookup from the root if the key is on the page of the last one, and faster still
   * if it is the next revision.
   */
  find(key: Uint8Array): boolean {
    const isFound =
      (this.#mayFollow(key) && this.next() && this.#isAt(key)) ||
      this.#position(key, INCLUDE_VALUES | EXACT_MATCH, 0);
    this.#foundLength = isFound && key.length <= FOUND_BYTES_MAX ? key.length : 0;
    for (let i = 0; i < this.#foundLength; i++) this.#found[i] = key[i]!;
    return isFound;
  }

  seek(from: Uint8Array, to: Uint8Array | null): boolean {
    if (to === null) return this.#position(from, INCLUDE_VALUES, 0);
    this.#endLength[0] = to.length;
    this.#end.set(to, LENGTH_BYTES);
    return this.#position(from, INCLUDE_VALUES, this.#endAddress);
  }

  seekBack(key: Uint8Array | null, count: number): boolean {
    return this.#position(key ?? EMPTY, INCLUDE_VALUES | REVERSE, 0, count);
  }

  skip(from: Uint8Array, count: number): boolean {
    return this.#position(from, INCLUDE_VALUES, 0, count);
  }

  next(): boolean {
    return this.#moved(nativeAddon.iterate(this.#address));
  }

  copyKey(into: Uint8Array): void {
    const from = keyBytes;
    for (let i = 0, { keyLength } = this; i < keyLength; i++) into[i] = from[FOUND_KEY_AT + i]!;
  }

  copyValueAgain(): void {
    nativeAddon.getCurrentValue(this.#address);
  }

  close(): void {
    this.#handle.close();
  }

  /** Whether the key is the last one that find() has found, with one byte increased by one. */
  #mayFollow(key: Uint8Array): boolean {
    if (key.length !== this.#foundLength) return false;
    let distance = 0;
    for (let i = 0; i < key.length; i++) distance += (key[i]! - this.#found[i]!) & 0xff;
    return distance === 1;
  }

  #isAt(key: Uint8Array): boolean {
    if (this.keyLength !== key.length) return false;
    const found = keyBytes;
    for (let i = 0; i < key.length; i++) if (key[i] !== found[FOUND_KEY_AT + i]) return false;
    return true;
  }

  #position(key: Uint8Array, flags: number, endAddress: number, skip = 0): boolean {
    this.#foundLength = 0;
    const into = keyBytes;
    for (let i = 0; i < key.length; i++) into[i] = key[i]!;
    return this.#moved(nativeAddon.position(this.#address, flags, skip, key.length, endAddress));
  }

  #moved(returned: number): boolean {
    // Some builds return an error as an unsigned number.
    const result = returned | 0;
    if (result < 0) nativeAddon.lmdbError(result);
    this.keyLength = result;
    this.valueLength = keyWords[0]!;
    return result > 0;
  }
}

/** lmdb does not export its key buffer, but passes it to the encoder of a key. */
function findKeyBuffer(table: DataTable, transaction: object): void {
  const observed = Object.create(table);
  observed.writeKey = (_: Uint8Array, { buffer, byteOffset }: Uint8Array) => {
    keyBytes = new Uint8Array(buffer, byteOffset);
    keyWords = new Uint32Array(buffer, byteOffset, 1);
    return 1;
  };
  observed.getBinaryFast(keyBytes, { transaction });
}
