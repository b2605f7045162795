// Everything that changes a data directory, with what the next start must find afterwards.

import assert from 'node:assert/strict';
import { type Identity, StorageError } from '../../../src/core/engine/storage/log-store.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { type FileLogStore, openLogStore } from '../../../src/core/engine/storage/open.ts';
import { inspectDirectory } from '../../../src/core/engine/storage/salvage/inspect.ts';
import * as rewrite from '../../../src/core/engine/storage/salvage/rewrite.ts';
import { openDamagedStore } from '../../../src/core/engine/storage/set-aside.ts';
import { crc32c } from '../../../src/core/engine/wire/crc32c.ts';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../conformance/storage-fixtures.ts';

const OWN = { ...IDENTITY, birth: 77 };
const NEXT = { ...IDENTITY, nodeId: 9, birth: 78 };
const HEIR = { of: 4711, birth: 5, index: 6 };
const KEPT = /^(log\/)?(damaged|removed|salvaged)-/;

export function open(disk: MemoryDisk, identity: Identity = OWN): Promise<FileLogStore> {
  const options = { segmentBytes: 16_384, alignBytes: 512, trailingEntries: 0 };
  return openLogStore({ disk, identity, adopts: 'clusterAndNode', options });
}

async function save(store: FileLogStore, index: number): Promise<void> {
  const writer = await store.createSnapshot(snapshotAt(index, 2));
  await writer.write(Uint8Array.of(index));
  await writer.finish();
}

export async function writeFile(
  disk: MemoryDisk,
  path: string,
  text: string | Uint8Array,
): Promise<void> {
  const file = await disk.open(path, 'ifMissing');
  await file.write(0, Buffer.from(text));
  await file.sync();
  await file.close();
  await disk.syncDir(path.split('/').slice(0, -1).join('/'));
}

/** A closed directory with two segments, two snapshots, a database and each small file. */
export async function usedDirectory(): Promise<MemoryDisk> {
  const disk = new MemoryDisk({ name: 'data' });
  const first = await open(disk);
  await first.bootstrap(FIRST_STATE);
  await append(first, { hardState: hardState(2, 1, 2), entries: entries(1, 2, 2) });
  await first.close();
  const store = await open(disk);
  await append(store, { entries: entries(3, 4, 2) });
  for (const index of [1, 2]) await save(store, index);
  await store.keepNote('answers', 'the old answers');
  await store.keepHeir(HEIR);
  await store.close();
  await writeFile(disk, 'db', 'a database');
  await writeFile(disk, 'peer-key', 'a key');
  disk.crash({ unsynced: 'kept' });
  return disk;
}

/** The files that a repair or a salvage has kept, with their checksums. */
export function checksums(disk: MemoryDisk, pattern = KEPT): Record<string, number> {
  const paths = disk.files().filter(path => pattern.test(path));
  return Object.fromEntries(paths.map(path => [path, crc32c(disk.peek(path)!)]));
}

export type View = Awaited<ReturnType<typeof viewOfStore>>;

export async function viewOfStore(disk: MemoryDisk, store: FileLogStore) {
  const { identity, recovered, notes, unverified, hasSetAside } = store;
  const snapshots: number[] = [];
  for (let index = 1; index <= 5; index++) {
    const reader = await store.openSnapshot(snapshotAt(index, 2));
    for await (const bytes of reader?.content() ?? []) snapshots.push(...bytes);
  }
  const complete = disk.files().filter(path => /^snapshots.*\.snap$/.test(path));
  assert.equal(complete.length, snapshots.length, 'each file with a final name is complete');
  assert.deepEqual(await store.findUnverified(), unverified);
  const log =
    recovered && `${recovered.snapshot.last.index}: ${recovered.entries.map(e => e.index)}`;
  const { nodeId, birth, formats = 1, heir = null } = identity;
  const others = disk.files().filter(path => /^(db|peer-key)$/.test(path));
  const state = { log, term: recovered?.hardState.currentTerm, snapshots, others };
  return { nodeId, birth, formats, heir, notes, unverified, hasSetAside, ...state };
}

/** What a start finds on a copy of the disk, or the code of its refusal. */
export async function viewOf(disk: MemoryDisk): Promise<View | string> {
  const copy = disk.clone();
  const store = await open(copy).catch(error => {
    if (error instanceof StorageError) return error.code;
    throw error;
  });
  return typeof store === 'string' ? store : viewOfStore(copy, store);
}

