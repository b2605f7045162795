// Compares the results of the replay at a start with those that this node gave at first. The log has its digests, and the
// file `answers` the newest checksums. They differ if the program has changed since the last snapshot.

import type { LogIndex } from '../../raft/types.ts';
import { digestOf, firstDifference, type ResultChecksums } from './result-checksums.ts';

/** A report follows its mark within seconds. */
const WINDOWS_MAX = 4;

export class ReplayCheck {
  /** The first commands whose results have changed; null if none has. */
  changed: string | null = null;
  readonly #version: number;
  readonly #onChange: (what: string) => void;
  #last: LogIndex = 0;
  #seen: LogIndex = 0;
  readonly #kept = new Map<LogIndex, number>();
  #current: ResultChecksums;
  #isComplete = true;
  #ended: { readonly mark: LogIndex; readonly answers: ResultChecksums }[] = [];

  constructor(version: number, onChange: (what: string) => void) {
    this.#version = version;
    this.#onChange = onChange;
    this.#current = this.#newList();
  }

  /** @param last The end of the log at the start. */
  load(last: LogIndex, kept: readonly ResultChecksums[]): void {
    this.#last = last;
    for (const { indexes, hashes } of kept.filter(list => this.#isComparable(list)))
      for (const [i, index] of indexes.entries()) this.#kept.set(index, hashes[i]!);
  }

  restored(): void {
    this.#isComplete = false;
  }

  record(index: LogIndex, hash: number): void {
    // A rebuild of the state passes the same entries again.
    if (index > this.#last || index <= this.#seen) return;
    this.#seen = index;
    this.#current.indexes.push(index);
    this.#current.hashes.push(hash);
    if ((this.#kept.get(index) ?? hash) !== hash) this.#report(`the command at index ${index}`);
  }

  mark(index: LogIndex): void {
    if (index <= this.#seen) return;
    this.#seen = index;
    if (index > this.#last) this.#kept.clear();
    const mark = this.#isComplete && index <= this.#last ? index : 0;
    this.#ended = [...this.#ended, { mark, answers: this.#current }].slice(-WINDOWS_MAX);
    this.#current = this.#newList();
    this.#isComplete = true;
  }

  compareDigest(report: { mark: LogIndex; hash: number } & Scheme): void {
    const answers = this.#ended.find(({ mark }) => mark === report.mark)?.answers;
    if (
      !answers?.indexes.length ||
      !this.#isComparable(report) ||
      digestOf(answers) === report.hash
    )
      return;
    this.#report(
      `a command between the indexes ${answers.indexes[0]} and ${answers.indexes.at(-1)}`,
    );
  }

  compareList(list: ResultChecksums): void {
    if (!this.#isComparable(list)) return;
    for (const answers of [...this.#ended.map(one => one.answers), this.#current]) {
      const index = firstDifference(answers, list);
      if (index !== undefined) this.#report(`the command at index ${index}`);
    }
  }

  /** Another version may change its results on purpose. */
  #isComparable({ version, ignoresWording }: Scheme): boolean {
    return version === this.#version && ignoresWording === true;
  }

  #newList(): ResultChecksums {
    return { version: this.#version, since: 0, indexes: [], hashes: [] };
  }

  #report(what: string): void {
    if (this.changed !== null) return;
    this.changed = what;
    this.#onChange(what);
  }
}

type Scheme = Pick<ResultChecksums, 'version' | 'ignoresWording'>;
