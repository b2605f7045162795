// A growing set of key ranges that tells whether a key is in one of them. The ranges are kept in a few
// sorted runs, each at least twice as long as the next: so each range is sorted again only a few times
// however many are added one by one, and a look costs a search in each run.

import { compareBytes } from '../bytes.ts';

export interface Interval {
  readonly from: Uint8Array;
  /** Exclusive; null for no end. */
  readonly to: Uint8Array | null;
}

export class IntervalSet {
  readonly #runs: Interval[][] = [];

  constructor(intervals: readonly Interval[]) {
    this.#add(intervals);
  }

  addAll(other: IntervalSet): void {
    for (const run of other.#runs) this.#add(run);
  }

  covers(key: Uint8Array): boolean {
    return this.#runs.some(run => isCovered(key, run));
  }

  #add(intervals: readonly Interval[]): void {
    let run = union(intervals);
    while (this.#runs.length > 0 && this.#runs.at(-1)!.length < 2 * run.length) {
      run = union(this.#runs.pop()!.concat(run));
    }
    if (run.length > 0) this.#runs.push(run);
  }
}

/** The same keys as disjoint intervals in order. */
function union(intervals: readonly Interval[]): Interval[] {
  const sorted = intervals.filter(isNotEmpty).sort((a, b) => compareBytes(a.from, b.from));
  const merged: Interval[] = [];
  for (const interval of sorted) {
    const last = merged.at(-1);
    if (last === undefined || (last.to !== null && compareBytes(last.to, interval.from) < 0)) {
      merged.push(interval);
    } else if (last.to !== null && !endsBy(interval, last.to)) {
      merged[merged.length - 1] = { from: last.from, to: interval.to };
    }
  }
  return merged;
}

function isNotEmpty({ from, to }: Interval): boolean {
  return to === null || compareBytes(from, to) < 0;
}

function endsBy(interval: Interval, end: Uint8Array): boolean {
  return interval.to !== null && compareBytes(interval.to, end) <= 0;
}

function isCovered(key: Uint8Array, sorted: readonly Interval[]): boolean {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(sorted[middle]!.from, key) <= 0) low = middle + 1;
    else high = middle;
  }
  const candidate = sorted[low - 1];
  if (candidate === undefined) return false;
  return candidate.to === null || compareBytes(key, candidate.to) < 0;
}
