// What one revision has for its watchers. Its changes are in memory once, however many watch them: watchers
// that ask for a part of them get a share, which names that part.

import type { Change } from '../mvcc/changes.ts';

/** What a change takes in memory beside its bytes, with its key and its encoded form. */
const CHANGE_BYTES = 512;

/** Shares that wait for watchers, in memory until the last of these has taken its own. */
export class HeldShares {
  /** Over this, those who take too slowly read again later. */
  readonly max: number;
  readonly #changed: (bytes: number) => void;
  /** Longest held first. */
  readonly #wholes = new Set<WatchedRevision>();
  #bytes = 0;

  /** `changed` hears how the sum changes, with what is being told. */
  constructor(max: number, changed: (bytes: number) => void) {
    this.max = max;
    this.#changed = changed;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isExceeded(): boolean {
    return this.#bytes > this.max;
  }

  hold({ whole }: Share): void {
    const before = whole.heldBytes;
    whole.holders += 1;
    if (whole.holders === 1) {
      this.#wholes.add(whole);
      this.#bytes += whole.bytes;
    }
    this.#account(whole, before);
  }

  release({ whole }: Share): void {
    const before = whole.heldBytes;
    whole.holders -= 1;
    if (whole.holders === 0) {
      this.#wholes.delete(whole);
      this.#bytes -= whole.bytes;
    }
    this.#account(whole, before);
  }

  /**
   * What watchers have taken, and are being told, stays on the account until the function is called; once,
   * however many are told it.
   */
  keep(shares: readonly Share[]): () => void {
    for (const { whole } of shares) this.#tell(whole, 1);
    return () => {
      for (const { whole } of shares) this.#tell(whole, -1);
    };
  }

  /**
   * Those held longest, without which the others are within twice the bound. The largest is none of them
   * and not counted: it may be over the bound alone, and must be told nevertheless.
   */
  surplus(): ReadonlySet<WatchedRevision> {
    const surplus = new Set<WatchedRevision>();
    let largest: WatchedRevision | null = null;
    for (const whole of this.#wholes) if (whole.bytes > (largest?.bytes ?? 0)) largest = whole;
    let over = this.#bytes - 2 * this.max - (largest?.bytes ?? 0);
    for (const whole of this.#wholes) {
      if (over <= 0) break;
      if (whole === largest) continue;
      surplus.add(whole);
      over -= whole.bytes;
    }
    return surplus;
  }

  #tell(whole: WatchedRevision, watches: number): void {
    const before = whole.heldBytes;
    whole.tellers += watches;
    this.#account(whole, before);
  }

  #account({ heldBytes }: WatchedRevision, before: number): void {
    if (heldBytes !== before) this.#changed(heldBytes - before);
  }
}

/** The changes of one revision that anybody watches. */
export class WatchedRevision {
  readonly revision: number;
  readonly changes: Change[] = [];
  bytes = 0;
  /** How many watches it waits for. */
  holders = 0;
  /** How many watches are being told it. */
  tellers = 0;

  constructor(revision: number) {
    this.revision = revision;
  }

  /** It stays in memory as a whole, be it for a part of it. */
  get heldBytes(): number {
    return this.holders + this.tellers > 0 ? this.bytes : 0;
  }

  /** Adds a change for all of these. */
  add(change: Change, shares: readonly Share[]): void {
    const bytes = CHANGE_BYTES + 2 * change.encodedKv.length;
    const at = this.changes.push(change) - 1;
    this.bytes += bytes;
    for (let i = 0; i < shares.length; i++) shares[i]!.add(at, bytes);
  }
}

export class Share {
  readonly whole: WatchedRevision;
  length = 0;
  bytes = 0;
  /** Beginning and end of each run of changes. One deletion of many keys is one run. */
  readonly #runs: number[] = [];

  constructor(whole: WatchedRevision) {
    this.whole = whole;
  }

  get revision(): number {
    return this.whole.revision;
  }

  add(at: number, bytes: number): void {
    this.length += 1;
    this.bytes += bytes;
    if (this.#runs.at(-1) === at) this.#runs[this.#runs.length - 1] = at + 1;
    else this.#runs.push(at, at + 1);
  }

  copyTo(changes: Change[]): void {
    for (let i = 0; i < this.#runs.length; i += 2) {
      const end = this.#runs[i + 1]!;
      for (let at = this.#runs[i]!; at < end; at++) changes.push(this.whole.changes[at]!);
    }
  }
}
