// Names and ids in binary formats: the length, and a varint for each UTF-16 code unit. For short texts this is quicker
// than UTF-8, and it keeps every string as it is, even one with a lone surrogate.

import type { ByteReader, ByteWriter } from './bytes.ts';

export const SHORT_TEXT_LENGTH_MAX = 1024;

export function writeShortText(writer: ByteWriter, text: string): void {
  writer.varint(text.length);
  for (let i = 0; i < text.length; i++) writer.varint(text.charCodeAt(i));
}

export function readShortText(reader: ByteReader): string {
  const codes = new Array<number>(reader.count(1, SHORT_TEXT_LENGTH_MAX));
  for (let i = 0; i < codes.length; i++) codes[i] = reader.varint();
  return Reflect.apply(String.fromCharCode, null, codes);
}
