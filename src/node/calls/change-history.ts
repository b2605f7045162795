// The latest changes of a node, from which changes({ after }) resumes. The log has the commands but not their results, so
// the history begins at the snapshot that the node has restored, and a replay fills it.

import type { Entry, LogIndex } from '../../raft/types.ts';

const HISTORY_MAX = 10_000;
const HISTORY_BYTES_MAX = 16 * 1024 * 1024;

export class ChangeHistory {
  /** Two rings, with the oldest change at `#head`. */
  #entries: (Entry | undefined)[] = [];
  #replies: (Uint8Array | undefined)[] = [];
  #head = 0;
  #size = 0;
  #bytes = 0;
  /** The history has every change after this index. */
  #base: LogIndex = 0;
  /** The last change up to `#base`; null if that is unknown. */
  #lastBefore: LogIndex | null = 0;

  /** The index of the newest change, or the base if there is none. */
  get end(): LogIndex {
    return this.#size === 0 ? this.#base : this.#entries[this.#slot(this.#size - 1)]!.index;
  }

  /**
   * Whether the history has every change after this index. An index between the last change and the base may be that of a
   * write that the cluster has lost.
   */
  continues(after: LogIndex): boolean {
    return after >= this.#base || after === this.#lastBefore;
  }

  add(entry: Entry, reply: Uint8Array): void {
    if (entry.index <= this.end) return;
    if (this.#size === HISTORY_MAX) this.#dropOldest();
    const slot = this.#slot(this.#size++);
    this.#entries[slot] = entry;
    this.#replies[slot] = reply;
    this.#bytes += entry.data.length + reply.length;
    while (this.#bytes > HISTORY_BYTES_MAX) this.#dropOldest();
  }

  since(after: LogIndex): [entry: Entry, reply: Uint8Array][] {
    const slots = Array.from({ length: this.#size }, (_, i) => this.#slot(i));
    return slots
      .filter(slot => this.#entries[slot]!.index > after)
      .map(slot => [this.#entries[slot]!, this.#replies[slot]!]);
  }

  restart(base: LogIndex, lastBefore: LogIndex | null): void {
    [this.#entries, this.#replies, this.#head, this.#size, this.#bytes] = [[], [], 0, 0, 0];
    [this.#base, this.#lastBefore] = [base, lastBefore];
  }

  #slot(position: number): number {
    return (this.#head + position) % HISTORY_MAX;
  }

  #dropOldest(): void {
    const { index, data } = this.#entries[this.#head]!;
    this.#bytes -= data.length + this.#replies[this.#head]!.length;
    this.#entries[this.#head] = undefined;
    this.#replies[this.#head] = undefined;
    this.#head = this.#slot(1);
    this.#size -= 1;
    this.#base = index;
    this.#lastBefore = index;
  }
}
