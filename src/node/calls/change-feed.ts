// Passes the applied commands on to the open streams of changes().

import { KontikiError, messageOf } from '../../base/errors.ts';
import type { Codec } from '../../base/json-codec.ts';
import type { Entry, LogIndex } from '../../raft/types.ts';
import { contentOf, type UserCommand } from '../machine/envelope.ts';
import { resultOf, tookEffect } from '../machine/reply.ts';
import { type Change, ChangeStream } from './changes.ts';

const BUFFER_MAX = 1024;

export class ChangeFeed<Command, Result> {
  readonly #command: Codec<unknown>;
  readonly #result: Codec<unknown>;
  readonly #streams = new Set<ChangeStream<Change<Command, Result>>>();
  /** Null until the node has ended. */
  #end: { readonly error: KontikiError | null } | null = null;

  constructor(command: Codec<unknown>, result: Codec<unknown>) {
    this.#command = command;
    this.#result = result;
  }

  open(bufferMax = BUFFER_MAX): ChangeStream<Change<Command, Result>> {
    const stream = new ChangeStream<Change<Command, Result>>(bufferMax, ended =>
      this.#streams.delete(ended),
    );
    this.#streams.add(stream);
    if (this.#end !== null) stream.endWith(this.#end.error);
    return stream;
  }

  /** Commands up to `pastIndex` are only replayed, and are left out. */
  publish(commands: readonly Entry[], replies: readonly unknown[], pastIndex: LogIndex): void {
    if (this.#streams.size === 0) return;
    for (let i = 0; i < commands.length; i++) {
      const reply = replies[i] as Uint8Array;
      if (!tookEffect(reply) || commands[i]!.index <= pastIndex) continue;
      // Each reader gets its own decoded command, because it may change it.
      for (const stream of [...this.#streams]) this.#push(stream, commands[i]!, reply);
    }
  }

  /** Fails the streams, which have missed the commands in the snapshot. */
  restored(index: LogIndex): void {
    for (const stream of [...this.#streams]) stream.fail(skipped(index));
  }

  end(error: KontikiError | null): void {
    this.#end = { error };
    for (const stream of [...this.#streams]) stream.endWith(error);
  }

  #push(
    stream: ChangeStream<Change<Command, Result>>,
    { index, term, data }: Entry,
    reply: Uint8Array,
  ): void {
    try {
      const { command: written, trace } = contentOf(data) as UserCommand;
      const command = this.#command.decode(written) as Command;
      const result = resultOf(reply, this.#result) as Result;
      const change = { index, term, command, result };
      stream.push(trace === undefined ? change : { ...change, trace });
    } catch (error) {
      const text = `the result at index ${index} can't be decoded: ${messageOf(error)}.`;
      stream.fail(new KontikiError('INVALID_RESULT', 'unknown', text, { cause: error }));
    }
  }
}

function skipped(index: LogIndex): KontikiError {
  const text = `the node restored a snapshot at index ${index}, so the stream has missed earlier changes. Read the state again, then open a new stream.`;
  return new KontikiError('READER_TOO_SLOW', 'not-applied', text);
}
