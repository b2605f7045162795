// A state machine for tests that shows what it was given: it keeps every command and batch. Durable
// or in memory, as a test asks; a durable one keeps its state in a JournalDisk.

import type {
  AwaitedResults,
  BookkeepingChanges,
  Machine,
} from '../../src/core/engine/driver/machine.ts';
import type { Entry, LogId } from '../../src/core/engine/raft/types.ts';
import { ORIGIN } from '../../src/core/engine/raft/types.ts';

interface State {
  applied: LogId;
  commands: string[];
  names: [string, string][];
}

export class JournalDisk {
  state: State = { applied: ORIGIN, commands: [], names: [] };
}

const decoder = new TextDecoder();
const encoder = new TextEncoder();

export class JournalMachine implements Machine {
  commands: string[] = [];
  applied: LogId = ORIGIN;
  /** Commands whose results somebody waits for; the others have none worth the name. */
  readonly awaited: string[] = [];
  /** The commands of each apply() call. */
  readonly batches: string[][] = [];
  restores = 0;
  closed = false;
  /** Runs before each command; may throw. */
  onApply: (command: string) => void = () => {};
  /** Delays flush(), which then covers only the entries before its call. */
  wait: (() => Promise<void>) | null = null;
  readonly #disk: JournalDisk | null;
  #names = new Map<string, Uint8Array>();

  constructor(disk: JournalDisk | null = null) {
    this.#disk = disk;
    if (disk !== null) this.#load(disk.state);
  }

  get durable(): LogId {
    return this.#disk?.state.applied ?? ORIGIN;
  }

  apply(commands: readonly Entry[], awaited?: AwaitedResults): unknown[] | null {
    const texts = commands.map((entry: Entry) => decoder.decode(entry.data));
    const results: string[] = [];
    for (const [i, text] of texts.entries()) {
      this.onApply(text);
      this.commands.push(text);
      const isAwaited = awaited?.has(commands[i]!) !== false;
      if (isAwaited) this.awaited.push(text);
      results.push(isAwaited ? `${text}#${this.commands.length}` : 'not made');
    }
    if (texts.length > 0) this.batches.push(texts);
    return results;
  }

  commit(last: LogId, names: BookkeepingChanges): void {
    for (const [name, value] of names) {
      if (value === null) this.#names.delete(name);
      else this.#names.set(name, value);
    }
    this.applied = last;
  }

  async flush(): Promise<LogId> {
    if (this.#disk === null) return ORIGIN;
    const state = this.#state();
    if (this.wait !== null) await this.wait();
    if (state.applied.index >= this.durable.index) this.#disk.state = state;
    return this.durable;
  }

  *bookkeeping(prefix: string): Iterable<[string, Uint8Array]> {
    for (const name of [...this.#names.keys()].sort()) {
      if (name.startsWith(prefix)) yield [name, this.#names.get(name)!];
    }
  }

  snapshot() {
    const bytes = encoder.encode(JSON.stringify(this.#state()));
    return {
      last: this.applied,
      async *content() {
        for (let at = 0; at < bytes.length; at += 1000) yield bytes.subarray(at, at + 1000);
      },
    };
  }

  async restore(_last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const part of content) parts.push(part);
    this.#load(JSON.parse(Buffer.concat(parts).toString()));
    this.restores += 1;
    if (this.#disk !== null) this.#disk.state = this.#state();
  }

  async close(): Promise<void> {
    this.closed = true;
  }

  #state(): State {
    const names = [...this.#names].map(([name, value]): [string, string] => [
      name,
      Buffer.from(value).toString('hex'),
    ]);
    return { applied: this.applied, commands: [...this.commands], names };
  }

  #load({ applied, commands, names }: State): void {
    this.applied = applied;
    this.commands = [...commands];
    this.#names = new Map(
      names.map(([name, hex]) => [name, Uint8Array.from(Buffer.from(hex, 'hex'))]),
    );
  }
}
