// One watch: the changes it asks for, and those that wait until its consumer takes them.

import type { Change } from '../mvcc/changes.ts';
import type { HeldShares, Share, WatchedRevision } from './shared-events.ts';

export interface WatchOptions {
  readonly key: Uint8Array;
  /** Empty: one key. One zero byte: every key from `key` on. Else exclusive. */
  readonly rangeEnd: Uint8Array;
  /** The first revision to tell of, past or future; 0: the next one. */
  readonly startRevision: number;
  /** With each change, what the key was before. */
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

export interface QueueLimits {
  readonly queueEventsMax: number;
  readonly queueBytesMax: number;
}

/**
 * - `live`: told of every change as it is made;
 * - `behind`: is to read the changes that it lacks from the history;
 * - `reading`: does so now, be it for several steps;
 * - `full`: the same, once its consumer has taken what is queued;
 * - `ended`: what it lacks was compacted.
 */
export type WatcherState = 'live' | 'behind' | 'reading' | 'full' | 'ended';

export interface TakenChanges {
  /** That of the last change. */
  readonly revision: number;
  readonly changes: readonly Change[];
  /** What they take in memory. */
  readonly bytes: number;
  readonly shares: readonly Share[];
}

export class Watcher {
  readonly options: WatchOptions;
  /** Called when there is something to take, or the watch has ended. Must only take note of it. */
  readonly ready: (watcher: Watcher) => void;
  readonly from: Uint8Array;
  /** Exclusive; null: to the end. */
  readonly to: Uint8Array | null;
  state: WatcherState = 'live';
  /** No change below it is queued any more. Of a live watcher, it may lag behind the hub's own. */
  next: number;
  /**
   * For the header of the answer to its creation. Not past its beginning, for there are clients that
   * go on after the last header that they saw, whatever it came with.
   */
  readonly createdAt: number;
  /** The compaction that has ended it; -1 while none has. */
  compactRevision = -1;
  readonly #limits: QueueLimits;
  readonly #all: HeldShares;
  readonly #queue: Share[] = [];
  #events = 0;
  #bytes = 0;
  /** How many revisions it keeps when others need the room. */
  #kept = 0;

  constructor(parts: {
    readonly options: WatchOptions;
    readonly from: Uint8Array;
    readonly to: Uint8Array | null;
    readonly next: number;
    readonly createdAt: number;
    readonly limits: QueueLimits;
    readonly all: HeldShares;
    readonly ready: (watcher: Watcher) => void;
  }) {
    this.options = parts.options;
    this.from = parts.from;
    this.to = parts.to;
    this.next = parts.next;
    this.createdAt = parts.createdAt;
    this.#limits = parts.limits;
    this.#all = parts.all;
    this.ready = parts.ready;
  }

  get isDrained(): boolean {
    return this.#queue.length === 0;
  }

  /** Half of the queue is free: less, and it would fall behind again at once. */
  get hasRoom(): boolean {
    const { queueEventsMax, queueBytesMax } = this.#limits;
    return this.#events * 2 <= queueEventsMax && this.#bytes * 2 <= queueBytesMax;
  }

  /** The first revision that giveBack() would drop; null when there is none. */
  get firstSpare(): number | null {
    return this.#queue[this.#kept]?.revision ?? null;
  }

  /** The first revision that waits to be taken; null when none does. */
  get firstQueued(): WatchedRevision | null {
    return this.#queue[0]?.whole ?? null;
  }

  /** False when the queue has no room for this revision. */
  enqueue(share: Share): boolean {
    if (!this.#fits(share)) return false;
    this.#queue.push(share);
    this.next = share.revision + 1;
    this.#events += share.length;
    this.#bytes += share.bytes;
    this.#all.hold(share);
    if (this.#queue.length === 1) this.ready(this);
    return true;
  }

  /** Takes whole revisions, at least one if there is one, up to about this many changes. */
  dequeue(eventsMax: number, bytesMax: number): TakenChanges | null {
    const changes: Change[] = [];
    const shares: Share[] = [];
    let bytes = 0;
    let revision = 0;
    for (let share = this.#queue[0]; share !== undefined; share = this.#queue[0]) {
      const isOver = changes.length + share.length > eventsMax;
      if (revision > 0 && (isOver || bytes + share.bytes > bytesMax)) break;
      this.#queue.shift();
      this.#all.release(share);
      shares.push(share);
      bytes += share.bytes;
      revision = share.revision;
      share.copyTo(changes);
    }
    if (revision === 0) return null;
    this.#events -= changes.length;
    this.#bytes -= bytes;
    this.#kept = 0;
    return { revision, changes, bytes, shares };
  }

  /** Nobody will take what is queued. */
  drop(): void {
    this.#dropFrom(0);
  }

  /**
   * Makes room for others. When the consumer comes for it and it is read again, the first revision stays
   * until it is taken: else it might be read and dropped for ever. Only drop() takes that one, too.
   */
  giveBack(): void {
    this.#dropFrom(this.#kept);
    this.#kept = 1;
  }

  #dropFrom(first: number): void {
    for (const share of this.#queue.splice(first)) {
      this.#all.release(share);
      this.#events -= share.length;
      this.#bytes -= share.bytes;
    }
  }

  /** One revision always fits into an empty queue, or it could never be told. */
  #fits({ length, bytes }: Share): boolean {
    if (this.#queue.length === 0) return true;
    if (this.#all.isExceeded) return false;
    const { queueEventsMax, queueBytesMax } = this.#limits;
    return this.#events + length <= queueEventsMax && this.#bytes + bytes <= queueBytesMax;
  }
}
