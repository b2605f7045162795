// The store's counters, kept in one record that changes with every batch of commands.

import { newerFormat } from '../../../core/base/newer-data.ts';
import { BackendError } from '../backend/backend.ts';
import { RecordReader, type RecordWriter } from '../bytes.ts';
import type { Revision } from './record.ts';

/** The key of the store's state in the table META. */
export const STATE_KEY: Uint8Array = new TextEncoder().encode('state');
const RECORD_BYTES_MAX = 64;
const RECORD_BYTES_MIN = 7;
const FORMAT_VERSION = 1;

export interface StoreState {
  /** Main revision of the last change. An empty store is at 1. */
  revision: number;
  /** Reads below it are refused; -1 before the first compaction. */
  compactRevision: number;
  /**
   * The position up to which superseded records are physically removed. This lags behind compaction; what clients see
   * depends only on compactRevision.
   */
  sweptTo: Revision;
  /** The compaction whose removals are all done; -1 when there was none. */
  sweptRevision: number;
  /** The number of entries in the DEAD table. If it is 0, a put of a new key skips the lookup there. */
  deadCount: number;
}

export function initialState(): StoreState {
  return {
    revision: 1,
    compactRevision: -1,
    sweptTo: { main: 0, sub: 0 },
    sweptRevision: -1,
    deadCount: 0,
  };
}

export function encodeState(state: StoreState, writer: RecordWriter): Uint8Array {
  writer.begin(RECORD_BYTES_MAX);
  writer.byte(FORMAT_VERSION);
  writer.varint(state.revision);
  writer.varint(state.compactRevision + 1);
  writer.varint(state.sweptTo.main);
  writer.varint(state.sweptTo.sub);
  writer.varint(state.sweptRevision + 1);
  writer.varint(state.deadCount);
  return writer.end();
}

export function decodeState(bytes: Uint8Array): StoreState {
  const reader = new RecordReader();
  reader.reset(bytes);
  const version = reader.byte();
  if (version > FORMAT_VERSION) {
    const versions = { found: version, known: FORMAT_VERSION };
    const text = newerFormat('the store in the database', versions, bytes.subarray(1));
    throw new BackendError(text, { diskProblem: 'version' });
  }
  const state = {
    revision: reader.varint(),
    compactRevision: reader.varint() - 1,
    sweptTo: { main: reader.varint(), sub: reader.varint() },
    sweptRevision: reader.varint() - 1,
    deadCount: reader.varint(),
  };
  if (bytes.length >= RECORD_BYTES_MIN && Number.isSafeInteger(state.deadCount)) return state;
  const text = 'the database is damaged: the counters of the store are invalid';
  throw new BackendError(text, { diskProblem: 'damaged' });
}
