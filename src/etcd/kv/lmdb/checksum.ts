// Each record ends with a checksum of its key and value, so that disk corruption is never served as data. LMDB itself
// detects only damage to its page structure.
//
// Every read is verified, so the checksum is fast: it mixes four bytes per invertible step. A change within one
// four-byte word is always detected, and any other change is missed with probability 2^-32.

import { BackendError } from '../backend/backend.ts';
import { plainView, plainWords } from './shared-buffer.ts';

export const CHECKSUM_BYTES = 4;
/** Signed, so that V8 keeps it as an integer and converts nothing in the loops. */
const MULTIPLIER = 0x9e37_79b1 | 0;
/** MULTIPLIER times this is 1, modulo 2^32. */
const INVERSE = 0x0e8b_2f51;
/** From this length on, creating a DataView to read whole words pays off. */
const VIEWED_BYTES_MIN = 1024;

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

/** Verifies a record of `size` bytes and returns the length of its value. Throws if the checksum does not match. */
export function checkedLength(key: Uint8Array, buffer: Uint8Array, size: number): number {
  if (!isIntact(key, buffer, size)) throw damaged('a record does not match its checksum');
  return size - CHECKSUM_BYTES;
}

export function isIntact(key: Uint8Array, buffer: Uint8Array, size: number): boolean {
  const bytes = plainView(buffer);
  const words = plainWords();
  const length = size - CHECKSUM_BYTES;
  const whole = words.length === 0 ? 0 : length >> 2;
  const half = whole >> 1;
  const afterHalves = unmixed(bytes, 8 * half, length, wordAt(bytes, length));
  return length >= 0 && halvesMeet(words, half, seedOf(key, length), afterHalves);
}

/**
 * Whether mixing `2 * half` words into `first` gives `last`. Each step waits for the one before it, so this mixes one half
 * and undoes the other, which the processor does at the same time. The multipliers are written out: the bundler turns
 * constants into variables, which would halve this loop's speed.
 */
function halvesMeet(from: Int32Array, half: number, first: number, last: number): boolean {
  let forward = first | 0;
  let backward = last | 0;
  for (let i = 0, j = (2 * half - 1) | 0; i < half; i++, j--) {
    forward = Math.imul(forward ^ from[i]!, -0x61c8_864f);
    forward = (forward << 13) | (forward >>> 19);
    backward = Math.imul((backward >>> 13) | (backward << 19), 0x0e8b_2f51) ^ from[j]!;
  }
  return forward === backward;
}

/** The inverse of mixed(): returns the seed that leads to `checksum`. */
function unmixed(from: Uint8Array, at: number, end: number, checksum: number): number {
  let seed = checksum;
  let i = end;
  while (i > at) {
    const isWord = (i - at) % 4 === 0;
    i -= isWord ? 4 : 1;
    seed = Math.imul((seed >>> 13) | (seed << 19), INVERSE) ^ (isWord ? wordAt(from, i) : from[i]!);
  }
  return seed;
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
