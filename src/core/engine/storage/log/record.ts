// Log records, the payload of batches. One stream holds everything that must be durable in order:
// entries, hard states, installed snapshots and compactions.

import type { Entry, HardState, LogId, SnapshotMeta } from '../../raft/types.ts';
import { type ByteReader, type ByteWriter, WireError } from '../../wire/bytes.ts';
import {
  decodeEntries,
  decodeSnapshotMeta,
  encodeEntries,
  encodeSnapshotMeta,
} from '../../wire/entry.ts';

/** A summary of all older segments. Each segment begins with a preamble. */
export interface Preamble {
  readonly hardState: HardState;
  readonly base: SnapshotMeta;
  readonly last: LogId;
}

export type LogRecord =
  /** Appends entries, replacing any existing ones from the first entry's index on. */
  | { readonly kind: 'entries'; readonly entries: readonly Entry[] }
  | { readonly kind: 'hardState'; readonly hardState: HardState }
  /** A received snapshot became the log's base. `keepSuffix` is true if it matched the log, so later entries stay. */
  | { readonly kind: 'install'; readonly meta: SnapshotMeta; readonly keepSuffix: boolean }
  /** The entries up to `meta.last` are no longer needed. */
  | { readonly kind: 'compact'; readonly meta: SnapshotMeta }
  | ({ readonly kind: 'preamble' } & Preamble)
  /** The store was closed cleanly, so all earlier batches are complete. */
  | { readonly kind: 'closed' };

const ENTRIES = 1;
const HARD_STATE = 2;
const INSTALL = 3;
const COMPACT = 4;
const PREAMBLE = 5;
const CLOSED = 6;

export function writeEntriesRecord(
  writer: ByteWriter,
  entries: readonly Entry[],
  from: number,
  to: number,
): void {
  writer.u8(ENTRIES);
  encodeEntries(writer, entries, from, to);
}

export function writeHardStateRecord(writer: ByteWriter, hardState: HardState): void {
  writer.u8(HARD_STATE);
  writeHardState(writer, hardState);
}

export function writeInstallRecord(
  writer: ByteWriter,
  meta: SnapshotMeta,
  keepSuffix: boolean,
): void {
  writer.u8(INSTALL);
  writer.u8(keepSuffix ? 1 : 0);
  encodeSnapshotMeta(writer, meta);
}

export function writeCompactRecord(writer: ByteWriter, meta: SnapshotMeta): void {
  writer.u8(COMPACT);
  encodeSnapshotMeta(writer, meta);
}

export function writePreambleRecord(writer: ByteWriter, preamble: Preamble): void {
  writer.u8(PREAMBLE);
  writeHardState(writer, preamble.hardState);
  encodeSnapshotMeta(writer, preamble.base);
  writer.varint(preamble.last.term);
  writer.varint(preamble.last.index);
}

export function writeClosedRecord(writer: ByteWriter): void {
  writer.u8(CLOSED);
}

function writeHardState(writer: ByteWriter, hardState: HardState): void {
  writer.varint(hardState.currentTerm);
  writer.varint(hardState.votedFor);
  writer.varint(hardState.commitIndex);
}

export function readRecord(reader: ByteReader): LogRecord {
  const kind = reader.u8();
  switch (kind) {
    case ENTRIES:
      return { kind: 'entries', entries: decodeEntries(reader) };
    case HARD_STATE:
      return { kind: 'hardState', hardState: readHardState(reader) };
    case INSTALL: {
      const keepSuffix = reader.bool();
      return { kind: 'install', meta: decodeSnapshotMeta(reader), keepSuffix };
    }
    case COMPACT:
      return { kind: 'compact', meta: decodeSnapshotMeta(reader) };
    case PREAMBLE: {
      const hardState = readHardState(reader);
      const base = decodeSnapshotMeta(reader);
      const last = { term: reader.varint(), index: reader.varint() };
      return { kind: 'preamble', hardState, base, last };
    }
    case CLOSED:
      return { kind: 'closed' };
    default:
      throw new WireError(`unknown kind of log record ${kind}`);
  }
}

function readHardState(reader: ByteReader): HardState {
  const currentTerm = reader.varint();
  const votedFor = reader.varint();
  const commitIndex = reader.varint();
  return { currentTerm, votedFor, commitIndex };
}
