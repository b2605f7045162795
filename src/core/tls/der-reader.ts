// A DER reader for the few fields of certificates and revocation lists that Node does not expose.

import { Tag } from './der.ts';

export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
  /** Tag, length and content. */
  readonly encoded: Buffer;
}

const BMP_STRING = 0x1e;

/** Splits concatenated values, such as the content of a sequence. Throws if a value is cut short. */
export function readValues(bytes: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes.readUInt8(at + 1);
    const lengthBytes = first < 0x80 ? 0 : first - 0x80;
    const start = at + 2 + lengthBytes;
    const end = start + (first < 0x80 ? first : bytes.readUIntBE(at + 2, lengthBytes));
    if (end > bytes.length) throw new Error('a value is cut short');
    const content = bytes.subarray(start, end);
    const encoded = bytes.subarray(at, end);
    values.push({ tag: bytes[at]!, content, encoded });
    at = end;
  }
  return values;
}

/** The values in a sequence. Throws if the value is no sequence. */
export function readSequence(value: DerValue | undefined): DerValue[] {
  if (value?.tag !== Tag.sequence) throw new Error('a sequence is missing');
  return readValues(value.content);
}

/** Decodes a time into milliseconds since 1970; null for a value that is not a time. */
export function readTime(value: DerValue | undefined): number | null {
  if (value?.tag !== Tag.shortTime && value?.tag !== Tag.longTime) return null;
  const text = value.content.toString('latin1');
  const century = value.tag === Tag.longTime ? '' : text < '50' ? '20' : '19';
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/;
  const ms = Date.parse((century + text).replace(parts, '$1-$2-$3T$4:$5:$6Z'));
  if (Number.isNaN(ms)) throw new Error('a time is malformed');
  return ms;
}

/** A distinguished name as a map key. As in RFC 5280, string type, case and repeated spaces do not count. */
export function readName(name: DerValue | undefined): string {
  const attributes = readSequence(name).flatMap(set => readValues(set.content).map(readSequence));
  return JSON.stringify(
    attributes.map(([type, value]) => [type?.content.toString('hex'), value && foldedText(value)]),
  );
}

function foldedText({ tag, content }: DerValue): string {
  const text =
    tag === BMP_STRING
      ? Buffer.from(content).swap16().toString('utf16le')
      : content.toString(tag === Tag.utf8 ? 'utf8' : 'latin1');
  return text.trim().replace(/\s+/g, ' ').toLowerCase();
}
