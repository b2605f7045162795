// The calls to a store's journal methods. The store may be the user's code, and may fail, hang or return nonsense.

import type { Clock } from '../../../core/base/clock.ts';
import type { CheckpointStore, JournalRecord } from '../../stores/checkpoint-options.ts';
import { StoreCalls } from '../base/store-calls.ts';
import { type DecodedRecord, decodeRecord, EMPTY_HEAD, encodeRecord } from './record.ts';
import { JOURNAL_UNAVAILABLE, JOURNAL_WITHDRAWN } from './texts.ts';

/** A call gets more time for its data, as over a slow link. */
const BYTES_PER_MS = 1000;
const READ_MS = 10_000;

export class JournalStore {
  readonly #store: CheckpointStore;
  readonly #clock: Clock;
  readonly #leaseMs: number;
  readonly #calls: StoreCalls;
  /** `present` is final. */
  #journal: 'unknown' | 'absent' | 'present' = 'unknown';
  #nextProbeAt = 0;

  constructor(store: CheckpointStore, clock: Clock, leaseMs: number) {
    this.#store = store;
    this.#clock = clock;
    this.#leaseMs = leaseMs;
    this.#calls = new StoreCalls(clock, leaseMs);
  }

  /** The store has shown a journal. */
  get isPresent(): boolean {
    return this.#journal === 'present';
  }

  /** The store says that it can't keep a journal. */
  get isAbsent(): boolean {
    return this.#journal === 'absent';
  }

  /** Called regularly. Asks for the journal until the store has shown one. */
  async probe(): Promise<void> {
    if (this.isPresent || this.#clock.now() < this.#nextProbeAt) return;
    this.#nextProbeAt = Number.POSITIVE_INFINITY;
    await this.head().catch(() => {});
    this.#nextProbeAt = this.#clock.now() + this.#leaseMs / 2;
  }

  async head(): Promise<DecodedRecord> {
    return (await this.#recordsAfter('last', 0)).at(-1) ?? { ...EMPTY_HEAD, entries: [] };
  }

  /** Some of the records after this sequence number; none only if there are none. */
  recordsAfter(after: number): Promise<DecodedRecord[]> {
    return this.#recordsAfter(after, READ_MS);
  }

  async all(): Promise<DecodedRecord[]> {
    const { sequence: end } = await this.head();
    const records: DecodedRecord[] = [];
    for (let after = 0; after < end; after = records.at(-1)!.sequence) {
      const read = await this.recordsAfter(after);
      if (read.length === 0) break;
      for (const record of read) records.push(record);
    }
    return records;
  }

  /** False if the journal's last record is not the one before this. */
  async append(record: DecodedRecord): Promise<boolean> {
    const encoded = encodeRecord(record);
    const isSaved: unknown = await this.#calls.limited(
      signal => this.#store.appendJournal(encoded, { signal }),
      encoded.data.length / BYTES_PER_MS,
    );
    if (typeof isSaved === 'boolean') return isSaved;
    throw new Error('appendJournal() must compare the sequence number, and return true or false');
  }

  /** False also if the store can't tell, or fails: the other calls report that. */
  async lacksCheckpoint(): Promise<boolean> {
    const ask = async (signal: AbortSignal) => this.#store.hasCheckpoint?.({ signal });
    return (await this.#calls.limited(ask, READ_MS).catch(() => true)) === false;
  }

  /** Never rejects: the next checkpoint prunes again. */
  async prune(before: number): Promise<void> {
    const prune = (signal: AbortSignal) => this.#store.pruneJournal(before, { signal });
    await this.#calls.limited(prune, READ_MS).catch(() => {});
  }

  stop(): void {
    this.#calls.stop();
  }

  async #recordsAfter(after: number | 'last', moreMs: number): Promise<DecodedRecord[]> {
    const load = (signal: AbortSignal) => this.#store.loadJournal(after, { signal });
    const records = await this.#calls.limited(load, moreMs);
    if (records === null) {
      if (this.isPresent) throw new Error(JOURNAL_WITHDRAWN);
      this.#journal = 'absent';
      throw new Error(JOURNAL_UNAVAILABLE);
    }
    // A missing `return` must not pass for an empty journal.
    if (!Array.isArray(records) || !isAscending(records, after === 'last' ? 0 : after))
      throw new Error(
        'loadJournal() must return an array of { sequence: number, data: Uint8Array }, in order',
      );
    this.#journal = 'present';
    return records.map(decodeRecord);
  }
}

function isAscending(records: readonly JournalRecord[], after: number): boolean {
  return records.every(
    (record, i) =>
      Number.isSafeInteger(record?.sequence) &&
      record.sequence > (records[i - 1]?.sequence ?? after) &&
      ArrayBuffer.isView(record.data),
  );
}
