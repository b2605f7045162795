// An incremental merge sort of KeyValues. Small runs are sorted as they fill up, and merged pairwise at the end.
// Entries beyond the limit are dropped along the way.

interface Pair<K> {
  readonly kv: Uint8Array;
  readonly key: K;
}

const RUN_PAIRS = 1024;
/** Up to this limit one run is kept, and cut to the limit now and then. */
const SHORT_LIMIT_MAX = 4096;
const CUT_BYTES = 4 * 1024 * 1024;
const NONE: readonly Uint8Array[] = [];

export class SortedKvs<K> {
  readonly #keyOf: (kv: Uint8Array) => K;
  readonly #order: (a: K, b: K) => number;
  readonly #limit: number;
  /** All runs but the last are sorted; a run comes before what was added after it. */
  #runs: Pair<K>[][] = [];
  #run: Pair<K>[] = [];
  #merged: Pair<K>[][] = [];
  #merge: Merge<K> | null = null;
  readonly #out: Uint8Array[] = [];
  /** Bytes added since the run was cut. */
  #uncutBytes = 0;
  #mergedPairs = 0;

  /** The sort is stable. A `limit` of Infinity keeps all entries. */
  constructor(keyOf: (kv: Uint8Array) => K, order: (a: K, b: K) => number, limit: number) {
    this.#keyOf = keyOf;
    this.#order = order;
    this.#limit = limit;
  }

  /** The number of entries that finish() has merged or returned so far. */
  get moved(): number {
    return this.#mergedPairs + this.#out.length;
  }

  /** Returns the KeyValues that were dropped, because others come before them. */
  add(kv: Uint8Array): readonly Uint8Array[] {
    this.#run.push({ kv, key: this.#keyOf(kv) });
    if (this.#limit <= SHORT_LIMIT_MAX) return this.#cut(kv.length);
    if (this.#run.length === RUN_PAIRS) this.#endRun();
    return NONE;
  }

  #cut(addedBytes: number): readonly Uint8Array[] {
    this.#uncutBytes += addedBytes;
    const run = this.#run;
    if (run.length < 2 * this.#limit + RUN_PAIRS && this.#uncutBytes < CUT_BYTES) return NONE;
    this.#uncutBytes = 0;
    run.sort(this.compare);
    return run.splice(this.#limit).map(({ kv }) => kv);
  }

  /**
   * Merges about `budget` entries. Returns null until the sort is complete, then the entries mapped through `leave`.
   */
  finish(budget: number, leave: (kv: Uint8Array) => Uint8Array): Uint8Array[] | null {
    if (this.#run.length > 0) this.#endRun();
    for (let left = budget; left > 0;) {
      this.#merge ??= this.#nextMerge();
      if (this.#merge === null) return this.#handOut(left, leave);
      const merged = this.#merge.step(left);
      this.#mergedPairs += merged;
      left -= merged;
      if (!this.#merge.isDone) return null;
      this.#merged.push(this.#merge.out);
      this.#merge = null;
    }
    return null;
  }

  #handOut(budget: number, leave: (kv: Uint8Array) => Uint8Array): Uint8Array[] | null {
    const run = this.#runs[0] ?? [];
    const until = Math.min(run.length, this.#out.length + budget);
    while (this.#out.length < until) this.#out.push(leave(run[this.#out.length]!.kv));
    return this.#out.length === run.length ? this.#out : null;
  }

  #endRun(): void {
    const { compare } = this;
    const run = this.#run.sort(compare);
    this.#run = [];
    if (run.length > this.#limit) run.length = this.#limit;
    this.#runs.push(run);
  }

  readonly compare = (a: Pair<K>, b: Pair<K>): number => this.#order(a.key, b.key);

  /** Begins to merge the next two runs; null when only one is left. */
  #nextMerge(): Merge<K> | null {
    if (this.#runs.length < 2) {
      // A merge pass is complete. Its outputs are the runs of the next pass.
      if (this.#merged.length === 0) return null;
      this.#runs = [...this.#merged, ...this.#runs];
      this.#merged = [];
      if (this.#runs.length < 2) return null;
    }
    const [first, second, ...rest] = this.#runs as [Pair<K>[], Pair<K>[], ...Pair<K>[][]];
    this.#runs = rest;
    return new Merge(first, second, this.compare, this.#limit);
  }
}

class Merge<K> {
  readonly out: Pair<K>[] = [];
  readonly #first: Pair<K>[];
  readonly #second: Pair<K>[];
  readonly #compare: (a: Pair<K>, b: Pair<K>) => number;
  readonly #length: number;
  #i = 0;
  #j = 0;

  constructor(
    first: Pair<K>[],
    second: Pair<K>[],
    compare: (a: Pair<K>, b: Pair<K>) => number,
    limit: number,
  ) {
    this.#first = first;
    this.#second = second;
    this.#compare = compare;
    this.#length = Math.min(limit, first.length + second.length);
  }

  get isDone(): boolean {
    return this.out.length === this.#length;
  }

  step(budget: number): number {
    const until = Math.min(this.#length, this.out.length + budget);
    const from = this.out.length;
    while (this.out.length < until) this.out.push(this.#take());
    return Math.max(1, until - from);
  }

  #take(): Pair<K> {
    const a = this.#first[this.#i];
    const b = this.#second[this.#j];
    const isFirst = b === undefined || (a !== undefined && this.#compare(a, b) <= 0);
    if (isFirst) this.#i++;
    else this.#j++;
    return isFirst ? a! : b;
  }
}
