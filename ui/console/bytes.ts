// Keys and values are bytes. This file converts them to text that shows every byte, and back.

import type { Base64 } from '../../src/shared/console/api.ts';

/** Control and formatting characters, such as those that reverse the direction of text. Joiners are part of emoji. */
const INVISIBLE = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\u2028\u2029]/gu;
const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function bytesOf(base64: Base64): Uint8Array {
  try {
    return Uint8Array.from(atob(base64), char => char.charCodeAt(0));
  } catch {
    // Somebody has edited the URL. The API refuses it with a message.
    return new Uint8Array();
  }
}

export function base64Of(value: Uint8Array | string): Base64 {
  const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value;
  return btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
}

/** Null unless the bytes are UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  try {
    return strict.decode(bytes);
  } catch {
    return null;
  }
}

/** Replaces invisible characters by their escapes. */
export function visible(text: string, keepsLines = false): string {
  return text.replace(INVISIBLE, char => {
    if (keepsLines && (char === '\n' || char === '\t')) return char;
    const code = char.codePointAt(0)!;
    return code < 256 ? `\\x${hex(code)}` : `\\u{${code.toString(16)}}`;
  });
}

/** The bytes as readable text, with escapes for all that is not. A character that was cut off at the end is dropped. */
export function display(bytes: Uint8Array, keepsLines = false, mayBeCut = false): string {
  const cuts = mayBeCut ? [0, 1, 2, 3] : [0];
  const text = cuts.map(cut => textOf(bytes.subarray(0, bytes.length - cut))).find(t => t !== null);
  const escaped = (byte: number) => (byte < 128 ? String.fromCharCode(byte) : `\\x${hex(byte)}`);
  return visible(text ?? Array.from(bytes, escaped).join(''), keepsLines);
}

/** A key, without its first `skippedBytes`. */
export function keyText(key: Base64, skippedBytes = 0): string {
  return display(bytesOf(key).subarray(skippedBytes));
}

/** Whether a text field can hold the text without changing or hiding any of it. It turns CR LF into LF. */
export function isPlainText(text: string | null): text is string {
  return text !== null && visible(text, true) === text;
}

export function hexLines(bytes: Uint8Array, isAnnotated: boolean): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const line = [...bytes.subarray(at, at + 16)];
    const digits = line.map(hex).join(' ');
    const ascii = String.fromCharCode(...line.map(byte => (byte >= 32 && byte < 127 ? byte : 46)));
    const offset = at.toString(16).padStart(5, '0');
    lines.push(isAnnotated ? `${offset}  ${digits.padEnd(47)}  ${ascii}` : digits);
  }
  return lines.join('\n');
}

/** Null unless the text is pairs of hexadecimal digits. */
export function parseHex(text: string): Uint8Array | null {
  const digits = text.replace(/\s/g, '');
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return null;
  return Uint8Array.from(digits.match(/../g) ?? [], pair => Number.parseInt(pair, 16));
}

const INDENT_MAX = 20;

/** Indents JSON without parsing its values, which would round large numbers. Null if the text is not JSON. */
export function indentJson(text: string): string | null {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`;
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, token => {
    if (token[0] === '"') return token;
    if (token === ':') return ': ';
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    else if (token !== ',') return token.replace(/\s/g, '');
    return token === '}' || token === ']' ? newLine() + token : token + newLine();
  });
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, '0');
}
