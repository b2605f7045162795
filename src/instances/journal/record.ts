// A record of the journal in the checkpoint store (docs/internals/acknowledging.md). This is a stored format:
//
//   version (1 byte), cluster, after, covered, bytes (varints), a run of entries (wire/entry.ts), CRC-32C of all that

import { newerFormat } from '../../base/newer-data.ts';
import type { Entry, LogIndex } from '../../raft/types.ts';
import type { JournalRecord } from '../../stores/checkpoint-options.ts';
import { ByteReader, ByteWriter } from '../../wire/bytes.ts';
import { crc32c } from '../../wire/crc32c.ts';
import { decodeEntries, encodeEntries } from '../../wire/entry.ts';

export interface RecordHeader {
  readonly sequence: number;
  /** The cluster that wrote the record. 0 for a damaged record, and for the head of an empty journal. */
  readonly cluster: number;
  /** The record has the entries above `after`, up to `last`. Both are 0 in a fence, which a cluster writes before it starts. */
  readonly after: LogIndex;
  readonly last: LogIndex;
  /** The newest checkpoint makes the records up to this sequence number needless. */
  readonly covered: number;
  /** The size of the journal after `covered`. */
  readonly bytes: number;
}

export interface DecodedRecord extends RecordHeader {
  readonly entries: readonly Entry[];
}

export const EMPTY_HEAD: RecordHeader = {
  sequence: 0,
  cluster: 0,
  after: 0,
  last: 0,
  covered: 0,
  bytes: 0,
};

const VERSION = 1;
const CHECKSUM_BYTES = 4;

export function encodeRecord(record: DecodedRecord): JournalRecord {
  const { sequence, cluster, after, covered, bytes, entries } = record;
  const writer = new ByteWriter();
  writer.u8(VERSION);
  for (const value of [cluster, after, covered, bytes]) writer.varint(value);
  encodeEntries(writer, entries);
  writer.u32(crc32c(writer.view()));
  return { sequence, data: writer.view() };
}

/** Throws for the record of a newer release. */
export function decodeRecord({ sequence, data }: JournalRecord): DecodedRecord {
  const end = data.length - CHECKSUM_BYTES;
  if (end < 1 || new ByteReader(data, end).u32() !== crc32c(data, 0, end))
    return { ...EMPTY_HEAD, sequence, entries: [] };
  const reader = new ByteReader(data, 0, end);
  const found = reader.u8();
  if (found > VERSION)
    throw new Error(newerFormat('the journal', { found, known: VERSION }, data.subarray(1)));
  const [cluster, after] = [reader.varint(), reader.varint()];
  const [covered, bytes] = [reader.varint(), reader.varint()];
  const entries = decodeEntries(reader);
  return { sequence, cluster, after, last: after + entries.length, covered, bytes, entries };
}
