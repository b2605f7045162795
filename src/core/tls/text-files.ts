// Text files with secrets and certificates.

import { encodingOf } from '../base/text-encoding.ts';

/** Decodes a text file in UTF-8 or UTF-16. Drops all byte-order marks, because concatenated files have one in the middle too. */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  // A Unix tool may have appended a line break of one byte to UTF-16.
  const whole = encoding === 'utf-8' ? bytes : bytes.subarray(0, bytes.length & ~1);
  return new TextDecoder(encoding).decode(whole).replaceAll('\ufeff', '');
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
