// Scripts for the crash tests of the log store: a fixed one, and one for each seed. A Witness records what the store has
// promised, so that a test can judge the state after a crash at any moment.

import { expect } from 'vitest';
import type { SnapshotMeta } from '../../../src/core/engine/raft/types.ts';
import type { LogBatch } from '../../../src/core/engine/storage/log-store.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { type FileLogStore, openLogStore } from '../../../src/core/engine/storage/open.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import {
  append,
  entries,
  entry,
  FIRST_STATE,
  hardState,
  IDENTITY,
  image,
  LogModel,
  snapshotAt,
} from './storage-fixtures.ts';

const SNAPSHOT_BYTES = 1500;
const SEEDED_STEPS = 30;

export interface Script {
  readonly options: {
    segmentBytes: number;
    alignBytes: number;
    trailingEntries: number;
    batchBytesTarget?: number;
  };
  run(disk: MemoryDisk, witness: Witness): Promise<void>;
}

export function open(disk: MemoryDisk, options: Script['options']): Promise<FileLogStore> {
  return openLogStore({ disk, identity: IDENTITY, options });
}

export function contentOf({ last }: SnapshotMeta): Uint8Array {
  return new Uint8Array(SNAPSHOT_BYTES).fill(last.index + last.term);
}

/** Keeps the states that were asked for, how many of them were acknowledged, and the snapshot files that must exist. */
export class Witness {
  readonly model = new LogModel();
  /** Image 0 is the empty directory, image 1 the state after bootstrap. */
  images: string[] = [JSON.stringify(null)];
  acknowledged = 0;
  /** The snapshots that are finished, and whose removal has not begun. */
  snapshots: readonly SnapshotMeta[] = [];

  async bootstrap(store: FileLogStore): Promise<void> {
    this.#record();
    await store.bootstrap(FIRST_STATE);
    this.acknowledged = 1;
  }

  /** An append that `maySplit` takes several batches, so a crash may keep any beginning of it, with the hard state first. */
  async append(store: FileLogStore, parts: Partial<LogBatch>, maySplit = false): Promise<void> {
    const { entries: added = [], ...first } = parts;
    for (const part of maySplit ? [first, ...added.map(one => ({ entries: [one] }))] : [parts]) {
      this.model.append(part);
      this.#record();
    }
    const number = this.images.length - 1;
    await append(store, parts);
    this.#acknowledge(number);
  }

  async compact(store: FileLogStore, meta: SnapshotMeta): Promise<void> {
    this.model.compact(meta);
    const number = this.#record();
    await store.compact(meta);
    this.#acknowledge(number);
  }

  async createSnapshot(store: FileLogStore, meta: SnapshotMeta): Promise<void> {
    const writer = await store.createSnapshot(meta);
    await writer.write(contentOf(meta));
    await writer.finish();
    this.snapshots = [...this.snapshots, meta];
  }

  async receiveSnapshot(store: FileLogStore, meta: SnapshotMeta): Promise<void> {
    const peer = await open(new MemoryDisk(), FIXED_SCRIPT.options);
    await new Witness().createSnapshot(peer, meta);
    const reader = (await peer.openSnapshot(meta))!;
    const writer = await store.receiveSnapshot(1, meta);
    while (writer.offset < reader.size) await writer.write(await reader.read(writer.offset, 700));
    await writer.finish();
    this.snapshots = [...this.snapshots, meta];
  }

  async removeOlderSnapshots(store: FileLogStore): Promise<void> {
    this.snapshots = this.snapshots.slice(-1);
    await store.removeSnapshotsExcept(this.snapshots[0]?.last ?? null);
  }

  /** What is known now, whatever happens later. */
  freeze(): Witness {
    const { acknowledged, snapshots } = this;
    return Object.assign(new Witness(), { acknowledged, snapshots, images: [...this.images] });
  }

  isLegal(found: unknown): boolean {
    return this.images.includes(JSON.stringify(found), this.acknowledged);
  }

  #record(): number {
    return this.images.push(JSON.stringify(image(this.model.state))) - 1;
  }

  #acknowledge(number: number): void {
    expect(number, 'completions come in order').toBeGreaterThan(this.acknowledged);
    this.acknowledged = number;
  }
}

