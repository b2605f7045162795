// Text files as editors and shells save them.

/** Decodes UTF-8, or UTF-16 with a byte-order mark, which Windows PowerShell writes. Drops byte-order marks. */
export function decodeText(bytes: Uint8Array): string {
  const isLittleEndian = bytes[0] === 0xff && bytes[1] === 0xfe;
  const isUtf16 = isLittleEndian || (bytes[0] === 0xfe && bytes[1] === 0xff);
  const text = isUtf16 ? decodeUtf16(bytes, isLittleEndian) : new TextDecoder().decode(bytes);
  // Concatenated files have a mark in the middle too.
  return text.replaceAll('\ufeff', '');
}

/** Unlike a TextDecoder, keeps lone surrogates and ignores an odd last byte. */
function decodeUtf16(bytes: Uint8Array, isLittleEndian: boolean): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length >> 1 }, (_, i) =>
    String.fromCharCode(view.getUint16(2 * i, isLittleEndian)),
  ).join('');
}

/** The trimmed lines that are neither blank nor comments. */
export function secretLines(text: string): string[] {
  const lines = linesOf(text);
  const plain = lines.filter(line => !line.startsWith('#'));
  // A generated password may begin with `#`.
  return plain.length > 0 ? plain : lines;
}

export function linesOf(text: string): string[] {
  return [...new Set(text.split('\n').map(line => line.trim()))].filter(line => line !== '');
}
