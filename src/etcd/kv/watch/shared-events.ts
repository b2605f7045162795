// The events of a revision, shared among watchers. Each change is in memory once. Each group of watchers gets a Share,
// which selects the changes that it watches.

import type { Change } from '../mvcc/changes.ts';

/** The memory overhead per change, including its key and encoded form. */
const CHANGE_BYTES = 512;

/** Accounts for the memory of queued revisions. A revision is held until its last watcher has taken its share. */
export class HeldShares {
  /** The limit above which slow watchers drop their queues and read from the history later. */
  readonly max: number;
  readonly #changed: (bytes: number) => void;
  /** The queued revisions, oldest first. */
  readonly #revisions = new Set<WatchedRevision>();
  #bytes = 0;

  /** `changed` is called with each change in held bytes, including those of events being sent. */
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
    whole.holders += 1;
    if (whole.holders > 1) return;
    this.#revisions.add(whole);
    this.#bytes += whole.bytes;
    if (whole.senders === 0) this.#changed(whole.bytes);
  }

  release({ whole }: Share): void {
    whole.holders -= 1;
    if (whole.holders > 0) return;
    this.#revisions.delete(whole);
    this.#bytes -= whole.bytes;
    if (whole.senders === 0) this.#changed(-whole.bytes);
  }

  /**
   * Keeps dequeued shares charged while they are being sent, until the returned function is called. Each revision
   * counts once, however many watchers send it.
   */
  keep(shares: readonly Share[]): () => void {
    for (const { whole } of shares) this.#addSenders(whole, 1);
    return () => {
      for (const { whole } of shares) this.#addSenders(whole, -1);
    };
  }

  /**
   * Returns the oldest revisions to drop so that the rest fit in twice the limit. The largest revision is exempt and
   * not counted: it may exceed the limit alone, and must still be delivered.
   */
  surplus(): ReadonlySet<WatchedRevision> {
    const surplus = new Set<WatchedRevision>();
    let largest: WatchedRevision | null = null;
    for (const whole of this.#revisions) if (whole.bytes > (largest?.bytes ?? 0)) largest = whole;
    let over = this.#bytes - 2 * this.max - (largest?.bytes ?? 0);
    for (const whole of this.#revisions) {
      if (over <= 0) break;
      if (whole === largest) continue;
      surplus.add(whole);
      over -= whole.bytes;
    }
    return surplus;
  }

  #addSenders(whole: WatchedRevision, watches: number): void {
    const before = whole.heldBytes;
    whole.senders += watches;
    if (whole.heldBytes !== before) this.#changed(whole.heldBytes - before);
  }
}

/** The changes of one revision that anybody watches. */
export class WatchedRevision {
  readonly revision: number;
  readonly changes: Change[] = [];
  bytes = 0;
  /** The number of watchers that have this revision queued. */
  holders = 0;
  /** The number of watchers to which this revision is being sent. */
  senders = 0;

  constructor(revision: number) {
    this.revision = revision;
  }

  /** The memory held. The whole revision stays in memory even if only part of it is needed. */
  get heldBytes(): number {
    return this.holders + this.senders > 0 ? this.bytes : 0;
  }

  /** Adds a change to the revision and to each of the shares. */
  add(change: Change, shares: readonly Share[]): void {
    const bytes = CHANGE_BYTES + 2 * change.encodedKv.length;
    const at = this.changes.push(change) - 1;
    this.bytes += bytes;
    for (let i = 0; i < shares.length; i++) shares[i]!.add(at, bytes);
  }
}

/** Whole revisions from a watcher's queue. */
export interface TakenChanges {
  /** The revision of the last change. */
  readonly revision: number;
  readonly events: readonly Change[];
  /** The changes' size in memory. */
  readonly bytes: number;
  readonly shares: readonly Share[];
}

export class Share {
  readonly whole: WatchedRevision;
  readonly revision: number;
  length = 0;
  bytes = 0;
  /** Beginning and end of each run of changes. One deletion of many keys is one run. */
  readonly #runs: number[] = [];
  #taken: TakenChanges | null = null;

  constructor(whole: WatchedRevision) {
    this.whole = whole;
    this.revision = whole.revision;
  }

  add(at: number, bytes: number): void {
    this.length += 1;
    this.bytes += bytes;
    if (this.#runs.at(-1) === at) this.#runs[this.#runs.length - 1] = at + 1;
    else this.#runs.push(at, at + 1);
  }

  /** One result for all watchers that take just this share. Null for a part of a revision, whose copy would stay in memory. */
  get taken(): TakenChanges | null {
    const { whole, revision, bytes } = this;
    if (this.length < whole.changes.length) return null;
    this.#taken ??= { revision, events: whole.changes, bytes, shares: [this] };
    return this.#taken;
  }

  copyTo(changes: Change[]): void {
    for (let i = 0; i < this.#runs.length; i += 2) {
      const end = this.#runs[i + 1]!;
      for (let at = this.#runs[i]!; at < end; at++) changes.push(this.whole.changes[at]!);
    }
  }
}
