// The latest changes of a node, from which changes({ after }) resumes. The log has the commands but not their results, so
// the history begins at the snapshot that the node has restored, and a replay fills it. The snapshots of close() and of
// instances include it.

import type { Entry, LogIndex } from '../../../core/engine/raft/types.ts';
import { ByteReader, ByteWriter } from '../../../core/engine/wire/bytes.ts';

const HISTORY_MAX = 10_000;
const HISTORY_BYTES_MAX = 16 * 1024 * 1024;
/** The room for a short reply and its length. */
const SLOT_BYTES = 32;

type Command = Pick<Entry, 'index' | 'term' | 'data'>;

export class ChangeHistory {
  /** Two rings, with the oldest change at `#head`. */
  #entries: (Command | undefined)[] = [];
  #replies: (Uint8Array | undefined)[] = [];
  /** Copies of the short replies. As objects they would outlive V8's young generation, which slows a busy node by a tenth. */
  #shortReplies: Uint8Array | null = null;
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

  add(entry: Command, reply: Uint8Array): void {
    if (entry.index <= this.end) return;
    if (this.#size === HISTORY_MAX) this.#dropOldest();
    const slot = this.#slot(this.#size++);
    this.#entries[slot] = entry;
    this.#keepReply(slot, reply);
    this.#bytes += entry.data.length + reply.length;
    while (this.#bytes > HISTORY_BYTES_MAX) this.#dropOldest();
  }

  since(after: LogIndex): [entry: Command, reply: Uint8Array][] {
    const slots = Array.from({ length: this.#size }, (_, i) => this.#slot(i));
    return slots
      .filter(slot => this.#entries[slot]!.index > after)
      .map(slot => [this.#entries[slot]!, this.#replyAt(slot)]);
  }

  restart(base: LogIndex, lastBefore: LogIndex | null): void {
    this.#entries = [];
    this.#replies = [];
    this.#head = 0;
    this.#size = 0;
    this.#bytes = 0;
    this.#base = base;
    this.#lastBefore = lastBefore;
  }

  /** A stored format: the base and the change before it plus one, and then index, term, data and reply of each change. */
  encode(): Uint8Array {
    const writer = new ByteWriter(this.#bytes + 64);
    writer.varint(this.#base);
    writer.varint((this.#lastBefore ?? -1) + 1);
    for (const [{ index, term, data }, reply] of this.since(0)) {
      writer.varint(index);
      writer.varint(term);
      writer.bytes(data);
      writer.bytes(reply);
    }
    return writer.view();
  }

  load(bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const base = reader.varint();
    const lastBefore = reader.varint() - 1;
    this.restart(base, lastBefore < 0 ? null : lastBefore);
    while (reader.remaining > 0)
      this.add(
        { index: reader.varint(), term: reader.varint(), data: reader.bytes() },
        reader.bytes(),
      );
  }

  #slot(position: number): number {
    return (this.#head + position) % HISTORY_MAX;
  }

  #keepReply(slot: number, reply: Uint8Array): void {
    this.#replies[slot] = reply.length < SLOT_BYTES ? undefined : reply;
    if (reply.length >= SLOT_BYTES) return;
    this.#shortReplies ??= new Uint8Array(HISTORY_MAX * SLOT_BYTES);
    const bytes = this.#shortReplies;
    const at = slot * SLOT_BYTES;
    bytes[at] = reply.length;
    for (let i = 0; i < reply.length; i++) bytes[at + 1 + i] = reply[i]!;
  }

  #replyAt(slot: number): Uint8Array {
    const from = slot * SLOT_BYTES + 1;
    return this.#replies[slot] ?? this.#shortReplies!.slice(from, from + this.#replyLength(slot));
  }

  #replyLength(slot: number): number {
    return this.#replies[slot]?.length ?? this.#shortReplies![slot * SLOT_BYTES]!;
  }

  #dropOldest(): void {
    const { index, data } = this.#entries[this.#head]!;
    this.#bytes -= data.length + this.#replyLength(this.#head);
    this.#entries[this.#head] = undefined;
    this.#replies[this.#head] = undefined;
    this.#head = this.#slot(1);
    this.#size -= 1;
    this.#base = index;
    this.#lastBefore = index;
  }
}
