// CRC-32C (Castagnoli), the checksum of frames, log batches and snapshot blocks. It runs over every
// byte that is logged or sent, so it takes sixteen bytes a step from sixteen tables (16 KiB), and
// large arrays are folded first.

import { folded, WORD_BYTES } from './fold.ts';

const POLYNOMIAL = 0x82f63b78;
const SLICES = 16;
/** Below this, folding saves less than it costs. */
const FOLDED_BYTES_MIN = 5 * 1024;

/** Table k at offset 256*k: the effect of a byte that is followed by k zero bytes. */
const TABLE = buildTable();

/**
 * Builds the table in short passes: one long loop would start V8's optimizing compiler, which maps 5 MB per process.
 */
function buildTable(): Int32Array {
  const table = new Int32Array(256 * SLICES);
  let slice = Int32Array.from({ length: 256 }, (_, byte) => byte);
  for (let bit = 0; bit < 8; bit++) slice = slice.map(afterZeroBit);
  table.set(slice);
  for (let k = 1; k < SLICES; k++) {
    slice = slice.map(crc => (crc >>> 8) ^ table[crc & 0xff]!);
    table.set(slice, 256 * k);
  }
  return table;
}

function afterZeroBit(crc: number): number {
  return crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
}

/**
 * The checksum of bytes[from, to) as an unsigned number. `previous` continues an earlier call, as if
 * the bytes of both had been one array.
 */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length, previous = 0): number {
  if (to - from < FOLDED_BYTES_MIN) return byTables(bytes, from, to, previous);
  const end = to - ((to - from) % WORD_BYTES);
  const short = folded(bytes.subarray(from, end), ~previous);
  if (short === null) return byTables(bytes, from, to, previous);
  return byTables(bytes, end, to, byTables(short, 0, short.length, ~0));
}

function byTables(bytes: Uint8Array, from: number, to: number, previous: number): number {
  const t = TABLE;
  let crc = ~previous;
  let i = from;
  for (const end = to - 15; i < end; i += 16) {
    const word =
      crc ^ (bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24));
    crc =
      t[3840 + (word & 0xff)]! ^
      t[3584 + ((word >>> 8) & 0xff)]! ^
      t[3328 + ((word >>> 16) & 0xff)]! ^
      t[3072 + (word >>> 24)]! ^
      t[2816 + bytes[i + 4]!]! ^
      t[2560 + bytes[i + 5]!]! ^
      t[2304 + bytes[i + 6]!]! ^
      t[2048 + bytes[i + 7]!]! ^
      t[1792 + bytes[i + 8]!]! ^
      t[1536 + bytes[i + 9]!]! ^
      t[1280 + bytes[i + 10]!]! ^
      t[1024 + bytes[i + 11]!]! ^
      t[768 + bytes[i + 12]!]! ^
      t[512 + bytes[i + 13]!]! ^
      t[256 + bytes[i + 14]!]! ^
      t[bytes[i + 15]!]!;
  }
  for (; i < to; i++) crc = (crc >>> 8) ^ t[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
}

/** The most zeros that one call of crc32cZeros() covers. */
export const ZEROS_MAX = 511;

/** The effect of n zero bytes on each of the 32 bits of a checksum: row n, one column per bit. */
const ZEROS = new Int32Array((ZEROS_MAX + 1) * 32);

/** A row is filled at its first use. Each bit is the next higher one after a zero bit, so no column is 0. */
function fillZeros(count: number): void {
  let crc = ~byTables(new Uint8Array(count), 0, count, ~(1 << 31));
  for (let bit = 31; bit >= 0; bit--) {
    ZEROS[count * 32 + bit] = crc;
    crc = afterZeroBit(crc);
  }
}

/** As crc32c() over `count` zero bytes, at most ZEROS_MAX, in a time that does not depend on it. */
export function crc32cZeros(count: number, previous: number): number {
  const row = count * 32;
  if (ZEROS[row] === 0) fillZeros(count);
  let rest = ~previous;
  let crc = 0;
  for (let bit = 0; rest !== 0; bit++) {
    crc ^= ZEROS[row + bit]! & -(rest & 1);
    rest >>>= 1;
  }
  return ~crc >>> 0;
}
