// A hash over all that is readable up to a revision, equal on every member and backend. Members
// sweep compacted versions away at different times, so each record is hashed by itself and the
// hashes are added up: what is hidden but still there can then be subtracted when it is met.

import { type Snapshot, Table } from '../backend/backend.ts';
import { EMPTY, successor } from '../bytes.ts';
import type { Job, JobPosition } from '../job.ts';
import {
  decodeRecord,
  type LogRecord,
  type Revision,
  readRevisionKey,
  revisionKey,
  revisionLookup,
} from './record.ts';
import type { StoreState } from './store-state.ts';

/** From this length on, it is faster to copy bytes to a place where they can be read as whole words. */
const COPIED_BYTES_MIN = 128;
const COPY = new Uint8Array(8192);
const COPY_WORDS = new DataView(COPY.buffer);

export interface HashResult {
  readonly hash: number;
  readonly compactRevision: number;
  /** The revision that was hashed. */
  readonly hashRevision: number;
}

/** Hashes in slices, over a snapshot that it releases at the end. */
export class HashJob implements Job<HashResult> {
  readonly #snapshot: Snapshot;
  readonly #state: StoreState;
  readonly #revision: number;
  #next: Uint8Array | null = EMPTY;
  #sum = 0;

  /** `state` is that of the snapshot; `revision` is readable in it. */
  constructor(snapshot: Snapshot, state: StoreState, revision: number) {
    this.#snapshot = snapshot;
    this.#state = state;
    this.#revision = revision;
  }

  get position(): JobPosition {
    return [this.#next];
  }

  /** Hashes about `budget` records; the result when all are done, null before. */
  step(budget: number): HashResult | null {
    if (this.#next !== null) this.#hashFrom(this.#next, budget);
    if (this.#next !== null) return null;
    this.abandon();
    return {
      hash: this.#sum >>> 0,
      compactRevision: this.#state.compactRevision,
      hashRevision: this.#revision,
    };
  }

  abandon(): void {
    this.#snapshot.release();
    this.#next = null;
  }

  #hashFrom(from: Uint8Array, budget: number): void {
    const cursor = this.#snapshot.peekScan(Table.LOG, from, revisionKey(this.#revision + 1, 0));
    try {
      let left = budget;
      for (; left > 0 && cursor.next(); left--)
        this.#add(readRevisionKey(cursor.key), decodeRecord(cursor.value));
      this.#next = left > 0 ? null : successor(cursor.key);
    } finally {
      cursor.close();
    }
  }

  #add(revision: Revision, record: LogRecord): void {
    const { compactRevision, sweptTo } = this.#state;
    const isHidden = record.isTombstone && revision.main < compactRevision;
    if (!isHidden) this.#sum = (this.#sum + hashRecord(revision, record)) | 0;
    const isSwept =
      revision.main < sweptTo.main ||
      (revision.main === sweptTo.main && revision.sub < sweptTo.sub);
    if (revision.main <= compactRevision && !isSwept) this.#subtract(record.previous);
  }

  /** Subtracts a compacted version that has not been swept yet. Compacted tombstones were never added. */
  #subtract(place: Revision): void {
    if (place.main === 0) return;
    const bytes = this.#snapshot.peek(Table.LOG, revisionLookup(place.main, place.sub));
    if (bytes === undefined) return;
    const record = decodeRecord(bytes);
    if (!record.isTombstone) this.#sum = (this.#sum - hashRecord(place, record)) | 0;
  }
}

function hashRecord(revision: Revision, record: LogRecord): number {
  let hash = record.isTombstone ? 0x9747b28c : 0x1b873593;
  hash = mix(hash, revision.main | 0);
  hash = mix(hash, Math.floor(revision.main / 0x1_0000_0000));
  hash = mix(hash, revision.sub);
  // No response shows a key's version chain, but it is part of the state, so members must agree on it too.
  hash = mix(hash, record.previous.main | 0);
  hash = mix(hash, record.previous.sub);
  return hashBytes(record.encodedKv, hash);
}

/** MurmurHash3's 32-bit function (Austin Appleby, public domain): quick, and spreads well. */
export function hashBytes(bytes: Uint8Array, seed: number): number {
  const end = bytes.length & ~3;
  let hash = end < COPIED_BYTES_MIN ? mixInPlace(bytes, end, seed) : mixCopies(bytes, end, seed);
  let tail = 0;
  for (let i = bytes.length - 1; i >= end; i--) tail = (tail << 8) | bytes[i]!;
  if (end < bytes.length) hash = mix(hash, tail);
  return finish(hash ^ bytes.length);
}

function mixInPlace(bytes: Uint8Array, end: number, seed: number): number {
  let hash = seed | 0;
  for (let i = 0; i < end; i += 4) {
    const word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    hash = mix(hash, word);
  }
  return hash;
}

function mixCopies(bytes: Uint8Array, end: number, seed: number): number {
  const words = COPY_WORDS;
  let hash = seed | 0;
  for (let at = 0; at < end; at += COPY.length) {
    COPY.set(bytes.length <= COPY.length ? bytes : bytes.subarray(at, at + COPY.length));
    const count = Math.min(end - at, COPY.length);
    for (let i = 0; i < count; i += 4) hash = mix(hash, words.getInt32(i, true));
  }
  return hash;
}

function mix(hash: number, word: number): number {
  let k = Math.imul(word, 0xcc9e2d51);
  k = Math.imul((k << 15) | (k >>> 17), 0x1b873593);
  hash ^= k;
  hash = (hash << 13) | (hash >>> 19);
  return (Math.imul(hash, 5) + 0xe6546b64) | 0;
}

function finish(hash: number): number {
  hash ^= hash >>> 16;
  hash = Math.imul(hash, 0x85ebca6b);
  hash ^= hash >>> 13;
  hash = Math.imul(hash, 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
