// State machines whose state is the list of their commands, so a lost or repeated command shows. One is in memory, and one
// is durable without SQLite or files, so it runs in virtual time.

import { concatBytes } from '../../src/core/base/bytes.ts';
import { jsonCodec } from '../../src/core/base/json-codec.ts';
import {
  DurableStateMachine,
  type RecordChanges,
} from '../../src/library/node/interfaces/durable-state-machine.ts';

export class List {
  items: number[] = [];
  apply = (item: number): number => this.items.push(item);
  snapshot = (): number[] => this.items;
  restore = (items: number[]): void => void (this.items = items);
}

/** The flushed state of a DurableList. */
export class ListDisk {
  items: readonly number[] = [];
  records: ReadonlyMap<string, Uint8Array> = new Map();
}

export class DurableList extends DurableStateMachine<number, number> {
  items: number[] = [];
  readonly #disk: ListDisk;
  readonly #wait: () => Promise<void>;
  #records = new Map<string, Uint8Array>();
  #isOpen = false;

  /** @param wait Delays each operation of the disk. */
  constructor(disk: ListDisk, wait = async () => {}) {
    super();
    this.#disk = disk;
    this.#wait = wait;
  }

  async open(): Promise<ReadonlyMap<string, Uint8Array>> {
    this.#isOpen = true;
    this.items = [...this.#disk.items];
    this.#records = new Map(this.#disk.records);
    return this.#disk.records;
  }

  apply(item: number): number {
    return this.items.push(item);
  }

  commit(records: RecordChanges): void {
    for (const [name, value] of records) {
      if (value === null) this.#records.delete(name);
      else this.#records.set(name, value.slice());
    }
  }

  /** Covers only the batches before the call. */
  async flush(): Promise<void> {
    const { items } = this;
    const state = { items: [...items], records: new Map(this.#records) };
    await this.#wait();
    const isNewest = items === this.items && state.items.length >= this.#disk.items.length;
    if (this.#isOpen && isNewest) Object.assign(this.#disk, state);
  }

  exportState(): AsyncIterable<Uint8Array> {
    const bytes = jsonCodec.encode(this.items);
    const wait = this.#wait;
    return (async function* () {
      for (let at = 0; at < bytes.length; at += 200) {
        await wait();
        yield bytes.subarray(at, at + 200);
      }
    })();
  }

  async importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const piece of bytes) pieces.push(piece);
    await this.#wait();
    if (!this.#isOpen) return;
    const items = jsonCodec.decode(concatBytes(pieces)) as number[];
    Object.assign(this.#disk, { items, records: new Map(records) });
    await this.open();
  }

  async close(): Promise<void> {
    this.#isOpen = false;
  }
}