export interface Procedure {
  readonly name: string;
  /** Changes the used directory beforehand. */
  readonly prepare?: (disk: MemoryDisk) => Promise<unknown>;
  /** Calls `begin` before the operations under test, and `done` as soon as their effect must be durable. */
  run(disk: MemoryDisk, begin: () => void, done: () => void): Promise<unknown>;
  /** The difference that it makes to a start, or the code with which a start is refused. */
  readonly effect: Partial<View> | string;
  /** What a start may find after an interruption, beside the views before and after. */
  readonly meanwhile?: readonly (Partial<View> | string)[];
  /** Where each file of the directory is kept afterwards; null if it is not. */
  readonly keeps?: (path: string) => string | null;
}

const ofStore =
  (work: (store: FileLogStore) => Promise<unknown>): Procedure['run'] =>
  async (disk, begin, done) => {
    const store = await open(disk);
    begin();
    await work(store).then(done, async error => {
      await store.close().catch(() => {});
      throw error;
    });
    await store.close();
  };

const locked =
  <T extends { close(): Promise<void> }>(
    lock: (disk: MemoryDisk) => Promise<T>,
    work: (held: T, disk: MemoryDisk) => Promise<unknown>,
  ): Procedure['run'] =>
  async (disk, begin, done) => {
    begin();
    const held = await lock(disk);
    await work(held, disk).then(done, async error => {
      await held.close().catch(() => {});
      throw error;
    });
    await held.close();
  };

const NOTHING = { log: null, term: undefined, snapshots: [], notes: {}, heir: null, formats: 1 };
const REPLACED = { ...NOTHING, nodeId: 9, birth: 78, hasSetAside: true, others: ['peer-key'] };
const BEGUN = { log: '0: ', term: 0 };

async function empty(disk: MemoryDisk): Promise<void> {
  for (const name of await disk.list(''))
    await (disk.peek(name) === null ? disk.removeTree(name) : disk.remove(name));
}

async function bootstrap(store: FileLogStore): Promise<void> {
  if (store.recovered === null) await store.bootstrap(FIRST_STATE);
}

const earlierFolder = (name: string) => async (disk: MemoryDisk) => {
  await disk.makeDir(name);
  await writeFile(disk, `${name}/README`, 'complete');
};

const movedTo = (folder: string) => (path: string) =>
  path === 'peer-key' ? null : KEPT.test(path) ? path : `${folder}/${path}`;

const without = (pattern: RegExp) => async (disk: MemoryDisk) => {
  for (const path of disk.files().filter(one => pattern.test(one))) await disk.remove(path);
};

const salvage = (folder: string): Omit<Procedure, 'name'> => ({
  run: locked(inspectDirectory, async (_, disk) => {
    const kept = await rewrite.nextKeptDirectory(disk);
    const snapshot = snapshotAt(2, 2);
    const state = { hardState: hardState(3), snapshot, entries: entries(3, 3, 2) };
    await rewrite.beginSalvage(disk, kept);
    assert.ok(await rewrite.isSalvageUnfinished(disk));
    if (disk.peek('db') !== null) await rewrite.moveDatabase(disk, kept);
    await rewrite.finishSalvage(disk, kept, { identity: NEXT, state, snapshot: snapshot.last });
  }),
  effect: { ...REPLACED, hasSetAside: false, log: '2: 3', term: 3, snapshots: [2] },
  meanwhile: ['LOST'],
  keeps: path => {
    if (KEPT.test(path)) return path;
    if (path === 'peer-key' || path.endsWith('2-2.snap')) return null;
    return path.replace(/^(log\/)?(snapshots\/)?/, `$1${folder}/`);
  },
});

const sender = await open(new MemoryDisk());
await save(sender, 5);
const SENT = await (await sender.openSnapshot(snapshotAt(5, 2)))!.read(0, 1000);

