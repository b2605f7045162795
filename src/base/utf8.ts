// Fast UTF-8 encoding for the hot path of commands. TextEncoder allocates each result outside of V8's heap, which costs
// more than all the rest of a small command.

/** V8 keeps arrays up to this size in its heap. */
export const IN_HEAP_BYTES_MAX = 64;
const SLAB_BYTES = 16 * 1024;
const SLAB_CHARACTERS_MAX = 1024;
const BYTES_PER_CHARACTER_MAX = 3;
const ASCII_MAX = 0x7f;

const encoder = new TextEncoder();
let free = new Uint8Array(0);

/** Encodes text as UTF-8, in a buffer of its own. */
export function utf8Of(text: string): Uint8Array {
  if (text.length > IN_HEAP_BYTES_MAX) return encoder.encode(text);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > ASCII_MAX) return encoder.encode(text);
    bytes[i] = code;
  }
  return bytes;
}

/** Encodes text as UTF-8, possibly in a shared buffer. For bytes that are freed together, such as log entries. */
export function packedUtf8Of(text: string): Uint8Array {
  if (text.length > SLAB_CHARACTERS_MAX) return encoder.encode(text);
  if (free.length < BYTES_PER_CHARACTER_MAX * text.length) free = new Uint8Array(SLAB_BYTES);
  const bytes = free.subarray(0, encoder.encodeInto(text, free).written);
  free = free.subarray(bytes.length);
  return bytes;
}
