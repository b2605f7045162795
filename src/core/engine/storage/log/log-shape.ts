// An outline of the stored log without its entries: its first and last index, and its terms. The running log and
// recovery maintain it by the same rules, so recovery reproduces each decision, such as whether a snapshot matches the
// log.

import type { Entry, LogId, LogIndex, SnapshotMeta, Term } from '../../raft/types.ts';

interface TermRun {
  /** The first index of this term. */
  readonly index: LogIndex;
  readonly term: Term;
}

/** An outline of the stored log: its first and last index, and its terms. */
export class LogShape {
  #base: SnapshotMeta;
  #last: LogId;
  /** Ascending in index and term. Covers `base.last` to `last`, as far as the terms are known. */
  #runs: TermRun[];

  constructor(base: SnapshotMeta, last: LogId) {
    this.#base = base;
    this.#last = last;
    this.#runs = [{ index: base.last.index, term: base.last.term }];
    // The entries between were in segments that are gone; only the two ends are known.
    if (last.index > base.last.index && last.term !== base.last.term) {
      this.#runs.push({ index: last.index, term: last.term });
    }
  }

  get base(): SnapshotMeta {
    return this.#base;
  }

  get last(): LogId {
    return this.#last;
  }

  /** Says why the entries can't continue the log; null when they can. */
  problemWith(entries: readonly Entry[]): string | null {
    const first = entries[0];
    if (first === undefined) return null;
    if (first.index <= this.#base.last.index) {
      return `entry ${first.index} lies before the compacted entry ${this.#base.last.index}`;
    }
    if (first.index > this.#last.index + 1) {
      return `entry ${first.index} leaves a hole after entry ${this.#last.index}`;
    }
    let term = first.index === this.#last.index + 1 ? this.#last.term : 0;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      if (entry.index !== first.index + i) return `entry ${entry.index} is out of order`;
      if (entry.term < term) return `entry ${entry.index} has a lower term than the one before`;
      term = entry.term;
    }
    return null;
  }

  /** Appends entries[from, to), replacing any existing entries from the first one's index on. */
  append(entries: readonly Entry[], from = 0, to = entries.length): void {
    if (from === to) return;
    this.#truncateFrom(entries[from]!.index);
    let term = this.#runs.at(-1)?.term ?? -1;
    for (let i = from; i < to; i++) {
      const entry = entries[i]!;
      if (entry.term === term) continue;
      term = entry.term;
      this.#runs.push({ index: entry.index, term });
    }
    const last = entries[to - 1]!;
    this.#last = { term: last.term, index: last.index };
  }

  /** Whether the log has the snapshot's last entry, so that later entries may stay (IS6). */
  matches(last: LogId): boolean {
    return last.index <= this.#last.index && this.#termAt(last.index) === last.term;
  }

  /** The number of leading entries that the log already has, and that need not be written again. */
  countHeld(entries: readonly Entry[]): number {
    let held = 0;
    while (held < entries.length && this.matches(entries[held]!)) held += 1;
    const isAll = held > 0 && held === entries.length;
    // If the log continues after these entries, the last one is written again, which truncates the rest.
    return isAll && entries[held - 1]!.index < this.#last.index ? held - 1 : held;
  }

  install(meta: SnapshotMeta, keepSuffix: boolean): void {
    if (keepSuffix) return this.compact(meta);
    this.#base = meta;
    this.#last = meta.last;
    this.#runs = [{ index: meta.last.index, term: meta.last.term }];
  }

  compact(meta: SnapshotMeta): void {
    this.#base = meta;
    while (this.#runs.length > 1 && this.#runs[1]!.index <= meta.last.index) this.#runs.shift();
  }

  #termAt(index: LogIndex): Term | null {
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      if (this.#runs[i]!.index <= index) return this.#runs[i]!.term;
    }
    return null;
  }

  #truncateFrom(index: LogIndex): void {
    while (this.#runs.length > 0 && this.#runs.at(-1)!.index >= index) this.#runs.pop();
  }
}
