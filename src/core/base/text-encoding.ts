// Text as editors and shells save it: UTF-8, or UTF-16 with a byte-order mark, which Windows PowerShell writes.

/** The label for a TextDecoder, from the first two bytes of a text. */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** Removes the byte-order mark. Invalid bytes throw a TypeError if `fatal` is set, and become U+FFFD otherwise. */
export function decodeText(bytes: Uint8Array, { fatal = false } = {}): string {
  return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes);
}
