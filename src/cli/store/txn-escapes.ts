// The escapes of a double-quoted word in a transaction. They are those of Go, which etcdctl uses.

import { printable } from '../terminal/table.ts';

const HEX = '[\\da-fA-F]';
const SURROGATE_PAIR = `u[dD][89abAB]${HEX}{2}\\\\u[dD][c-fC-F]${HEX}{2}`;
const ESCAPE = new RegExp(
  `\\\\(${SURROGATE_PAIR}|u${HEX}{4}|U${HEX}{8}|x${HEX}{2}|[0-3][0-7]{2}|.)`,
  'gs',
);
const CONTROLS: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 };
/** These stand for themselves after a backslash, in Go, JSON or the shell. */
const LITERALS = '\\"\'/$` ';

/** Resolves the escapes in a word. Returns bytes, because `\xff` is not text. Throws an Error for an unknown escape. */
export function unescapeWord(word: string): Uint8Array {
  // No escape is shorter than its value.
  const bytes = Buffer.alloc(Buffer.byteLength(word));
  let read = 0;
  let written = 0;
  for (const match of word.matchAll(ESCAPE)) {
    written += bytes.write(word.slice(read, match.index), written);
    const value = valueOfEscape(match[1]!);
    if (typeof value === 'number') bytes[written++] = value;
    else written += bytes.write(value, written);
    read = match.index + match[0].length;
  }
  written += bytes.write(word.slice(read), written);
  return bytes.subarray(0, written);
}

/** A number is one byte. */
function valueOfEscape(name: string): string | number {
  if (name.length === 1) {
    const value = LITERALS.includes(name) ? name : CONTROLS[name];
    if (value !== undefined) return value;
    throw new Error(`\\${printable(name)} is not a valid escape; write \\\\ for a backslash`);
  }
  if (name.startsWith('x')) return Number.parseInt(name.slice(1), 16);
  if (/^\d/.test(name)) return Number.parseInt(name, 8);
  if (name.includes('\\')) return JSON.parse(`"\\${name}"`) as string;
  const code = Number.parseInt(name.slice(1), 16);
  if (code <= 0x10ffff && (code < 0xd800 || code > 0xdfff)) return String.fromCodePoint(code);
  throw new Error(`\\${name} is not a Unicode character`);
}
