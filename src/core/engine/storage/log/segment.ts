// Segments, the files of the log: log/0000000001.log and so on. A segment begins with a header block
// and a preamble batch, both written at once when it comes into use; before that it is all zeros.
// A segment is written by one process only: after a restart a new one begins, so old bytes behind
// the log's end can never be taken for new ones.
//
//   0 magic  4 CRC of 8-63  8 format version  12 align  16 cluster id u64  24 node id u64
//   32 segment number u64  40 first sequence u64  48 previous header CRC
//   52 zero, or the first release that reads a later version (newer-data.ts)
//   511 stamp, then zeros up to the alignment

import { newerFormat, RELEASE_BYTES } from '../../../base/newer-data.ts';
import { ByteReader, ByteWriter, WireError } from '../../wire/bytes.ts';
import { crc32c } from '../../wire/crc32c.ts';
import type { Disk, Path } from '../disk.ts';
import { DAMAGE_ADVICE, type Identity, StorageError } from '../log-store.ts';
import { SECTOR_BYTES, stampSector, u32 } from './batch.ts';

export const LOG_DIR: Path = 'log';
export const FORMAT_VERSION = 1;
export const ALIGN_BYTES_MAX = 65_536;

const MAGIC = 0x53544e4b;
const HEADER_BYTES = 64;
/** The offset of the release name. Later format versions must not move this field, the checksum or the version. */
const RELEASE_AT = HEADER_BYTES - RELEASE_BYTES;
const NAME = /^(\d{10})\.log$/;

export interface SegmentHeader {
  readonly alignBytes: number;
  readonly identity: Identity;
  readonly number: number;
  /** The sequence number of the preamble batch. All earlier batches were durable when this segment began. */
  readonly firstSequence: number;
  readonly previousCrc: number;
}

export function segmentPath(number: number): Path {
  return `${LOG_DIR}/${String(number).padStart(10, '0')}.log`;
}

/** Parses a segment's number from its file name; null for other names. */
export function segmentNumber(name: string): number | null {
  const match = NAME.exec(name);
  return match === null ? null : Number(match[1]);
}

export async function segmentNumbers(disk: Disk): Promise<number[]> {
  const numbers = (await disk.list(LOG_DIR)).map(segmentNumber).filter(number => number !== null);
  return numbers.sort((a, b) => a - b);
}

/** A block of `alignBytes` bytes, and the CRC that the segment's batches repeat. */
export function encodeSegmentHeader(header: SegmentHeader): { block: Uint8Array; crc: number } {
  const writer = new ByteWriter(header.alignBytes);
  writer.u32(MAGIC);
  const crcAt = writer.reserve(4);
  writer.u32(FORMAT_VERSION);
  writer.u32(header.alignBytes);
  writer.u64(header.identity.clusterId);
  writer.u64(header.identity.nodeId);
  writer.u64(header.number);
  writer.u64(header.firstSequence);
  writer.u32(header.previousCrc);
  writer.zeros(header.alignBytes - writer.length);
  const crc = crc32c(writer.buffer, 8, HEADER_BYTES);
  writer.patchU32(crcAt, crc);
  const block = writer.view();
  stampSector(block);
  return { block, crc };
}

/**
 * Decodes the header in a segment's first sector; null if it is not intact. Throws for a newer format version, and for
 * an intact header that does not match `expected`, which means a misplaced file. A null identity matches any.
 */
export function decodeSegmentHeader(
  sector: Uint8Array,
  expected: { readonly identity: Identity | null; readonly number: number; readonly name: string },
): { header: SegmentHeader; crc: number } | null {
  if (sector.length < SECTOR_BYTES || u32(sector, 0) !== MAGIC) return null;
  const crc = u32(sector, 4);
  if (crc32c(sector, 8, HEADER_BYTES) !== crc) return null;
  const reader = new ByteReader(sector, 8);
  const version = reader.u32();
  if (version > FORMAT_VERSION) {
    const versions = { found: version, known: FORMAT_VERSION };
    const text = newerFormat(expected.name, versions, sector.subarray(RELEASE_AT));
    throw new StorageError('UNSUPPORTED_VERSION', text);
  }
  const header = readFields(reader, expected.name);
  const identity = expected.identity ?? header.identity;
  const sameNode =
    header.identity.clusterId === identity.clusterId && header.identity.nodeId === identity.nodeId;
  if (!sameNode || header.number !== expected.number) {
    throw new StorageError(
      'CORRUPT',
      `${expected.name} is segment ${header.number} of cluster ${header.identity.clusterId}, node ` +
        `${header.identity.nodeId}; it was copied here from elsewhere. ${DAMAGE_ADVICE}`,
    );
  }
  return { header, crc };
}

function readFields(reader: ByteReader, name: string): SegmentHeader {
  try {
    const alignBytes = reader.u32();
    const identity = { clusterId: reader.u64(), nodeId: reader.u64() };
    const number = reader.u64();
    const firstSequence = reader.u64();
    const previousCrc = reader.u32();
    const aligned = alignBytes > 0 && alignBytes <= ALIGN_BYTES_MAX;
    if (!aligned || alignBytes % SECTOR_BYTES !== 0) throw new WireError('bad alignment');
    return { alignBytes, identity, number, firstSequence, previousCrc };
  } catch (error) {
    throw new StorageError('CORRUPT', `${name} has an invalid header`, { cause: error });
  }
}
