// Fast UTF-8 for the hot path of commands. TextEncoder allocates each result outside of V8's heap, and TextDecoder moves its
// input there, which costs more than all the rest of a small command.

import { Slab } from './slab.ts';

/** V8 keeps arrays up to this size in its heap. */
export const IN_HEAP_BYTES_MAX = 64;
/** Up to this size, a call of TextDecoder costs more than a loop. */
const SHORT_BYTES_MAX = 16;
const ASCII_MAX = 0x7f;

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const slab = new Slab();

/** Encodes `prefix + text` as UTF-8, in a buffer of its own. The prefix is ASCII. */
export function utf8Of(text: string, prefix = ''): Uint8Array {
  const at = prefix.length;
  if (at + text.length > IN_HEAP_BYTES_MAX) return encoder.encode(prefix + text);
  const bytes = new Uint8Array(at + text.length);
  for (let i = 0; i < at; i++) bytes[i] = prefix.charCodeAt(i);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > ASCII_MAX) return encoder.encode(prefix + text);
    bytes[at + i] = code;
  }
  return bytes;
}

/** Decodes UTF-8 as a TextDecoder does. */
export function textOfUtf8(bytes: Uint8Array): string {
  const isOutsideHeap = bytes.length > IN_HEAP_BYTES_MAX || bytes.byteOffset > 0;
  if (isOutsideHeap && bytes.length > SHORT_BYTES_MAX) return decoder.decode(bytes);
  for (let i = 0; i < bytes.length; i++) if (bytes[i]! > ASCII_MAX) return decoder.decode(bytes);
  return Reflect.apply(String.fromCharCode, null, bytes);
}

/** Encodes text as UTF-8, possibly in a shared buffer. For bytes that are freed together, such as log entries. */
export function packedUtf8Of(text: string): Uint8Array {
  return slab.utf8Of(text);
}
