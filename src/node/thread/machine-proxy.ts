// A proxy for the state machine in the replica's thread. Its answers are delayed for as long as the service's event
// loop is blocked; meanwhile the log keeps growing normally.

import type { Entry, LogId } from '../../raft/types.ts';
import { ORIGIN } from '../../raft/types.ts';
import type { Machine, NameChanges } from '../../replica/driver/machine.ts';
import type { MachineCalls, Names } from './calls.ts';
import { type Line, ownBytes } from './rpc.ts';
import { borrowed, type SnapshotStreams } from './snapshot-stream.ts';

type Outcome =
  | { readonly replies: readonly Uint8Array[] }
  | { readonly replies: null; readonly error: unknown };

export class MachineProxy implements Machine {
  readonly #line: Line<MachineCalls>;
  readonly #contents: SnapshotStreams;
  /** Called with the bookkeeping of a state that replaces the previous one. */
  readonly #restored: (last: LogId, names: Names) => void;
  #names = new Map<string, Uint8Array>();
  #applied: LogId = ORIGIN;
  #working: Promise<void> | null = null;
  #outcome: Outcome | null = null;

  constructor(
    line: Line<MachineCalls>,
    contents: SnapshotStreams,
    restored: (last: LogId, names: Names) => void,
  ) {
    this.#line = line;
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

  apply(commands: readonly Entry[]): unknown[] | null {
    if (commands.length === 0) return [];
    const done = (outcome: Outcome) => {
      this.#outcome = outcome;
      this.#working = null;
    };
    const own = commands.map(entry => ({ ...entry, data: ownBytes(entry.data) }));
    this.#working = this.#line.ask('apply', own).then(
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

  commit(last: LogId, names: NameChanges): void {
    for (const [name, value] of names) {
      if (value === null) this.#names.delete(name);
      else this.#names.set(name, value);
    }
    this.#applied = last;
    this.#line.tell('commit', last, names);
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
    const lent = this.#line.ask('snapshot');
    // An error surfaces when the content is read.
    lent.catch(() => {});
    return { last: this.#applied, content: () => contentOf(this.#line, lent) };
  }

  async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    const lent = this.#contents.lend(content);
    try {
      this.#begin(last, await this.#line.ask('restore', last, lent));
    } catch (error) {
      throw this.#contents.takeError(lent) ?? error;
    }
  }

  async reset(): Promise<void> {
    this.#begin(ORIGIN, await this.#line.ask('reset'));
  }

  async close(): Promise<void> {}

  #begin(last: LogId, names: Names): void {
    this.#names = new Map(names);
    this.#applied = last;
    this.#restored(last, names);
  }
}

async function* contentOf(
  line: Line<MachineCalls>,
  lent: Promise<number>,
): AsyncGenerator<Uint8Array, void> {
  yield* borrowed(line, await lent);
}
