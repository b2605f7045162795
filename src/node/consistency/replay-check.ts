// Compares the results of the replay at a start with those that this node gave at first. The log has its digests, and the
// file `answers` the newest checksums. They differ if the program has changed since the last snapshot. An instance
// compares its replay of the journal with the digests of its predecessors.

import type { LogIndex } from '../../raft/types.ts';
import { digestOf, firstDifference, type ResultChecksums } from './result-checksums.ts';

/** A report follows its mark within seconds. */
const WINDOWS_MAX = 4;

export class ReplayCheck {
  /** The first commands whose results have changed; null if none has. */
  changed: string | null = null;
  isOfJournal = false;
  readonly #version: number;
  readonly #onChange: (what: string) => void;
  #last: LogIndex = 0;
  #seen: LogIndex = 0;
  readonly #kept = new Map<LogIndex, number>();
  #current: ResultChecksums;
  #isComplete = true;
  /** The commands of the journal on which apply() has crashed, unless it is known to have done so at first too. */
  #crashes: LogIndex[] = [];
  /** The first of them among results that have changed; 0 if there is none. */
  #lost: LogIndex = 0;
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

  readJournal(last: LogIndex): void {
    this.isOfJournal = true;
    this.#last = Math.max(this.#last, last);
  }

  /** Called before a cluster starts from the journal. Returns a command whose acknowledged effect it would lack, or 0. */
  endJournal(): LogIndex {
    const [open] = this.#crashes.splice(0);
    if (open !== undefined)
      this.#report(`the command at index ${open} (unless apply() crashed on it at first too)`);
    return this.#lost;
  }

  crashed(index: LogIndex): void {
    if (this.isOfJournal && index <= this.#last) this.#crashes.push(index);
  }

  /** A rebuild goes back to an earlier index, and leaves no gap. */
  restored(index: LogIndex): void {
    if (index >= this.#seen) this.#isComplete = false;
  }

  /** Called when a state that others have computed replaces the replayed one. */
  forget(): void {
    this.changed = null;
    this.#crashes = [];
    this.#lost = 0;
    this.#isComplete = false;
    this.#current = this.#newList();
    this.#ended = [];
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
    if (!answers?.indexes.length || !report.ignoresWording) return;
    const isSame = digestOf(answers) === report.hash;
    this.#settleCrashes(index => answers.indexes.includes(index), isSame);
    if (isSame || !this.#isComparable(report)) return;
    this.#report(
      `a command between the indexes ${answers.indexes[0]} and ${answers.indexes.at(-1)}`,
    );
  }

  compareList(list: ResultChecksums): void {
    if (!list.ignoresWording) return;
    for (const answers of [...this.#ended.map(one => one.answers), this.#current]) {
      const index = firstDifference(answers, list);
      this.#settleCrashes(
        one => answers.indexes.includes(one) && list.indexes.includes(one),
        index === undefined,
      );
      if (index !== undefined && this.#isComparable(list))
        this.#report(`the command at index ${index}`);
    }
  }

  #settleCrashes(wasCompared: (index: LogIndex) => boolean, isSame: boolean): void {
    if (!isSame) this.#lost ||= this.#crashes.find(wasCompared) ?? 0;
    this.#crashes = this.#crashes.filter(index => !wasCompared(index));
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
