// One watch: the changes it asks for, and those that wait until its consumer takes them.

import { assert } from '../../../core/engine/raft/assert.ts';
import type { Change } from '../mvcc/changes.ts';
import type { HeldShares, Share, TakenChanges, WatchedRevision } from './shared-events.ts';

export interface WatchOptions {
  readonly key: Uint8Array;
  /** Empty: one key. One zero byte: every key from `key` on. Else exclusive. */
  readonly rangeEnd: Uint8Array;
  /** The first revision to deliver, past or future. 0 means the next one. */
  readonly startRevision: number;
  /** Whether each event includes the key's previous value. */
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

export interface QueueLimits {
  readonly queueEventsMax: number;
  readonly queueBytesMax: number;
}

/**
 * The state of a watcher.
 * - `live`: receives each change as it is made;
 * - `behind`: waits to read its missing changes from the history;
 * - `reading`: is reading them, possibly over several steps;
 * - `full`: will be `behind` once its consumer has made room in the queue;
 * - `ended`: its missing changes were compacted, or it was cancelled.
 */
export type WatcherState = 'live' | 'behind' | 'reading' | 'full' | 'ended';

export class Watcher {
  readonly options: WatchOptions;
  /** Called when there are events to take or the watch has ended. It must only schedule work, not do it. */
  readonly ready: (watcher: Watcher) => void;
  readonly from: Uint8Array;
  /** Exclusive; null: to the end. */
  readonly to: Uint8Array | null;
  state: WatcherState = 'live';
  /** The lowest revision that may still be queued. For a live watcher it may lag behind the hub's revision. */
  next: number;
  /**
   * The header revision of the `created` response. It is never past the start revision, because some clients resume
   * after the last header they saw, whatever the message.
   */
  readonly createdAt: number;
  /** The compaction revision that ended the watch, or -1. */
  compactRevision = -1;
  readonly #limits: QueueLimits;
  readonly #all: HeldShares;
  readonly #queue: Share[] = [];
  #events = 0;
  #bytes = 0;
  /** The number of queued revisions that giveBack() keeps. */
  #kept = 0;
  #takenRevision = 0;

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

  /** Whether half of the queue is free. With less, the watcher would fill up again immediately. */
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
    const queue = this.#queue;
    if (queue.length === 0) return null;
    const shared = queue.length === 1 ? queue[0]!.taken : null;
    const taken = shared ?? this.#copyFirst(eventsMax, bytesMax);
    assert(queue[0]!.revision > this.#takenRevision, "a watcher's revisions rise");
    this.#takenRevision = taken.revision;
    for (let i = 0; i < taken.shares.length; i++) this.#all.release(queue.shift()!);
    this.#events -= taken.events.length;
    this.#bytes -= taken.bytes;
    this.#kept = 0;
    return taken;
  }

  /** Discards all queued events. */
  drop(): void {
    this.#dropFrom(0);
  }

  /**
   * Drops queued revisions to free memory. From the second call on, the first revision stays until it is taken, because
   * it could otherwise be read and dropped forever. Only drop() removes that one too.
   */
  giveBack(): void {
    this.#dropFrom(this.#kept);
    this.#kept = 1;
  }

  #copyFirst(eventsMax: number, bytesMax: number): TakenChanges {
    const events: Change[] = [];
    const shares: Share[] = [];
    let bytes = 0;
    for (const share of this.#queue) {
      const isOver = events.length + share.length > eventsMax || bytes + share.bytes > bytesMax;
      if (isOver && shares.length > 0) break;
      shares.push(share);
      bytes += share.bytes;
      share.copyTo(events);
    }
    return { revision: shares.at(-1)!.revision, events, bytes, shares };
  }

  #dropFrom(first: number): void {
    for (const share of this.#queue.splice(first)) {
      this.#all.release(share);
      this.#events -= share.length;
      this.#bytes -= share.bytes;
    }
  }

  /** An empty queue accepts any revision, because an oversized one could otherwise never be delivered. */
  #fits({ length, bytes }: Share): boolean {
    if (this.#queue.length === 0) return true;
    if (this.#all.isExceeded) return false;
    const { queueEventsMax, queueBytesMax } = this.#limits;
    return this.#events + length <= queueEventsMax && this.#bytes + bytes <= queueBytesMax;
  }
}
