// The journal as a durable state machine. Its disk is the member's cell, which has the last flushed batch or a later one.

import { concatBytes } from '../../../core/base/bytes.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import {
  DurableStateMachine,
  type RecordChanges,
} from '../../../library/node/interfaces/durable-state-machine.ts';
import { type ApplyContext, jsonCodec } from '../../../library/node/interfaces/state-machine.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import {
  Journal,
  type JournalCommand,
  type JournalObserver,
  type JournalState,
  type Position,
} from './journal.ts';
import type { MachineCell } from './workload.ts';

/** The shares of the batches after which the disk is written without a flush, and after which the machine pauses. */
const WRITE_BACK_SHARE = 0.1;
const PAUSE_SHARE = 0.02;
/** The share of the imports during which a crash leaves an empty state. */
const EMPTIED_SHARE = 0.5;
const DISK_MS = [1, 20] as const;

export interface JournalDisk {
  readonly cell: MachineCell;
  readonly process: Process;
  readonly clock: Clock;
  readonly chance: Prng;
}

type State = JournalState & { readonly schemaVersion?: number };
type Stored = readonly [state: State, records: Map<string, Uint8Array>];

interface Image {
  readonly number: number;
  readonly bytes: Uint8Array | null;
}

export class DurableJournal extends DurableStateMachine<JournalCommand, Position> {
  /** The number of migrations, in a subclass that has them. */
  protected schemaVersion = 0;
  readonly #journal: Journal;
  #paused: Promise<void> | null = null;
  readonly #disk: JournalDisk;
  #committed: Stored;
  /** The numbers of the last image that was taken of the state, and of the image on the disk. */
  #taken = 0;
  #written = 0;

  constructor(node: NodeId, watch: JournalObserver, disk: JournalDisk) {
    super();
    this.#journal = new Journal(node, watch);
    this.#disk = disk;
    this.#committed = [this.#journal.snapshot(), new Map()];
  }

  get place(): Position {
    return this.#journal.place;
  }

  override get paused(): Promise<void> | null {
    return this.#paused;
  }

  apply(command: JournalCommand, context: ApplyContext): Position {
    return this.#journal.apply(command, context);
  }

  async open(): Promise<ReadonlyMap<string, Uint8Array>> {
    const { bytes } = this.#disk.cell;
    if (bytes !== null) this.#load(jsonCodec.decode(bytes) as Stored);
    return new Map(this.#committed[1]);
  }

  commit(changes: RecordChanges): void {
    const [, records] = this.#committed;
    for (const [name, value] of changes) {
      if (value === null) records.delete(name);
      else records.set(name, value);
    }
    this.#committed = [this.#state(), records];
    if (this.#disk.chance.chance(WRITE_BACK_SHARE)) this.#write(this.#image());
    if (!this.#disk.chance.chance(PAUSE_SHARE)) return;
    this.#paused = this.#wait().then(() => {
      this.#paused = null;
    });
  }

  /** Saves no batch that is committed while it waits. */
  async flush(): Promise<void> {
    const image = this.#image();
    await this.#wait();
    this.#write(image);
  }

  exportState(): AsyncIterable<Uint8Array> {
    const bytes = jsonCodec.encode(this.#state());
    const wait = () => this.#wait();
    return (async function* () {
      yield bytes.subarray(0, bytes.length >> 1);
      await wait();
      yield bytes.subarray(bytes.length >> 1);
    })();
  }

  async importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const piece of bytes) pieces.push(piece);
    if (this.#disk.chance.chance(EMPTIED_SHARE))
      this.#write({ number: ++this.#taken, bytes: null });
    await this.#wait();
    this.#load([jsonCodec.decode(concatBytes(pieces)) as State, new Map(records)]);
    this.#write(this.#image());
  }

  async close(): Promise<void> {}

  #state(): State {
    const { schemaVersion } = this;
    return { ...this.#journal.snapshot(), ...(schemaVersion > 0 && { schemaVersion }) };
  }

  #load(stored: Stored): void {
    const { schemaVersion = 0, ...state } = stored[0];
    this.#committed = stored;
    this.schemaVersion = schemaVersion;
    this.#journal.restore(state);
  }

  #image(): Image {
    return { number: ++this.#taken, bytes: jsonCodec.encode(this.#committed) };
  }

  #write({ number, bytes }: Image): void {
    const { cell, process } = this.#disk;
    if (process.isDead || number < this.#written) return;
    this.#written = number;
    cell.bytes = bytes;
  }

  /** The world runs a process's promises only when it is stirred, and takes a wait without I/O for a hang. */
  async #wait(): Promise<void> {
    const { process, clock, chance } = this.#disk;
    process.diskOperations += 1;
    await new Promise<void>(resolve =>
      clock.after(chance.between(...DISK_MS), () => {
        process.diskOperations -= 1;
        process.stir();
        resolve();
      }),
    );
  }
}
