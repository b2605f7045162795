// The idempotency keys of applied commands, each with its reply. The table is replicated state, so every node forgets a key
// at the same command. A change of a limit therefore needs a new cluster format.

import { jsonCodec, jsonTextOf } from '../../../core/base/json-codec.ts';
import { mapPaced, type Pace } from '../../../core/base/pace.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import { SpentKeys, type StoredRun } from './spent-keys.ts';

/** The name of the table in a snapshot. */
export const KEYS = 'idempotency-keys';

const KEYS_MAX = 100_000;
const KEYS_BYTES_MAX = 32 * 1024 * 1024;
const HOUR_MS = 3_600_000;
/**
 * One command advances the table's clock by at most this much. A node whose clock is far ahead then costs a key one hour,
 * which its lifetime includes beyond the documented 24.
 */
const STEP_MS_MAX = HOUR_MS;
const LIFETIME_MS = 24 * HOUR_MS + STEP_MS_MAX;
const LINE_BYTES = 16 * 1024;
const LINE_BREAK = 0x0a;

/** A stored format. `at` is a reading of the table's clock. */
type KeyRecord = readonly [key: string, checksum: number, at: number, reply: Uint8Array];
/** A stored format: the table's clock, and the latest time of any proposer. */
type Clocks = [clock: number, latest: number];

/** Receives the calls that change a table. Making them again on a copy gives the same table. */
export interface KeyObserver {
  advanced(time: number): void;
  inserted(key: string, checksum: number, reply: Uint8Array, keepsSpent: boolean): void;
}

interface Insertion {
  /** The keys that are dropped for room leave their fingerprints. The entry says so, from cluster format 13 on. */
  readonly keepsSpent?: boolean;
  /** Called with the age and the number of the keys that are forgotten for room. */
  readonly onEvicted?: ((ageMs: number, count: number) => void) | undefined;
}

export class KeyTable {
  observer: KeyObserver | null = null;
  readonly #byKey = new Map<string, KeyRecord>();
  readonly #spent = new SpentKeys();
  /** Oldest first, from `#head` on. */
  #queue: KeyRecord[] = [];
  #head = 0;
  #bytes = 0;
  #clock = 0;
  #latest = 0;

  /** Advances the clock to a proposer's time, and drops the keys that have expired. */
  advance(time: number): void {
    if (time <= this.#latest) return;
    this.observer?.advanced(time);
    this.#clock += Math.min(time - this.#latest, STEP_MS_MAX);
    this.#latest = time;
    while (this.#byKey.size > 0 && this.#oldestAgeMs > LIFETIME_MS) this.#dropOldest();
    this.#spent.expireBefore(this.#clock - LIFETIME_MS);
  }

  /**
   * Returns the reply to the key's first command, `'other'` if that was a different command, `'spent'` if the reply was
   * dropped, or null for a new key.
   */
  find(key: string, command: Uint8Array): Uint8Array | 'other' | 'spent' | null {
    const record = this.#byKey.get(key);
    if (record === undefined) return this.#spent.has(key) ? 'spent' : null;
    return record[1] === crc32c(command) ? record[3] : 'other';
  }

  add(key: string, command: Uint8Array, reply: Uint8Array, how?: Insertion): void {
    this.insert(key, crc32c(command), reply, how);
  }

  insert(key: string, checksum: number, reply: Uint8Array, how: Insertion = {}): void {
    const { keepsSpent = false, onEvicted } = how;
    this.observer?.inserted(key, checksum, reply, keepsSpent);
    // The reply may be a view of a larger buffer.
    this.#append([key, checksum, this.#clock, new Uint8Array(reply)]);
    while (this.#byKey.size > KEYS_MAX || (this.#bytes > KEYS_BYTES_MAX && this.#byKey.size > 1)) {
      const [oldest, , at] = this.#queue[this.#head]!;
      const forgotten = (since: number, count: number) => onEvicted?.(this.#clock - since, count);
      if (keepsSpent) this.#spent.add(oldest, at, forgotten);
      else forgotten(at, 1);
      this.#dropOldest();
    }
  }

  /** Copies the table now, and serializes it lazily: the clocks, lines of records, and a line for each run of fingerprints. Null if it is unused. */
  lines(): Iterable<string> | null {
    if (this.#byKey.size === 0 && this.#latest === 0) return null;
    return linesOf(
      [this.#clock, this.#latest],
      this.#queue.slice(this.#head),
      this.#spent.stored(),
    );
  }

  static async decode(image: Uint8Array | undefined, pace: Pace): Promise<KeyTable> {
    const table = new KeyTable();
    if (image === undefined) return table;
    const [clocks, ...lines] = await mapPaced(split(image), pace, line => jsonCodec.decode(line));
    [table.#clock, table.#latest] = clocks as Clocks;
    await mapPaced(lines as (KeyRecord[] | StoredRun)[], pace, line => {
      if (!Array.isArray(line)) table.#spent.load(line);
      else for (const record of line) table.#append(record);
    });
    return table;
  }

  get #oldestAgeMs(): number {
    return this.#clock - this.#queue[this.#head]![2];
  }

  #append(record: KeyRecord): void {
    this.#byKey.set(record[0], record);
    this.#queue.push(record);
    this.#bytes += sizeOf(record);
  }

  #dropOldest(): void {
    const record = this.#queue[this.#head]!;
    // The slot must not keep the reply alive.
    this.#queue[this.#head++] = DROPPED;
    this.#byKey.delete(record[0]);
    this.#bytes -= sizeOf(record);
    if (2 * this.#head < this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#head);
    this.#head = 0;
  }
}

const DROPPED: KeyRecord = ['', 0, 0, new Uint8Array(0)];

function sizeOf([key, , , reply]: KeyRecord): number {
  return key.length + reply.length;
}

function* linesOf(
  clocks: Clocks,
  records: readonly KeyRecord[],
  runs: readonly StoredRun[],
): Iterable<string> {
  yield jsonTextOf(clocks);
  for (let from = 0, to = 0; from < records.length; from = to) {
    for (let bytes = 0; to < records.length && bytes < LINE_BYTES; to++)
      bytes += sizeOf(records[to]!);
    yield jsonTextOf(records.slice(from, to));
  }
  for (const run of runs) yield jsonTextOf(run);
}

function* split(image: Uint8Array): Iterable<Uint8Array> {
  for (
    let from = 0, to = image.indexOf(LINE_BREAK);
    to >= 0;
    to = image.indexOf(LINE_BREAK, from)
  ) {
    yield image.subarray(from, to);
    from = to + 1;
  }
}
