// One server: the production core between a simulated disk and the state machine, driven as
// src/core/engine/raft/io.ts asks. It holds no rule of Raft; what it does is store, send, apply and tell.

import { DEFAULTS } from '../../src/core/engine/raft/config.ts';
import type { Halt, Input, Ready, SnapshotWrite } from '../../src/core/engine/raft/io.ts';
import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { Raft } from '../../src/core/engine/raft/raft.ts';
import type { TraceEvent } from '../../src/core/engine/raft/trace.ts';
import {
  type Configuration,
  type Entry,
  type HardState,
  type NodeId,
  ORIGIN,
  type SnapshotMeta,
} from '../../src/core/engine/raft/types.ts';
import type { Broken } from './frame.ts';
import { KeyMachine } from './machine.ts';
import type { Settings } from './run.ts';

export type CoreClass = typeof Raft;

export const TICK_MS = 10;
const HEARTBEAT_TICKS = 5;
/** No timer of this length ever runs out. */
const NEVER_TICKS = 1_000_000_000;

interface Disk {
  hardState: HardState;
  snapshot: SnapshotMeta;
  image: Uint8Array;
  entries: readonly Entry[];
}

/** What surrounds a server: time, the network, and its observers. */
export interface Surroundings {
  readonly settings: Settings;
  readonly core: CoreClass;
  random(id: NodeId, starts: number): () => number;
  send(message: Message): void;
  /** Runs it later, unless the server has crashed by then. */
  written(server: Server, run: () => void): void;
  traced(event: TraceEvent): void;
  applied(entry: Entry, answer: string): void;
  answered(server: Server, ready: Ready): void;
  broke(broken: Broken): void;
  /** The core has stopped for good. */
  halted(server: Server, halt: Halt): void;
  /** The core has asserted something that does not hold. */
  failed(server: Server, why: string): void;
}

export class Server {
  readonly id: NodeId;
  readonly #around: Surroundings;
  #disk: Disk;
  #raft: Raft | null = null;
  machine = new KeyMachine();
  /** Set once the core has stopped for good. */
  halt: Halt | null = null;
  /** Counts its starts; what belongs to an older one is void. */
  starts = 0;
  #writes = 0;
  #received: Uint8Array | null = null;

  constructor(id: NodeId, around: Surroundings, founding: Configuration, entries: Entry[]) {
    this.id = id;
    this.#around = around;
    this.#disk = { ...emptyDisk(founding), entries };
    const { term } = around.settings;
    this.#disk.hardState = { currentTerm: term, votedFor: 0, commitIndex: 0 };
  }

  get disk(): Disk {
    return this.#disk;
  }

  get raft(): Raft | null {
    return this.#raft;
  }

