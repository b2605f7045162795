// A record of the journal in the checkpoint store (README.md). This is a stored format:
//
//   version (1 byte), cluster, after, covered, bytes (varints), a run of entries (wire/entry.ts), outcomes, CRC-32C of all that
//
// The outcomes are optional: code (4 bytes), after, upTo - after, a count, and each refused index less the previous one (varints).
// From cluster format 9 on, `results` (4 bytes) may follow.

import { newerFormat } from '../../../core/base/newer-data.ts';
import type { Entry, LogIndex } from '../../../core/engine/raft/types.ts';
import { ByteReader, ByteWriter } from '../../../core/engine/wire/bytes.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import { decodeEntries, encodeEntries } from '../../../core/engine/wire/entry.ts';
import type { Outcomes } from '../../node/formats/outcomes.ts';
import type { JournalRecord } from '../../stores/checkpoint-options.ts';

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

export interface StoredOutcomes extends Outcomes {
  /** The `codeChecksum` of the leader's state machine. */
  readonly code: number;
  /** The checksum of the leader's results at `upTo` (agreement/state-record.ts). */
  readonly results?: number | undefined;
}

export interface DecodedRecord extends RecordHeader {
  /** Empty in a fence, and in a record that only adds outcomes. */
  readonly entries: readonly Entry[];
  /** Those of earlier commands, since a command is applied only after its record is stored. */
  readonly outcomes?: StoredOutcomes;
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
  const { sequence, cluster, after, covered, bytes, entries, outcomes } = record;
  const writer = new ByteWriter();
  writer.u8(VERSION);
  for (const value of [cluster, after, covered, bytes]) writer.varint(value);
  encodeEntries(writer, entries);
  if (outcomes !== undefined) encodeOutcomes(writer, outcomes);
  writer.u32(crc32c(writer.view()));
  return { sequence, data: writer.view() };
}

/** Decodes a record of the journal. Throws for the record of a newer release. */
export function decodeRecord({ sequence, data }: JournalRecord): DecodedRecord {
  const end = data.length - CHECKSUM_BYTES;
  if (end < 1 || new ByteReader(data, end).u32() !== crc32c(data, 0, end))
    return { ...EMPTY_HEAD, sequence, entries: [] };
  const reader = new ByteReader(data, 0, end);
  const found = reader.u8();
  if (found > VERSION)
    throw new Error(newerFormat('the journal', { found, known: VERSION }, data.subarray(1)));
  const cluster = reader.varint();
  const after = reader.varint();
  const covered = reader.varint();
  const bytes = reader.varint();
  const entries = decodeEntries(reader);
  const record = {
    sequence,
    cluster,
    after,
    last: after + entries.length,
    covered,
    bytes,
    entries,
  };
  return reader.remaining === 0 ? record : { ...record, outcomes: decodeOutcomes(reader) };
}

function encodeOutcomes(writer: ByteWriter, outcomes: StoredOutcomes): void {
  const { code, after, upTo, refused, results } = outcomes;
  writer.u32(code);
  for (const value of [after, upTo - after, refused.length]) writer.varint(value);
  for (const [i, index] of refused.entries()) writer.varint(index - (refused[i - 1] ?? after));
  if (results !== undefined) writer.u32(results);
}

function decodeOutcomes(reader: ByteReader): StoredOutcomes {
  const code = reader.u32();
  const after = reader.varint();
  const upTo = after + reader.varint();
  const refused: LogIndex[] = [];
  for (let left = reader.varint(); left > 0; left--)
    refused.push((refused.at(-1) ?? after) + reader.varint());
  return { code, after, upTo, refused, ...(reader.remaining > 0 && { results: reader.u32() }) };
}

/** The journal within a checkpoint that is set aside: each record's sequence number, length (varints) and bytes. */
export function encodeJournal(records: readonly DecodedRecord[]): Uint8Array {
  const writer = new ByteWriter();
  for (const record of records) {
    writer.varint(record.sequence);
    writer.bytes(encodeRecord(record).data);
  }
  return writer.view();
}

export function decodeJournal(bytes: Uint8Array): DecodedRecord[] {
  const reader = new ByteReader(bytes);
  const records: DecodedRecord[] = [];
  while (reader.remaining > 0)
    records.push(decodeRecord({ sequence: reader.varint(), data: reader.bytes() }));
  return records;
}
