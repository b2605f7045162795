// Compares the results of the replay at a start with those that this node gave at first. The log has its digests, and the
// file `answers` the newest checksums. They differ if the program has changed since the last snapshot. An instance
// compares its replay of the journal with the digests of its predecessors.

import type { LogIndex } from '../../raft/types.ts';
import { digestOf, firstDifference, type ResultChecksums, refusalsIn } from './result-checksums.ts';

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
  /** The commands of the journal on which apply() has crashed, until they are compared. */
  readonly #crashes = new Set<LogIndex>();
  /** The refusals of the replay that no predecessor shares. A digest can't tell them from others in its window. */
  readonly #lost = new Set<LogIndex>();
  /** Those of each window that some predecessor shares. */
  readonly #shared = new WeakMap<ResultChecksums, Set<LogIndex>>();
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

  /** Called before a cluster starts from the journal. Returns the commands whose acknowledged effect it would lack. */
  endJournal(): LogIndex[] {
    const [open] = this.#crashes;
    this.#crashes.clear();
    if (open !== undefined)
      this.#report(`the command at index ${open} (unless apply() crashed on it at first too)`);
    return [...this.#lost];
  }

  crashed(index: LogIndex): void {
    if (this.isOfJournal && index <= this.#last) this.#crashes.add(index);
  }

  /** A rebuild goes back to an earlier index, and leaves no gap. */
  restored(index: LogIndex): void {
    if (index >= this.#seen) this.#isComplete = false;
  }

  /** Called when a state that others have computed replaces the replayed one. */
  forget(): void {
    this.changed = null;
    this.#crashes.clear();
    this.#lost.clear();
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

  compareDigest(report: { mark: LogIndex; hash: number; refusals?: number } & Scheme): void {
    const answers = this.#ended.find(({ mark }) => mark === report.mark)?.answers;
    if (!answers?.indexes.length || !report.ignoresWording) return;
    const refused = refusalsIn(answers);
    for (const index of refused)
      this.#compareRefusal(answers, index, refused.length <= (report.refusals ?? 0));
    if (digestOf(answers) === report.hash || !this.#isComparable(report)) return;
    this.#report(
      `a command between the indexes ${answers.indexes[0]} and ${answers.indexes.at(-1)}`,
    );
  }

  compareList(list: ResultChecksums): void {
    if (!list.ignoresWording) return;
    const [listed, refused] = [new Set(list.indexes), new Set(refusalsIn(list))];
    for (const answers of [...this.#ended.map(one => one.answers), this.#current]) {
      const index = firstDifference(answers, list);
      for (const one of refusalsIn(answers))
        if (listed.has(one)) this.#compareRefusal(answers, one, refused.has(one));
      if (index !== undefined && this.#isComparable(list))
        this.#report(`the command at index ${index}`);
    }
  }

  #compareRefusal(window: ResultChecksums, index: LogIndex, isShared: boolean): void {
    const shared = this.#shared.get(window) ?? new Set();
    if (isShared) this.#shared.set(window, shared.add(index));
    this.#crashes.delete(index);
    if (shared.has(index)) this.#lost.delete(index);
    else this.#lost.add(index);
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
