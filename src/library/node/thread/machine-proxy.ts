// A proxy for the state machine in the replica's thread. Its answers are delayed for as long as the service's event
// loop is blocked; meanwhile the log keeps growing normally.

import type { BookkeepingChanges, Machine } from '../../../core/engine/driver/machine.ts';
import type { Entry, LogId } from '../../../core/engine/raft/types.ts';
import { ORIGIN } from '../../../core/engine/raft/types.ts';
import type { MachineCalls, Names } from './calls.ts';
import { ownBytes, type RpcChannel } from './rpc.ts';
import { readRemoteStream, type SnapshotStreams } from './snapshot-stream.ts';

type Outcome =
  { readonly replies: readonly Uint8Array[] } | { readonly replies: null; readonly error: unknown };

export class MachineProxy implements Machine {
  readonly #rpc: RpcChannel<MachineCalls>;
  readonly #contents: SnapshotStreams;
  /** Called with the bookkeeping of a state that replaces the previous one. */
  readonly #restored: (last: LogId, names: Names) => void;
  #names = new Map<string, Uint8Array>();
  #applied: LogId = ORIGIN;
  #working: Promise<void> | null = null;
  #outcome: Outcome | null = null;

  constructor(
    rpc: RpcChannel<MachineCalls>,
    contents: SnapshotStreams,
    restored: (last: LogId, names: Names) => void,
  ) {
    this.#rpc = rpc;
    this.#contents = contents;
    this.#restored = restored;
  }

  get applied(): LogId {
    return this.#applied;
  }

  get durable(): LogId {
    return ORIGIN;
  }

  get working(): Promise<void> | null {
    return this.#working;
  }

  apply(
    commands: readonly Entry[],
    _awaited: unknown,
    _entries?: readonly Entry[],
  ): unknown[] | null {
    if (commands.length === 0) return [];
    return this.awaitReplies(this.#rpc.call('apply', ownEntries(commands)));
  }

  protected awaitReplies(answer: Promise<readonly Uint8Array[]>): null {
    const done = (outcome: Outcome) => {
      this.#outcome = outcome;
      this.#working = null;
    };
    this.#working = answer.then(
      replies => done({ replies }),
      error => done({ replies: null, error }),
    );
    return null;
  }

  resume(): unknown[] | null {
    const outcome = this.#outcome;
    this.#outcome = null;
    if (outcome === null) return null;
    if (outcome.replies === null) throw outcome.error;
    return [...outcome.replies];
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    this.recordCommit(last, names);
    this.#rpc.notify('commit', last, names);
  }

  protected recordCommit(last: LogId, names: BookkeepingChanges): void {
    for (const [name, value] of names) {
      if (value === null) this.#names.delete(name);
      else this.#names.set(name, value);
    }
    this.#applied = last;
  }

  async flush(): Promise<LogId> {
    return ORIGIN;
  }

  *bookkeeping(prefix: string): Iterable<[name: string, value: Uint8Array]> {
    const names = [...this.#names.keys()].filter(name => name.startsWith(prefix)).sort();
    for (const name of names) yield [name, this.#names.get(name)!];
  }

  /** The call reaches the other thread after the commit of `applied`, and before the next command. */
  snapshot(): { readonly last: LogId; content(): AsyncIterable<Uint8Array> } {
    const streamId = this.#rpc.call('snapshot');
    // An error surfaces when the content is read.
    streamId.catch(() => {});
    return { last: this.#applied, content: () => contentOf(this.#rpc, streamId) };
  }

  async restore(
    last: LogId,
    content: AsyncIterable<Uint8Array>,
    isOptional = false,
  ): Promise<void> {
    const streamId = this.#contents.openStream(content);
    try {
      this.begin(last, await this.#rpc.call('restore', last, streamId, isOptional));
    } catch (error) {
      throw this.#contents.takeError(streamId) ?? error;
    }
  }

  async reset(): Promise<void> {
    this.begin(ORIGIN, await this.#rpc.call('reset'));
  }

  async close(): Promise<void> {}

  /** Records a state that was loaded, or has replaced the previous one. */
  begin(last: LogId, names: Names): void {
    this.#names = new Map(names);
    this.#applied = last;
    this.#restored(last, names);
  }
}

export function ownEntries(entries: readonly Entry[]): Entry[] {
  return entries.map(entry => ({ ...entry, data: ownBytes(entry.data) }));
}

async function* contentOf(
  rpc: RpcChannel<MachineCalls>,
  streamId: Promise<number>,
): AsyncGenerator<Uint8Array, void> {
  yield* readRemoteStream(rpc, await streamId);
}
