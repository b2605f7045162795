// The part that the lab's two state machines share: they live in memory, and their snapshot is JSON.

import type { BookkeepingChanges, Machine } from '../../src/core/engine/driver/machine.ts';
import { type Entry, type LogId, ORIGIN } from '../../src/core/engine/raft/types.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';

type Image<State> = [applied: LogId, bookkeeping: [string, string][], state: State];

export abstract class MemoryMachine<State> implements Machine {
  applied: LogId = ORIGIN;
  readonly durable: LogId = ORIGIN;
  readonly #process: Process;
  #bookkeeping = new Map<string, Uint8Array>();

  constructor(process: Process) {
    this.#process = process;
  }

  protected abstract execute(index: number, command: string): void;
  protected abstract saveState(): State;
  protected abstract loadState(state: State, index: number): void;

  apply(commands: readonly Entry[]): unknown[] {
    for (const { index, data } of commands) this.execute(index, Buffer.from(data).toString());
    return commands.map(() => null);
  }

  commit(last: LogId, changes: BookkeepingChanges): void {
    for (const [name, value] of changes) {
      if (value === null) this.#bookkeeping.delete(name);
      else this.#bookkeeping.set(name, value);
    }
    this.applied = last;
  }

  async flush(): Promise<LogId> {
    this.#process.stirred = true;
    return ORIGIN;
  }

  *bookkeeping(prefix: string): Iterable<[string, Uint8Array]> {
    for (const name of [...this.#bookkeeping.keys()].sort()) {
      if (name.startsWith(prefix)) yield [name, this.#bookkeeping.get(name)!];
    }
  }

  snapshot(): ReturnType<Machine['snapshot']> {
    this.#process.stirred = true;
    const image: Image<State> = [
      this.applied,
      [...this.#bookkeeping].map(([name, value]) => [name, Buffer.from(value).toString('base64')]),
      this.saveState(),
    ];
    const bytes = Buffer.from(JSON.stringify(image));
    return {
      last: this.applied,
      async *content() {
        yield bytes;
      },
    };
  }

  async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of content) chunks.push(Buffer.from(chunk));
    if (this.#process.isDead) return;
    const [applied, names, state] = JSON.parse(Buffer.concat(chunks).toString()) as Image<State>;
    this.applied = applied;
    this.#bookkeeping = new Map(names.map(([name, value]) => [name, Buffer.from(value, 'base64')]));
    this.loadState(state, last.index);
  }

  async close(): Promise<void> {}
}
