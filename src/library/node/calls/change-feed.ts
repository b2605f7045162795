// Passes the applied commands on to the open streams of changes().

import { checkNumber } from '../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { Codec } from '../../../core/base/json-codec.ts';
import type { Entry, LogIndex } from '../../../core/engine/raft/types.ts';
import { contentOf, type UserCommand } from '../formats/envelope.ts';
import { resultOf, tookEffect } from '../formats/reply.ts';
import { ChangeHistory } from './change-history.ts';
import { type Change, ChangeStream } from './changes.ts';

const BUFFER_MAX = 1024;

export interface ChangesOptions {
  /** Resumes after this index: that of the last change that the reader has handled, or 0 for all changes. Default: from now on. */
  readonly after?: LogIndex | undefined;
  /** The most unread changes, beyond which the stream throws READER_TOO_SLOW. Default 1,024. */
  readonly bufferMax?: number;
}

export class ChangeFeed<Command, Result> {
  readonly #command: Codec<unknown>;
  readonly #result: Codec<unknown>;
  readonly #onRead: () => void;
  /** The open streams. One that was opened with `after` has the index up to which it needs no more changes. */
  readonly #streams = new Map<ChangeStream<Change<Command, Result>>, LogIndex | null>();
  readonly #history = new ChangeHistory();
  /** The index of the last change that the streams have seen, and whether a restore has since passed over any. */
  #lastChange: LogIndex | null = 0;
  #hasSkipped = false;
  /** Whether the last restored snapshot has brought its own history. */
  #hasLoadedHistory = false;
  /** Null until the node has ended. */
  #end: { readonly error: KontikiError | null } | null = null;

  /** @param onRead Called when a stream gets a result. */
  constructor(command: Codec<unknown>, result: Codec<unknown>, onRead: () => void = () => {}) {
    this.#onRead = onRead;
    this.#command = command;
    this.#result = result;
  }

  open(options: ChangesOptions): ChangeStream<Change<Command, Result>> {
    const after = options.after ?? null;
    const isIndex = after === null || (Number.isSafeInteger(after) && after >= 0);
    checkNumber('after', after, isIndex, "a change's index, or 0");
    const isGone = after !== null && !this.#history.continues(after);
    const backlog = after === null || isGone ? [] : this.#history.since(after);
    const bufferMax = (options.bufferMax ?? BUFFER_MAX) + backlog.length;
    const stream = new ChangeStream<Change<Command, Result>>(bufferMax, ended =>
      this.#streams.delete(ended),
    );
    this.#streams.set(stream, backlog.at(-1)?.[0].index ?? after);
    for (const [entry, reply] of backlog) this.#push(stream, entry, reply);
    if (isGone) stream.fail(historyGone(after));
    if (this.#end !== null) stream.endWith(this.#end.error);
    return stream;
  }

  /** Commands up to `pastIndex` are only replayed, and are left out of the streams that began with the present. */
  publish(commands: readonly Entry[], replies: readonly unknown[], pastIndex: LogIndex): void {
    for (let i = 0; i < commands.length; i++) {
      const entry = commands[i]!;
      const reply = replies[i] as Uint8Array;
      if (!tookEffect(reply)) continue;
      this.#history.add(entry, reply);
      this.#lastChange = entry.index;
      if (this.#streams.size === 0) continue;
      for (const [stream, position] of [...this.#streams]) {
        if (entry.index <= (position ?? pastIndex)) continue;
        if (position !== null) this.#streams.set(stream, entry.index);
        // Each reader gets its own decoded command, because it may change it.
        this.#push(stream, entry, reply);
      }
    }
  }

  /** Called after every restore. One that rebuilds the state from an older snapshot is followed by the same changes. */
  loaded(index: LogIndex, lastChange: LogIndex | null, history?: Uint8Array): void {
    this.#hasLoadedHistory = false;
    if (index <= this.#history.end) return;
    if (history === undefined) {
      this.#hasSkipped ||= lastChange !== this.#lastChange;
      return this.#restartHistory(index, lastChange);
    }
    this.#history.load(history);
    this.#hasLoadedHistory = true;
    this.#hasSkipped ||= this.#lastChange === null || !this.#history.continues(this.#lastChange);
    for (const [stream, position] of [...this.#streams]) {
      if (position === null) continue;
      this.#streams.set(stream, Math.max(position, this.#history.end));
      if (this.#history.continues(position)) this.#pushSince(stream, position);
      else stream.fail(historyGone(position));
    }
    if (this.#streams.size > 0) return;
    this.#lastChange = lastChange;
    this.#hasSkipped = false;
  }

  encodeHistory(): Uint8Array {
    return this.#history.encode();
  }

  /** Called when another member's snapshot has replaced the state. Fails the streams that have missed its commands. */
  restored(index: LogIndex, lastChange: LogIndex | null, pastIndex = 0): void {
    const hasHistory = this.#hasLoadedHistory;
    // Only the state of another cluster can be behind the local one.
    const isOtherHistory = index < this.#history.end;
    const hasSkipped =
      this.#hasSkipped || lastChange === null || (!hasHistory && lastChange !== this.#lastChange);
    for (const [stream, position] of [...this.#streams])
      if ((position === null && hasSkipped) || isOtherHistory) stream.fail(skipped(index));
      else if (position === null && hasHistory)
        this.#pushSince(stream, Math.max(this.#lastChange!, pastIndex));
    this.#lastChange = lastChange;
    this.#hasSkipped = this.#hasLoadedHistory = false;
    if (!hasHistory) this.#restartHistory(index, lastChange);
  }

  #pushSince(stream: ChangeStream<Change<Command, Result>>, index: LogIndex): void {
    const backlog = this.#history.since(index);
    stream.makeRoom(backlog.length);
    for (const [entry, reply] of backlog) this.#push(stream, entry, reply);
  }

  #restartHistory(index: LogIndex, lastChange: LogIndex | null): void {
    this.#history.restart(index, lastChange);
    for (const [stream, position] of [...this.#streams])
      if (position !== null && !this.#history.continues(position))
        stream.fail(historyGone(position));
  }

  end(error: KontikiError | null): void {
    this.#end = { error };
    for (const stream of [...this.#streams.keys()]) stream.endWith(error);
  }

  #push(
    stream: ChangeStream<Change<Command, Result>>,
    { index, term, data }: Pick<Entry, 'index' | 'term' | 'data'>,
    reply: Uint8Array,
  ): void {
    try {
      const { command: written, trace } = contentOf(data) as UserCommand;
      const command = this.#command.decode(written) as Command;
      const result = resultOf(reply, this.#result) as Result;
      const change = { index, term, command, result };
      this.#onRead();
      stream.push(trace === undefined ? change : { ...change, trace });
    } catch (error) {
      const text = `the result at index ${index} can't be decoded: ${messageOf(error)}.`;
      stream.fail(new KontikiError('INVALID_RESULT', 'unknown', text, { cause: error }));
    }
  }
}

function historyGone(after: LogIndex): KontikiError {
  const text = `this node no longer has the changes after index ${after}. Read the state again, then open a new stream.`;
  return new KontikiError('READER_TOO_SLOW', 'not-applied', text);
}

function skipped(index: LogIndex): KontikiError {
  const text = `the node restored a snapshot at index ${index}, so the stream has missed earlier changes. Read the state again, then open a new stream.`;
  return new KontikiError('READER_TOO_SLOW', 'not-applied', text);
}
