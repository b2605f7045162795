// A store and a state machine whose work takes a random time, and ends with their process. They check the driver's calls.

import assert from 'node:assert/strict';
import { HalfAppliedError } from '../../../src/core/engine/driver/errors.ts';
import type { AwaitedResults } from '../../../src/core/engine/driver/machine.ts';
import {
  type Entry,
  type LogId,
  ORIGIN,
  type SnapshotMeta,
} from '../../../src/core/engine/raft/types.ts';
import type { Done } from '../../../src/core/engine/storage/disk.ts';
import {
  diskFull,
  type LogBatch,
  type SnapshotReader,
  type SnapshotWriter,
} from '../../../src/core/engine/storage/log-store.ts';
import type { Dice } from '../../support/dice.ts';
import type { Member } from '../../support/driver-cluster.ts';
import { FakeStore } from '../../support/fake-store.ts';
import { JournalMachine } from '../../support/journal-machine.ts';
import type { VirtualClock } from '../../support/virtual-clock.ts';

/** One run of a node, from its start to its end. */
export class Process {
  isKilled = false;
  readonly dice: Dice;
  readonly #clock: VirtualClock;

  constructor(dice: Dice, clock: VirtualClock) {
    this.dice = dice;
    this.#clock = clock;
  }

  /** Never resolves in a killed process. */
  readonly wait = (): Promise<void> =>
    new Promise(resolve => {
      const ms = this.dice.between(0, this.dice.chance(0.1) ? 40 : 3);
      this.#clock.after(ms, () => this.isKilled || resolve());
    });
}

export class SlowStore extends FakeStore {
  openReaders = 0;
  /** No snapshot file can be written. */
  isFull = false;
  isClosed = false;
  readonly #process: Process;
  readonly #journalDisk: Member['journalDisk'];

  constructor(
    { id, disk, journalDisk }: Pick<Member, 'id' | 'disk' | 'journalDisk'>,
    trailing: number,
    process: Process,
  ) {
    super(id, disk, trailing);
    this.held = true;
    this.#process = process;
    this.#journalDisk = journalDisk;
  }

  override append(batch: LogBatch, done: Done): void {
    super.append(batch, done);
    void this.#process.wait().then(() => this.release(1));
  }

  override async compact(meta: SnapshotMeta, from?: number): Promise<void> {
    // As in the real log, a compaction takes its place among the appends.
    this.release();
    if (meta.last.index > this.disk.snapshot!.last.index) await super.compact(meta, from);
    this.#checkRecoverable();
    await this.#process.wait();
  }

  override async removeSnapshotsExcept(keep: LogId | null): Promise<void> {
    await super.removeSnapshotsExcept(keep);
    this.#checkRecoverable();
    await this.#process.wait();
  }

  override async createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#slowWriter(await super.createSnapshot(meta));
  }

  override async receiveSnapshot(from: number, meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#slowWriter(await super.receiveSnapshot(from, meta));
  }

  override async openSnapshot(meta: SnapshotMeta): Promise<SnapshotReader | null> {
    const reader = await super.openSnapshot(meta);
    await this.#process.wait();
    if (reader === null) return null;
    this.openReaders += 1;
    return Object.assign(reader, { close: async () => void this.openReaders-- });
  }

  override async close(): Promise<void> {
    this.isClosed = true;
    await super.close();
  }

  /** After a power loss now, the log must continue from a state that the disk has. */
  #checkRecoverable(): void {
    const { index } = this.disk.snapshot!.last;
    const flushed = this.#journalDisk?.state.applied.index ?? 0;
    assert.ok(
      index <= flushed || this.disk.files.has(index),
      `no state at the log's start, ${index}`,
    );
  }

  #slowWriter(writer: SnapshotWriter): SnapshotWriter {
    const write = writer.write.bind(writer);
    const finish = writer.finish.bind(writer);
    const { wait } = this.#process;
    return Object.assign(writer, {
      write: async (bytes: Uint8Array) => {
        await wait();
        if (this.isFull) throw diskFull('snapshot');
        await write(bytes);
      },
      finish: () => wait().then(finish),
    });
  }
}

/** A command that begins with this breaks a machine in memory at its first attempt, after a change of the state. */
export const BREAKS = 'breaks';

export class SlowMachine extends JournalMachine {
  /** Set only for a machine that works elsewhere, as in another thread. */
  working: Promise<void> | null | undefined;
  isRestoring = false;
  readonly #process: Process;
  readonly #mayBreak: boolean;
  readonly #broken = new Set<string>();
  #rest: (() => unknown[] | null) | null = null;

  constructor(disk: Member['journalDisk'], process: Process) {
    super(disk);
    this.#process = process;
    this.#mayBreak = disk === null;
    this.wait = process.wait;
    this.working = process.dice.pick([null, undefined]);
    this.onApply = command => {
      if (!this.#mayBreak || !command.startsWith(BREAKS) || this.#broken.has(command)) return;
      this.#broken.add(command);
      this.commands.push('half of a command');
      throw new HalfAppliedError('MACHINE_FAILED', 'not-applied', 'a bug in apply().');
    };
  }

  get isMidBatch(): boolean {
    return this.#rest !== null;
  }

  override apply(commands: readonly Entry[], awaited?: AwaitedResults): unknown[] | null {
    this.#checkIdle();
    // `awaited` is asked in log order, so a machine that may get a batch again makes all results.
    const wanted = new Set(commands.filter(entry => this.#mayBreak || awaited?.has(entry)));
    const run = () => super.apply(commands, wanted);
    if (this.#process.dice.chance(0.7)) return run();
    this.#rest = run;
    if (this.working === null)
      this.working = this.#process.wait().then(() => void (this.working = null));
    return null;
  }

  resume(): unknown[] | null {
    if (this.working) return null;
    const rest = this.#rest!;
    this.#rest = null;
    return rest();
  }

  override snapshot() {
    this.#checkIdle();
    return super.snapshot();
  }

  override async restore(last: LogId, content: AsyncIterable<Uint8Array>): Promise<void> {
    this.#checkIdle();
    this.isRestoring = true;
    await this.#process.wait();
    await super.restore(last, content);
    this.isRestoring = false;
  }

  reset(): Promise<void> {
    return this.restore(ORIGIN, new JournalMachine().snapshot().content());
  }

  #checkIdle(): void {
    assert.ok(
      this.#rest === null && !this.isRestoring,
      'the machine is in the middle of other work',
    );
  }
}