/** Does everything once. Each append fits into one batch. */
export const FIXED_SCRIPT: Script = {
  options: { segmentBytes: 4096, alignBytes: 512, trailingEntries: 2 },
  async run(disk, witness) {
    let store = await open(disk, this.options);
    await witness.bootstrap(store);
    await witness.append(store, { hardState: hardState(1, 2), entries: entries(1, 3, 1) });
    await Promise.all([
      witness.append(store, { entries: entries(4, 6, 1, 300) }),
      witness.append(store, { hardState: hardState(2, 3) }),
      witness.append(store, { entries: entries(5, 9, 2, 100) }),
    ]);
    await witness.append(store, { entries: entries(10, 12, 2, 900) });
    await witness.createSnapshot(store, snapshotAt(8, 2));
    await witness.compact(store, snapshotAt(8, 2));
    await witness.removeOlderSnapshots(store);
    await witness.append(store, { entries: entries(13, 16, 2, 700) });
    await witness.append(store, { hardState: hardState(3, 0), entries: entries(14, 15, 3, 10) });
    await store.close();

    store = await open(disk, this.options);
    await witness.append(store, { entries: entries(16, 18, 3, 800) });
    await witness.receiveSnapshot(store, snapshotAt(17, 3));
    await witness.append(store, { snapshot: snapshotAt(17, 3), entries: entries(19, 19, 3) });
    await witness.receiveSnapshot(store, snapshotAt(40, 4));
    await Promise.all([
      witness.append(store, { hardState: hardState(4, 1), snapshot: snapshotAt(40, 4) }),
      witness.append(store, { entries: entries(41, 44, 4, 600) }),
    ]);
    await witness.compact(store, snapshotAt(43, 4));
    await store.close();
  },
};

/** Does what a follower could do, in a random order, with batches of one to a few entries. */
export function seededScript(seed: number): Script {
  const settings = Prng.stream(seed, 'options');
  const options = {
    segmentBytes: settings.pick([2048, 4096]),
    alignBytes: 512,
    trailingEntries: settings.pick([0, 0, 2]),
    batchBytesTarget: settings.pick([256, 1024]),
  };
  return {
    options,
    async run(disk, witness) {
      const follower = new Follower(Prng.stream(seed, 'steps'), witness, () => open(disk, options));
      await follower.run();
    },
  };
}

class Follower {
  readonly #random: Prng;
  readonly #witness: Witness;
  readonly #open: () => Promise<FileLogStore>;
  #store!: FileLogStore;
  #term = 1;

  constructor(random: Prng, witness: Witness, openStore: () => Promise<FileLogStore>) {
    this.#random = random;
    this.#witness = witness;
    this.#open = openStore;
  }

  async run(): Promise<void> {
    const witness = this.#witness;
    this.#store = await this.#open();
    await witness.bootstrap(this.#store);
    await this.#vote();
    const steps = [
      () => this.#append(),
      () => this.#append(),
      () => Promise.all([this.#append(), this.#vote(), this.#append()]),
      () => this.#vote(),
      () => this.#vote(),
      () => this.#compact(),
      () => this.#compact(),
      () => this.#install(),
      () => this.#restart(),
      () => witness.removeOlderSnapshots(this.#store),
    ];
    for (let i = 0; i < SEEDED_STEPS; i++) await this.#random.pick(steps)();
    await this.#store.close();
  }

  /** The entries after the snapshot. */
  get #live() {
    const { snapshot, entries: all } = this.#witness.model.state;
    return all.filter(({ index }) => index > snapshot.last.index);
  }

  get #lastIndex(): number {
    return this.#live.at(-1)?.index ?? this.#witness.model.state.snapshot.last.index;
  }

  #nextTerm() {
    return hardState(++this.#term, this.#random.below(4));
  }

  #vote(): Promise<void> {
    return this.#witness.append(this.#store, { hardState: this.#nextTerm() });
  }

  /** A new leader may replace the end of the log. */
  #append(): Promise<void> {
    const random = this.#random;
    const isNewLeader = random.chance(0.3);
    const replaced = isNewLeader ? random.below(Math.min(3, this.#live.length) + 1) : 0;
    const first = this.#lastIndex + 1 - replaced;
    const newTerm = isNewLeader ? this.#nextTerm() : null;
    const added = Array.from({ length: random.between(1, 4) }, (_, i) =>
      entry(first + i, this.#term, random.pick([10, 300, 900])),
    );
    return this.#witness.append(this.#store, { hardState: newTerm, entries: added }, true);
  }

  /** Mostly compacts few entries, so that old segments stay in use. */
  async #compact(): Promise<void> {
    const live = this.#live;
    if (live.length === 0) return;
    const { index, term } = this.#random.pick(this.#random.chance(0.7) ? live.slice(0, 2) : live);
    if (this.#random.chance(0.3))
      await this.#witness.createSnapshot(this.#store, snapshotAt(index, term));
    await this.#witness.compact(this.#store, snapshotAt(index, term));
  }

  /** The snapshot ends within the log, which then keeps its later entries, or beyond it. */
  async #install(): Promise<void> {
    const live = this.#live;
    const within = live.length > 0 && this.#random.chance(0.3) ? this.#random.pick(live) : null;
    const snapshot = snapshotAt(within?.index ?? this.#lastIndex + 5, within?.term ?? this.#term);
    await this.#witness.receiveSnapshot(this.#store, snapshot);
    await this.#witness.append(this.#store, { snapshot });
  }

  async #restart(): Promise<void> {
    await this.#store.close();
    this.#store = await this.#open();
    expect(image(this.#store.recovered)).toEqual(image(this.#witness.model.state));
  }
}
