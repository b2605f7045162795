// Compares the results of the replay at a start with those that this node gave at first. The log has its digests, and the
// file `answers` the newest checksums. They differ if the program has changed since the last snapshot. An instance
// compares each refusal with the outcome in the journal, and before cluster format 9 its results with the digests there.

import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import type { Outcomes } from '../../formats/outcomes.ts';
import type { Scheme } from './result-checksums.ts';
import {
  digestOf,
  firstDifference,
  REFUSAL_HASH,
  type ResultChecksums,
  schemeOf,
} from './result-checksums.ts';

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
  readonly #kept = new Map<LogIndex, Scheme & { readonly hash: number }>();
  #current: Replayed;
  #isComplete = true;
  /** The commands of the journal that the replay has refused, until their first outcome is known. In ascending order. */
  readonly #refused = new Set<LogIndex>();
  /** Those among them on which apply() has crashed. */
  readonly #crashes = new Set<LogIndex>();
  /** The refused commands that were accepted at first. */
  #accepted: LogIndex[] = [];
  #ended: { readonly mark: LogIndex; readonly answers: Replayed }[] = [];

  constructor(version: number, onChange: (what: string) => void) {
    this.#version = version;
    this.#onChange = onChange;
    this.#current = this.#newList();
  }

  /** @param last The end of the log at the start. */
  load(last: LogIndex, kept: readonly ResultChecksums[]): void {
    this.#last = last;
    for (const list of kept.filter(one => this.#isComparable(one)))
      for (const [i, index] of list.indexes.entries())
        this.#kept.set(index, { ...schemeOf(list), hash: list.hashes[i]! });
  }

  readJournal(last: LogIndex): void {
    this.isOfJournal = true;
    this.#last = Math.max(this.#last, last);
  }

  /** The first record of a command counts, because a later leader may have replayed it with other code. */
  compareOutcomes(records: readonly Outcomes[]): void {
    const open = [...this.#refused];
    for (const { after, upTo, refused } of records) {
      for (const index of refused) this.#settle(index);
      for (let i = countUpTo(open, after); i < open.length && open[i]! <= upTo; i++)
        if (this.#settle(open[i]!)) this.#accepted.push(open[i]!);
    }
  }

  /** Called before a cluster starts from the journal. Returns the commands that the replay has refused, by their first outcome. */
  endJournal(): { readonly accepted: LogIndex[]; readonly unrecorded: LogIndex[] } {
    const [crash] = this.#crashes;
    const unrecorded = [...this.#refused];
    this.#crashes.clear();
    this.#refused.clear();
    if (crash !== undefined)
      this.#report(`the command at index ${crash} (unless apply() crashed on it at first too)`);
    return { accepted: this.#accepted, unrecorded };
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
    this.#seen = 0;
    this.#crashes.clear();
    this.#refused.clear();
    this.#accepted = [];
    this.#isComplete = false;
    this.#current = this.#newList();
    this.#ended = [];
  }

  /** The journal's checksum of results differs at this index. */
  journalDiffers(index: LogIndex): void {
    this.#report(`a command up to index ${index}`);
  }

  /** Called for repair() on instances. One that is itself replayed has not accepted this replay. */
  accept(index: LogIndex): void {
    if (index > this.#last) this.changed = null;
  }

  /** A result that is not replayed. A member can become a standby in the middle of a window. */
  skip(): void {
    this.#isComplete = false;
  }

  record(index: LogIndex, hash: number, unorderedHash: number): void {
    // A rebuild of the state passes the same entries again.
    if (index > this.#last || index <= this.#seen) return;
    this.#seen = index;
    this.#current.indexes.push(index);
    this.#current.hashes.push(hash);
    this.#current.unorderedHashes.push(unorderedHash);
    if (this.isOfJournal && hash === REFUSAL_HASH) this.#refused.add(index);
    const kept = this.#kept.get(index);
    if (kept !== undefined && kept.hash !== (kept.ignoresOrder ? unorderedHash : hash))
      this.#report(`the command at index ${index}`);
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

  compareDigest(report: { mark: LogIndex; hash: number } & Origin): void {
    const answers = this.#ended.find(({ mark }) => mark === report.mark)?.answers;
    if (!answers?.indexes.length || !report.ignoresWording) return;
    if (digestOf(inScheme(answers, report)) === report.hash || !this.#isComparable(report)) return;
    this.#report(
      `a command between the indexes ${answers.indexes[0]} and ${answers.indexes.at(-1)}`,
    );
  }

  compareList(list: ResultChecksums): void {
    if (!list.ignoresWording) return;
    for (const answers of [...this.#ended.map(one => one.answers), this.#current]) {
      const index = firstDifference(inScheme(answers, list), list);
      if (index !== undefined && this.#isComparable(list))
        this.#report(`the command at index ${index}`);
    }
  }

  /** Returns whether the first outcome was unknown so far. */
  #settle(index: LogIndex): boolean {
    this.#crashes.delete(index);
    return this.#refused.delete(index);
  }

  /** From cluster format 9 on, a higher version does not excuse another result for an old command. */
  #isComparable({ version, ignoresWording, ignoresOrder }: Origin): boolean {
    // Such a journal has its own checksum, and these results may be those of a state that was outvoted.
    if (this.isOfJournal && ignoresOrder) return false;
    return ignoresOrder === true || (version === this.#version && ignoresWording === true);
  }

  #newList(): Replayed {
    return { version: this.#version, since: 0, indexes: [], hashes: [], unorderedHashes: [] };
  }

  #report(what: string): void {
    if (this.changed !== null) return;
    this.changed = what;
    this.#onChange(what);
  }
}

function countUpTo(ascending: readonly LogIndex[], index: LogIndex): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ascending[middle]! <= index) low = middle + 1;
    else high = middle;
  }
  return low;
}

type Origin = Scheme & { readonly version: number };

/** A replay may cross an upgrade, so it has the checksums of both schemes. */
interface Replayed extends ResultChecksums {
  readonly unorderedHashes: number[];
}

function inScheme(list: Replayed, { ignoresOrder }: Scheme): ResultChecksums {
  return ignoresOrder ? { ...list, hashes: list.unorderedHashes } : list;
}
