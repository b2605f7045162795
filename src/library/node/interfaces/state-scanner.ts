// The interface of a state that nodes can compare, and its hash function. Nodes of different releases compare their slices,
// so neither the hash nor the size of a slice may change within a cluster format.

import type { Slice } from '../formats/table-commands.ts';

/** The property of a state machine that has a scanner. It is shared by all copies of the package. */
export const SCANNER: unique symbol = Symbol.for('kontiki.scanner');

export const NO_SLICE: Slice = { parts: [], next: null };

export interface StateScanner {
  /** The software that computes the state, with its version, if a report of a difference should name it. */
  readonly engine: string;
  /**
   * @param cursor Null for the first slice.
   * @param share The size of the slice, as a share of the usual one.
   */
  scan(cursor: unknown, share?: number): Slice;
}

const float = new DataView(new ArrayBuffer(8));

/** Adds a 32-bit word to a hash. Each step is a bijection, so a single changed word always changes the hash. */
export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return ((product ^ (product >>> 15)) + 0x7f4a7c15) | 0;
}

/** Adds bytes or a primitive value, with its type. */
export function mixValue(hash: number, value: unknown): number {
  if (typeof value === 'number' && !Number.isNaN(value)) return mixNumber(mix(hash, -1), value);
  if (typeof value === 'bigint' && Number.isSafeInteger(Number(value)))
    return mixNumber(mix(hash, -2), Number(value));
  if (ArrayBuffer.isView(value)) {
    const bytes = value as Uint8Array;
    let mixed = mix(hash, -3);
    for (let i = 0; i < bytes.length; i++) mixed = mix(mixed, Number(bytes[i]));
    return mixed;
  }
  const text = String(value);
  let mixed = mix(hash, typeof value === 'string' ? -4 : -5);
  for (let i = 0; i < text.length; i++) mixed = mix(mixed, text.charCodeAt(i));
  return mixed;
}

function mixNumber(hash: number, value: number): number {
  float.setFloat64(0, value);
  return mix(mix(hash, float.getInt32(0)), float.getInt32(4));
}

/** The work of hashing a value, in units of a small one. */
export function costOf(value: unknown): number {
  if (typeof value === 'string') return 1 + (value.length >> 5);
  return ArrayBuffer.isView(value) ? 1 + (value.byteLength >> 5) : 1;
}