  start(): void {
    if (this.#raft !== null) return;
    this.starts += 1;
    this.halt = null;
    this.#writes = 0;
    const { settings, core: Core } = this.#around;
    const { preVote, checkQuorum, noop, leaseReads, timers, electionMs } = settings;
    const config = {
      ...DEFAULTS,
      id: this.id,
      preVote,
      checkQuorum,
      noop,
      leaseReads,
      tickMs: TICK_MS,
      electionTicks: timers ? Math.round(electionMs / TICK_MS) : NEVER_TICKS,
      heartbeatTicks: HEARTBEAT_TICKS,
      trailingEntries: 0,
      random: this.#around.random(this.id, this.starts),
    };
    const { image, snapshot } = this.#disk;
    this.machine = new KeyMachine();
    if (image.length > 0) this.machine.restore(image, snapshot.last.index);
    this.#raft = new Core(config, { ...this.#disk }, snapshot.last.index);
    this.#raft.listener = event => this.#around.traced(event);
    this.#drain();
  }

  /** What the disk has not confirmed is gone. */
  crash(): void {
    this.#raft = null;
    this.machine = new KeyMachine();
  }

  /** An empty disk in place of the old one, and nobody who tells the others. */
  wipe(): void {
    this.crash();
    this.#disk = emptyDisk(this.#disk.snapshot.config);
  }

  step(input: Input): void {
    if (this.#raft === null) return;
    try {
      this.#raft.step(input);
      this.#drain();
    } catch (error) {
      // As in production: a replica that finds itself wrong stops, and spreads nothing.
      if (!(error instanceof Error && error.name === 'AssertionError')) throw error;
      this.crash();
      this.#around.failed(this, error.message);
    }
  }

  /** Saves the state machine, so that the log before it can go. */
  snapshot(): void {
    const report = this.#raft?.report();
    if (report === undefined || report.appliedIndex <= report.snapshotIndex) return;
    // The configuration at that place is known only if no newer one has come since.
    if (report.configIndex > report.appliedIndex) return;
    const term = this.#raft!.termAt(report.appliedIndex)!;
    const last = { term, index: report.appliedIndex };
    const meta = { last, config: report.config, configIndex: report.configIndex };
    const image = this.machine.snapshot();
    this.#store({ snapshot: meta, image });
    this.step({ kind: 'snapshotTaken', meta });
  }

  #drain(): void {
    for (;;) {
      const ready = this.#raft?.ready() ?? null;
      if (ready === null) return;
      if (this.halt === null && ready.halt !== null) this.#around.halted(this, ready.halt);
      this.halt ??= ready.halt;
      for (const message of ready.messages) this.#around.send(message);
      this.#persist(ready);
      if (ready.snapshot !== null) this.#restore(ready.snapshot);
      this.#apply(ready.committed);
      this.#around.answered(this, ready);
      for (const write of ready.snapshotWrites) this.#receive(write);
      for (const { to } of ready.snapshotReads) this.#read(to);
    }
  }

  #persist(ready: Ready): void {
    const { mustPersist, afterPersist } = ready;
    if (!mustPersist && (afterPersist.length === 0 || this.#writes === 0)) {
      for (const message of afterPersist) this.#around.send(message);
      return;
    }
    this.#writes += 1;
    this.#around.written(this, () => {
      this.#writes -= 1;
      this.#keep(ready);
      for (const message of afterPersist) this.#around.send(message);
      this.step({ kind: 'persisted', ready: ready.number });
    });
  }

  #keep({ hardState, entries, snapshot }: Ready): void {
    if (hardState !== null) this.#store({ hardState });
    if (snapshot !== null) this.#store({ snapshot, image: this.#received!, entries: [] });
    const first = entries[0];
    if (first === undefined) return;
    const before = this.#disk.entries.filter(({ index }) => index < first.index);
    this.#store({ entries: [...before, ...entries] });
  }

  #store(change: Partial<Disk>): void {
    this.#disk = { ...this.#disk, ...change };
    const { last } = this.#disk.snapshot;
    const { entries } = this.#disk;
    if ((entries[0]?.index ?? Infinity) > last.index) return;
    this.#disk.entries = entries.filter(({ index }) => index > last.index);
  }

  #apply(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    for (const entry of entries) {
      this.#checkOrder(entry);
      this.#around.applied(entry, this.machine.apply(entry));
    }
    this.#raft!.step({ kind: 'applied', index: entries.at(-1)!.index });
  }

  /** State Machine Safety is lost as well where one server applies an entry twice, or leaves one out. */
  #checkOrder({ index }: Entry): void {
    const before = this.machine.index;
    if (index === before + 1) return;
    const message = `S${this.id} applies entry ${index} after entry ${before}`;
    this.#around.broke({ property: 'State Machine Safety', server: `S${this.id}`, message });
  }

  // -------------------------------------------------------------------------- snapshots

  /** The whole snapshot goes in one piece. */
  #read(to: NodeId): void {
    const { snapshot: meta, image: data } = this.#disk;
    this.#raft!.step({ kind: 'snapshotChunk', to, meta, offset: 0, data, done: true });
  }

  #receive({ from, meta, data, done }: SnapshotWrite): void {
    this.#around.written(this, () => {
      this.#received = data;
      this.step({ kind: 'snapshotWritten', from, meta, next: data.length, done, ok: true });
    });
  }

  #restore({ last }: SnapshotMeta): void {
    this.machine.restore(this.#received!, last.index);
    this.#raft!.step({ kind: 'applied', index: last.index });
  }
}

function emptyDisk(config: Configuration): Disk {
  return {
    hardState: { currentTerm: 0, votedFor: 0, commitIndex: 0 },
    snapshot: { last: ORIGIN, config, configIndex: 0 },
    image: new Uint8Array(0),
    entries: [],
  };
}
