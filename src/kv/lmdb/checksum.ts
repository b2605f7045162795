// Each record ends with a checksum of its key and value, so that disk corruption is never served as data. LMDB itself
// detects only damage to its page structure.
//
// Every read is verified, so the checksum is fast: it mixes four bytes per invertible step. A change within one
// four-byte word is always detected, and any other change is missed with probability 2^-32.

import { endianness } from 'node:os';
import { BackendError } from '../backend/backend.ts';
import { PrefixViews } from './scratch.ts';

export const CHECKSUM_BYTES = 4;
/** Signed, so that V8 keeps it as an integer and converts nothing in the loops. */
const MULTIPLIER = 0x9e37_79b1 | 0;
/** From this length on, creating a DataView to read whole words pays off. */
const VIEWED_BYTES_MIN = 1024;
const IS_LITTLE_ENDIAN = endianness() === 'LE';

export function checksumOf(key: Uint8Array, value: Uint8Array): number {
  const seed = seedOf(key, value.length);
  return value.length < VIEWED_BYTES_MIN
    ? mixed(value, 0, value.length, seed)
    : mixedLarge(value, seed);
}

function mixedLarge(value: Uint8Array, seed: number): number {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  const whole = value.length & ~3;
  let checksum = seed | 0;
  for (let i = 0; i < whole; i += 4) {
    checksum = Math.imul(checksum ^ view.getInt32(i, true), MULTIPLIER);
    checksum = (checksum << 13) | (checksum >>> 19);
  }
  return mixed(value, whole, value.length, checksum);
}

/**
 * lmdb reads into one shared buffer and overrides its `length` property, which makes access several times slower. These
 * are plain views of the same memory.
 */
let source: Uint8Array = new Uint8Array();
let bytes = source;
let words: Int32Array = new Int32Array();
let prefixes = new PrefixViews(bytes);

/** A plain view of what lmdb has read; good until the next read. */
export function plainView(buffer: Uint8Array): Uint8Array {
  if (buffer === source) return bytes;
  source = buffer;
  bytes = new Uint8Array(buffer.buffer, buffer.byteOffset);
  prefixes = new PrefixViews(bytes);
  const isAligned = IS_LITTLE_ENDIAN && buffer.byteOffset % 4 === 0;
  words = isAligned ? new Int32Array(buffer.buffer, buffer.byteOffset, bytes.length >>> 2) : NONE;
  return bytes;
}
const NONE = new Int32Array();

/** The first bytes of plainView(). */
export function plainPrefix(buffer: Uint8Array, length: number): Uint8Array {
  plainView(buffer);
  return prefixes.of(length);
}

/** Verifies a record of `size` bytes and returns the length of its value. Throws if the checksum does not match. */
export function checkedLength(key: Uint8Array, buffer: Uint8Array, size: number): number {
  plainView(buffer);
  const length = size - CHECKSUM_BYTES;
  const whole = words === NONE ? 0 : length >> 2;
  const checksum = mixedWords(words, whole, seedOf(key, length));
  if (length < 0 || mixed(bytes, 4 * whole, length, checksum) !== wordAt(bytes, length)) {
    throw damaged('a record does not match its checksum');
  }
  return length;
}

/** MULTIPLIER is written out: the bundler turns constants into variables, which would halve this loop's speed. */
function mixedWords(from: Int32Array, count: number, seed: number): number {
  let checksum = seed | 0;
  for (let i = 0; i < count; i++) {
    checksum = Math.imul(checksum ^ from[i]!, -0x61c8_864f);
    checksum = (checksum << 13) | (checksum >>> 19);
  }
  return checksum;
}

export function writeChecksum(checksum: number, into: Uint8Array, at: number): void {
  into[at] = checksum;
  into[at + 1] = checksum >>> 8;
  into[at + 2] = checksum >>> 16;
  into[at + 3] = checksum >>> 24;
}

function seedOf(key: Uint8Array, valueBytes: number): number {
  return mixed(key, 0, key.length, valueBytes);
}

function mixed(from: Uint8Array, at: number, end: number, seed: number): number {
  let checksum = seed;
  let i = at;
  for (; i + 4 <= end; i += 4) {
    checksum = Math.imul(checksum ^ wordAt(from, i), MULTIPLIER);
    checksum = (checksum << 13) | (checksum >>> 19);
  }
  for (; i < end; i++) {
    checksum = Math.imul(checksum ^ from[i]!, MULTIPLIER);
    checksum = (checksum << 13) | (checksum >>> 19);
  }
  return checksum;
}

function wordAt(from: Uint8Array, at: number): number {
  return from[at]! | (from[at + 1]! << 8) | (from[at + 2]! << 16) | (from[at + 3]! << 24);
}

export function damaged(what: string, cause?: unknown): BackendError {
  const text = `the database is damaged: ${what}`;
  return new BackendError(text, { cause, diskProblem: 'damaged' });
}