export const PROCEDURES: readonly Procedure[] = [
  {
    name: 'the first start',
    prepare: empty,
    run: locked(open, bootstrap),
    effect: { ...BEGUN, formats: FORMATS_MIN },
    meanwhile: [BEGUN],
  },
  { name: 'a restart', run: locked(open, async () => {}), effect: {} },
  {
    name: 'a note',
    run: ofStore(store => store.keepNote('answers', 'new')),
    effect: { notes: { answers: 'new' } },
  },
  {
    name: "a note's removal",
    run: ofStore(store => store.keepNote('answers', null)),
    effect: { notes: {} },
  },
  {
    name: 'a recovery record',
    run: ofStore(store => store.keepHeir({ ...HEIR, index: 7 })),
    effect: { heir: { ...HEIR, index: 7 } },
  },
  {
    name: "a recovery record's removal",
    run: ofStore(store => store.keepHeir(null)),
    effect: { heir: null },
  },
  {
    name: 'a new format',
    run: ofStore(store => store.useFormats(WIRE_VERSION)),
    effect: { formats: WIRE_VERSION },
  },
  { name: 'a data-loss marker', run: ofStore(store => store.condemn('lost')), effect: 'LOST' },
  { name: 'a snapshot', run: ofStore(store => save(store, 4)), effect: { snapshots: [1, 2, 4] } },
  {
    name: 'a received snapshot',
    run: ofStore(async store => {
      const writer = await store.receiveSnapshot(3, snapshotAt(5, 2));
      if (writer.offset < 40) await writer.write(SENT.subarray(writer.offset, 40));
      await writer.write(SENT.subarray(writer.offset));
      await writer.finish();
    }),
    effect: { snapshots: [1, 2, 5] },
  },
  {
    name: 'snapshots that are not finished',
    run: ofStore(async store => {
      await (await store.createSnapshot(snapshotAt(4, 2))).abort();
      await (await store.receiveSnapshot(3, snapshotAt(5, 2))).abort();
      for (const from of [1, 3]) await store.receiveSnapshot(from, snapshotAt(5, 2));
    }),
    effect: {},
  },
  {
    name: "a snapshot's removal",
    run: ofStore(async store => {
      for (const _ of [1, 2]) await store.removeSnapshotsExcept({ term: 2, index: 2 });
    }),
    effect: { snapshots: [2] },
  },
  {
    name: 'a compaction',
    run: ofStore(store => store.compact(snapshotAt(4, 2))),
    effect: { log: '4: ' },
  },
  {
    name: 'the discarding of an unused log',
    async prepare(disk) {
      await empty(disk);
      for (const _ of [1, 2]) await ofStore(bootstrap)(disk, Object, Object);
    },
    run: ofStore(store => store.discard()),
    effect: NOTHING,
    meanwhile: [{ log: null, term: undefined }],
  },
  {
    name: 'the record of a divergence',
    prepare: disk => writeFile(disk, 'condemned', 'REMOVED: by the other history'),
    run: locked(openDamagedStore, damaged => damaged.markDiverged!('differs')),
    effect: { notes: { answers: 'the old answers', diverged: 'differs' } },
  },
  {
    name: 'setting a damaged replica aside',
    prepare: earlierFolder('removed-3'),
    run: locked(openDamagedStore, damaged => damaged.setAside(NEXT, 'damage')),
    effect: { ...REPLACED, unverified: ['data/damaged-1'] },
    meanwhile: ['LOST'],
    keeps: movedTo('damaged-1'),
  },
  {
    name: 'setting a replica without an identity aside',
    prepare: without(/identity|db|answers|followed|snap$/),
    run: locked(openDamagedStore, damaged => damaged.setAside(NEXT, 'damage')),
    effect: { ...REPLACED, unverified: ['data/damaged-1'] },
    meanwhile: ['LOST'],
    keeps: movedTo('damaged-1'),
  },
  {
    name: 'setting a removed replica aside',
    async prepare(disk) {
      await earlierFolder('removed-3')(disk);
      await writeFile(disk, 'condemned', 'REMOVED: by an operator');
    },
    run: locked(openDamagedStore, damaged =>
      damaged.setAside(NEXT, 'removed', { isRemoved: true, isVerified: true }),
    ),
    effect: REPLACED,
    keeps: path => (path === 'condemned' ? null : movedTo('removed-4')(path)),
  },
  {
    name: 'a salvage',
    prepare: earlierFolder('log/salvaged-2'),
    ...salvage('salvaged-3'),
  },
  {
    name: 'a salvage of a marked directory without a database',
    async prepare(disk) {
      await without(/db|answers|followed|1-2.snap/)(disk);
      await writeFile(disk, 'condemned', 'lost');
    },
    ...salvage('salvaged-1'),
  },
];
