// lmdb reads into one shared buffer and overrides its `length` property, which makes access several times slower. These
// are plain views of the same memory.

import { PrefixViews } from './scratch.ts';

const IS_LITTLE_ENDIAN = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;
const NONE = new Int32Array();

let source: Uint8Array = new Uint8Array();
let bytes = source;
let words: Int32Array = new Int32Array();
let prefixes = new PrefixViews(bytes);
/** The size of `source` if that is known to be the shared buffer, and otherwise 0. */
let capacity = 0;

/** Only lmdb's shared buffer has this property. */
type SharedBuffer = Uint8Array & { readonly maxLength?: number };

/** The buffer into which a native cursor has copied a record of this size, or null if it did not fit or is unknown. */
export function sharedBufferWith(size: number): Uint8Array | null {
  return capacity > 0 && size <= capacity ? source : null;
}

/**
 * Forgets the buffer that is shared with lmdb. Any read of a larger record makes lmdb replace its buffer, so call this when
 * other code may have read.
 */
export function forgetSharedBuffer(): void {
  capacity = 0;
}

/** A plain view of what lmdb has read; good until the next read. */
export function plainView(buffer: Uint8Array): Uint8Array {
  if (capacity === 0 || buffer !== source) capacity = (buffer as SharedBuffer).maxLength ?? 0;
  if (buffer === source) return bytes;
  source = buffer;
  bytes = new Uint8Array(buffer.buffer, buffer.byteOffset);
  prefixes = new PrefixViews(bytes);
  const isAligned = IS_LITTLE_ENDIAN && buffer.byteOffset % 4 === 0;
  words = isAligned ? new Int32Array(buffer.buffer, buffer.byteOffset, bytes.length >>> 2) : NONE;
  return bytes;
}

/** The first bytes of plainView(). */
export function plainPrefix(buffer: Uint8Array, length: number): Uint8Array {
  plainView(buffer);
  return prefixes.of(length);
}

/** The last plainView() as little-endian words. Empty if it can't be read that way. */
export function plainWords(): Int32Array {
  return words;
}
