// The format of a log segment:
//
//     "KONTIKI-LOG\n" version(1) body crc(4)
//
// The body is compressed. It has the header as JSON with its length, and the entries as in the log (core/engine/wire/entry.ts).
// The CRC-32C covers everything before it.

import { concatBytes, textOf, viewOf } from '../../../../core/base/bytes.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import { newerFormat } from '../../../../core/base/newer-data.ts';
import type { Entry } from '../../../../core/engine/raft/types.ts';
import { ByteReader, ByteWriter } from '../../../../core/engine/wire/bytes.ts';
import { crc32c } from '../../../../core/engine/wire/crc32c.ts';
import { decodeEntries, encodeEntries } from '../../../../core/engine/wire/entry.ts';
import { compress, decompress } from '../compression.ts';

/** The property names are stored. */
interface SegmentHeader {
  /** The chain and the file name, so that the checksum covers them. */
  readonly path: string;
  /** The version of SQLite on the node that has stored it. */
  readonly engine: string;
  /** Milliseconds since 1970. */
  readonly storedAt: number;
}

export interface SegmentContent extends SegmentHeader {
  readonly entries: readonly Entry[];
}

const encoder = new TextEncoder();
const MAGIC = encoder.encode('KONTIKI-LOG\n');
const VERSION = 1;
const CRC_BYTES = 4;
const BODY_BYTES_MAX = 128 * 1024 * 1024;

export async function encodeSegment({ entries, ...header }: SegmentContent): Promise<Uint8Array> {
  const body = new ByteWriter();
  body.bytes(encoder.encode(JSON.stringify(header)));
  encodeEntries(body, entries);
  const head = Uint8Array.of(...MAGIC, VERSION);
  const bytes = concatBytes([head, await compress(body.view()), new Uint8Array(CRC_BYTES)]);
  const end = bytes.length - CRC_BYTES;
  viewOf(bytes).setUint32(end, crc32c(bytes, 0, end), true);
  return bytes;
}

/** Decodes a segment of the stored log. Throws STORAGE_CORRUPT or STORAGE_VERSION. */
export async function decodeSegment(bytes: Uint8Array, path: string): Promise<SegmentContent> {
  const damaged = (why: string) =>
    new KontikiError('STORAGE_CORRUPT', 'not-applied', `the segment ${path} is damaged: ${why}.`);
  const from = MAGIC.length + 1;
  const end = bytes.length - CRC_BYTES;
  if (end < from || MAGIC.some((byte, i) => byte !== bytes[i]))
    throw damaged('it does not begin like a segment');
  const found = bytes[MAGIC.length]!;
  if (found > VERSION) {
    const text = newerFormat(path, { found, known: VERSION }, bytes.subarray(from));
    throw new KontikiError('STORAGE_VERSION', 'not-applied', text);
  }
  if (viewOf(bytes).getUint32(end, true) !== crc32c(bytes, 0, end))
    throw damaged('it does not match its checksum');
  const content = await decodeBody(bytes.subarray(from, end)).catch(() => null);
  if (content === null) throw damaged('its content is invalid');
  if (content.path !== path) throw damaged('it was stored under another name');
  return content;
}

async function decodeBody(bytes: Uint8Array): Promise<SegmentContent> {
  const body = new ByteReader(await decompress(bytes, BODY_BYTES_MAX));
  return { ...JSON.parse(textOf(body.bytes())), entries: decodeEntries(body) };
}

export function isDamage(error: unknown): error is KontikiError {
  return error instanceof KontikiError && error.code === 'STORAGE_CORRUPT';
}
