// The queue of committed work for the state machine, in order: arrays of entries as the core returns them, and between
// them snapshots that replace the state.

import type { Entry, SnapshotMeta } from '../../raft/types.ts';

export interface Restore {
  readonly meta: SnapshotMeta;
  /** The Ready that records the snapshot in the log. */
  readonly ready: number;
}

/** Batches are also bounded in bytes: the work of a transaction grows with its length. */
const APPLY_BYTES_MAX = 32 * 1024;

/** The committed entries and snapshots that wait for the state machine, in log order. */
export class ApplyQueue {
  /** The first `#offset` entries of the first array are taken. */
  #waiting: (readonly Entry[] | Restore)[] = [];
  #offset = 0;
  #backlog = 0;
  #backlogBytes = 0;

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** The number of queued entries. */
  get backlog(): number {
    return this.#backlog;
  }

  get backlogBytes(): number {
    return this.#backlogBytes;
  }

  push(entries: readonly Entry[]): void {
    this.#waiting.push(entries);
    this.#backlog += entries.length;
    this.#backlogBytes += bytesOf(entries);
  }

  pushSnapshot(restore: Restore): void {
    this.#waiting.push(restore);
  }

  /** The snapshot at the front of the queue; null if entries come first, or the queue is empty. */
  get snapshot(): Restore | null {
    const next = this.#waiting[0];
    return next !== undefined && 'meta' in next ? next : null;
  }

  passSnapshot(): void {
    this.#waiting.shift();
  }

  /** Removes and returns at least one entry: all up to the next snapshot, within the count and byte limits. */
  take(entriesMax: number): readonly Entry[] {
    const first = this.#waiting[0] as readonly Entry[];
    const whole = this.#offset === 0 && first.length <= entriesMax;
    const next = this.#waiting[1];
    const bytes = whole ? bytesOf(first) : 0;
    if (whole && (next === undefined || 'meta' in next) && bytes <= APPLY_BYTES_MAX) {
      this.#waiting.shift();
      this.#backlog -= first.length;
      this.#backlogBytes -= bytes;
      return first;
    }
    return this.#gather(entriesMax);
  }

  #gather(entriesMax: number): Entry[] {
    const taken: Entry[] = [];
    let bytes = 0;
    for (;;) {
      const source = this.#waiting[0];
      if (source === undefined || 'meta' in source) break;
      while (this.#offset < source.length) {
        const entry = source[this.#offset]!;
        const full = taken.length === entriesMax || bytes + entry.data.length > APPLY_BYTES_MAX;
        if (full && taken.length > 0) break;
        taken.push(entry);
        bytes += entry.data.length;
        this.#offset += 1;
      }
      if (this.#offset < source.length) break;
      this.#waiting.shift();
      this.#offset = 0;
    }
    this.#backlog -= taken.length;
    this.#backlogBytes -= bytes;
    return taken;
  }

  /** Returns entries to the front of the queue. */
  putBack(entries: readonly Entry[]): void {
    this.#dropTaken();
    this.#waiting.unshift(entries);
    this.#backlog += entries.length;
    this.#backlogBytes += bytesOf(entries);
  }

  /** Drops the entries before the next snapshot, which replaces the state anyway. Returns false if none is queued. */
  skipToSnapshot(): boolean {
    const at = this.#waiting.findIndex(next => 'meta' in next);
    if (at < 0) return false;
    this.#dropTaken();
    for (const passed of this.#waiting.splice(0, at) as (readonly Entry[])[]) {
      this.#backlog -= passed.length;
      this.#backlogBytes -= bytesOf(passed);
    }
    return true;
  }

  #dropTaken(): void {
    const [first] = this.#waiting;
    if (this.#offset > 0) this.#waiting[0] = (first as readonly Entry[]).slice(this.#offset);
    this.#offset = 0;
  }

  get hasSnapshot(): boolean {
    return this.#waiting.some(next => 'meta' in next);
  }

  clear(): void {
    this.#waiting = [];
  }
}

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entries[i]!.data.length;
  return bytes;
}
