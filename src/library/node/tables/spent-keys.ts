// The fingerprints of the idempotency keys whose results the full table has dropped. A retry with such a key is rejected,
// instead of being applied again. This is replicated state, so a change of a limit needs a new cluster format.

import { createHash } from '../../../core/base/hashes.ts';

const SPENT_MAX = 4_000_000;
const RUN_LENGTH_MAX = 65_536;
/** A run expires with its newest key, so its oldest one is kept this much longer. */
const RUN_SPAN_MS = 3_600_000;

/**
 * The stored form of a run of spent keys. The times are readings of the key table's clock, and each fingerprint has eight
 * bytes, little-endian.
 */
export interface StoredRun {
  readonly from: number;
  readonly until: number;
  readonly prints: Uint8Array;
  readonly isOpen?: true;
}

interface Run<Prints> {
  readonly from: number;
  until: number;
  readonly prints: Prints;
}

export class SpentKeys {
  /** Oldest first. Each is sorted, and never changes. */
  readonly #closed: Run<BigUint64Array>[] = [];
  #open: Run<Set<bigint>> | null = null;
  #closedSize = 0;

  has(key: string): boolean {
    if (this.#open === null && this.#closed.length === 0) return false;
    const print = fingerprintOf(key);
    return this.#open?.prints.has(print) || this.#closed.some(run => includes(run.prints, print));
  }

  /** @param onForgotten Called with the time and the number of the keys that are dropped for room. */
  add(key: string, at: number, onForgotten: (at: number, count: number) => void): void {
    const open = this.#open;
    if (open !== null && (open.prints.size === RUN_LENGTH_MAX || at - open.from > RUN_SPAN_MS))
      this.#close({ ...open, prints: BigUint64Array.from(open.prints).sort() });
    this.#open ??= { from: at, until: at, prints: new Set() };
    this.#open.until = at;
    this.#open.prints.add(fingerprintOf(key));
    while (this.#closedSize > SPENT_MAX) {
      const { until, prints } = this.#dropOldest();
      onForgotten(until, prints.length);
    }
  }

  expireBefore(at: number): void {
    while (this.#closed.length > 0 && this.#closed[0]!.until < at) this.#dropOldest();
    if (this.#open !== null && this.#open.until < at) this.#open = null;
  }

  /** A copy that later changes leave as it is. */
  stored(): StoredRun[] {
    const storedOf = ({ from, until, prints }: Run<BigUint64Array>): StoredRun => ({
      from,
      until,
      prints: new Uint8Array(prints.buffer),
    });
    const open = this.#open && { ...this.#open, prints: BigUint64Array.from(this.#open.prints) };
    const closed = this.#closed.map(storedOf);
    return open === null ? closed : [...closed, { ...storedOf(open), isOpen: true }];
  }

  load({ from, until, prints: bytes, isOpen }: StoredRun): void {
    const prints = new BigUint64Array(new Uint8Array(bytes).buffer);
    if (isOpen) this.#open = { from, until, prints: new Set(prints) };
    else this.#close({ from, until, prints });
  }

  #close(run: Run<BigUint64Array>): void {
    this.#closed.push(run);
    this.#closedSize += run.prints.length;
    this.#open = null;
  }

  #dropOldest(): Run<BigUint64Array> {
    const run = this.#closed.shift()!;
    this.#closedSize -= run.prints.length;
    return run;
  }
}

function fingerprintOf(key: string): bigint {
  // JSON keeps unpaired surrogates apart, which UTF-8 would not.
  const digest = createHash('sha256').update(JSON.stringify(key)).digest();
  return new DataView(digest.buffer, digest.byteOffset).getBigUint64(0, true);
}

function includes(sorted: BigUint64Array, print: bigint): boolean {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < print) low = middle + 1;
    else high = middle;
  }
  return sorted[low] === print;
}
