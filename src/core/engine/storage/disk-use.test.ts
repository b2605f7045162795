// How the store uses its disk: it survives a lack of room, and writes in large portions.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import type { DiskFile } from './disk.ts';
import { Preallocation } from './log/preallocation.ts';
import { StorageError } from './log-store.ts';
import { type DiskOp, MemoryDisk } from './memory/disk.ts';
import { openLogStore } from './open.ts';
import { openDamagedStore } from './set-aside.ts';

const MIB = 1024 * 1024;
const META = snapshotAt(3, 2);
const open = (disk: MemoryDisk, makeRoom?: () => Promise<void>) =>
  openLogStore({ disk, identity: IDENTITY, options: { segmentBytes: 16_384 }, makeRoom });
const turn = () => new Promise(resolve => setImmediate(resolve));

/** A closed directory with three entries and a snapshot, and all operations on it from then on. */
async function used() {
  const disk = new MemoryDisk({ name: 'data' });
  const store = await open(disk);
  await store.bootstrap(FIRST_STATE);
  await append(store, { hardState: hardState(2), entries: entries(1, 3, 2) });
  await (await store.createSnapshot(META)).finish();
  await store.keepNote('answers', 'a note');
  await store.close();
  const operations: DiskOp[] = [];
  disk.fault = operation => {
    operations.push(operation);
    return null;
  };
  const pathsOf = (wanted: DiskOp['kind']) =>
    operations.filter(({ kind }) => kind === wanted).map(({ path }) => path);
  return { disk, operations, pathsOf };
}

async function setAside(disk: MemoryDisk): Promise<void> {
  const damaged = await openDamagedStore(disk);
  await damaged.readHistory!();
  await damaged.setAside(IDENTITY, 'a test');
  await damaged.close();
}

test('the log is set aside with one rename on a disk that can rename directories', async () => {
  const { disk } = await used();
  const renamed: string[] = [];
  const rename = disk.rename.bind(disk);
  Object.assign(disk, {
    renamesDirectories: true,
    async rename(from: string, to: string) {
      renamed.push(from);
      if (disk.peek(from) !== null) await rename(from, to);
    },
  });
  await setAside(disk);
  expect(renamed.filter(path => path.startsWith('log'))).toEqual(['log']);
});

test('a segment that had no room is removed before its number is used again', async () => {
  const { disk } = await used();
  let isFull = true;
  disk.fault = ({ kind }) =>
    isFull && kind === 'allocate'
      ? { kind: 'fail', error: new StorageError('FULL', 'no room') }
      : null;
  // A late removal would delete the segment of the second attempt.
  disk.schedule = (complete, { kind }) =>
    isFull && kind === 'close' ? void setImmediate(complete) : queueMicrotask(complete);
  const store = await open(disk, async () => void (isFull = false));
  await append(store, { entries: entries(4, 4, 2) });
  await turn();
  await store.close();
  expect((await open(disk)).recovered!.entries.at(-1)!.index).toBe(4);
});

test.each(['allow', 'cancel'] as const)(
  'the filling of a segment does not miss %s() while a write is in flight',
  async call => {
    const preallocation = new Preallocation(MIB);
    const sizes: number[] = [];
    const file = { allocate: async (bytes: number) => void sizes.push(bytes) };
    const filled = preallocation.fill(file as unknown as DiskFile, false).then(() => sizes.at(-1));
    preallocation[call](1);
    expect(await Promise.race([filled, turn()])).toBe(call === 'allow' ? MIB : MIB / 4);
  },
);

test('a snapshot is written block by block at first, and then in portions of 1 MiB', async () => {
  const { disk, operations } = await used();
  const writer = await (await open(disk)).createSnapshot(snapshotAt(2, 2));
  await writer.write(new Uint8Array(3.5 * MIB));
  const writes = operations.filter(({ kind }) => kind === 'write');
  const blocks = writes.map(({ length }) => Math.floor(length / 65_536));
  expect(blocks).toEqual([...Array(16).fill(1), 16, 16]);
});
