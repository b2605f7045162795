// Leadership marks.
//
// The problem: index and term identify an entry only as long as no disk loses data. A voter that is restored from an old copy
// can help to elect a second leader for a term, and AE2 would then take two different logs for equal. So each leader writes
// a random number, its mark, into its first entry. Two logs can diverge only at the start of a leadership, so their marks
// show where (divergence.ts).
//
// Why it is safe: a mark is ordinary data in the log. No rule of Figure 2 reads it.
//
// A list of marks is in log order and has no gaps. It says nothing about the log before its first mark.

import { type Entry, type LogIndex, type Mark, NO_DATA, type PersistentState } from '../types.ts';

/** The number of marks that a replica remembers. It drops the oldest ones. */
export const MARKS_MAX = 256;
export const NO_MARKS: readonly Mark[] = [];
const MARK_BYTES = 8;

/** The data of a `noop` entry with this mark; none for 0. */
export function markData(value: number): Uint8Array {
  if (value === 0) return NO_DATA;
  const data = new Uint8Array(MARK_BYTES);
  new DataView(data.buffer).setBigUint64(0, BigInt(value), true);
  return data;
}

/** The leadership mark in an entry, or null if it has none. */
export function markOf({ kind, data, index, term }: Entry): Mark | null {
  if (kind !== 'noop' || data.length !== MARK_BYTES) return null;
  const value = Number(new DataView(data.buffer, data.byteOffset).getBigUint64(0, true));
  return { index, term, value };
}

export function isSameMark(a: Mark, b: Mark): boolean {
  return a.index === b.index && a.term === b.term && a.value === b.value;
}

/** Whether the list reaches back to the mark's index, and does not have it. */
export function lacks(marks: readonly Mark[], mark: Mark): boolean {
  const reachesBack = marks.length > 0 && marks[0]!.index <= mark.index;
  return reachesBack && !marks.some(other => isSameMark(other, mark));
}

/** Adds the field to a new message, unless there are no marks: codecs of other drivers don't expect it. */
export function withMarks<M extends { marks?: readonly Mark[] }>(
  message: M,
  marks: readonly Mark[],
): M {
  if (marks.length > 0) message.marks = marks;
  return message;
}

/** The marks of one log. Lists that were handed out never change: messages and snapshots hold them. */
export class Marks {
  #all: readonly Mark[] = NO_MARKS;
  #newest: readonly Mark[] = NO_MARKS;

  constructor({ snapshot, entries }: Pick<PersistentState, 'snapshot' | 'entries'>) {
    this.#set(snapshot.marks ?? NO_MARKS);
    for (const entry of entries) if (entry.index > snapshot.last.index) this.record(entry);
  }

  get all(): readonly Mark[] {
    return this.#all;
  }

  get newest(): Mark | undefined {
    return this.#newest[0];
  }

  /** The mark of the leadership that wrote `index`, and all later ones. */
  from(index: LogIndex): readonly Mark[] {
    if (index >= (this.newest?.index ?? 0)) return this.#newest;
    const first = this.#all.findLastIndex(mark => mark.index <= index);
    return first <= 0 ? this.#all : this.#all.slice(first);
  }

  upTo(index: LogIndex): readonly Mark[] {
    return this.#all.filter(mark => mark.index <= index);
  }

  /** Records the mark of the log's next entry, if it has one. */
  record(entry: Entry): void {
    const mark = markOf(entry);
    if (mark !== null) this.#set([...this.#all, mark]);
  }

  /** Drops the marks at `index` and after it. */
  truncate(index: LogIndex): void {
    this.#set(this.upTo(index - 1));
  }

  #set(marks: readonly Mark[]): void {
    this.#all = marks.slice(-MARKS_MAX);
    this.#newest = marks.slice(-1);
  }
}
