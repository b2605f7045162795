// Damage that the seeded tests rarely draw: in snapshot files, and at the ends of a segment.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { segmentPath } from './log/segment.ts';
import { MemoryDisk } from './memory/disk.ts';
import { openLogStore } from './open.ts';
import { scanLog } from './salvage/scan-log.ts';

const META = snapshotAt(3, 2);
const OPTIONS = { segmentBytes: 16_384, alignBytes: 4096 };
const open = (disk: MemoryDisk) => openLogStore({ disk, identity: IDENTITY, options: OPTIONS });

async function begun() {
  const disk = new MemoryDisk({ name: 'data' });
  const store = await open(disk);
  await store.bootstrap(FIRST_STATE);
  return { disk, store };
}

async function withSnapshot() {
  const { disk, store } = await begun();
  const writer = await store.createSnapshot(META);
  await writer.write(new Uint8Array(1000).fill(1));
  await writer.finish();
  const [name] = await disk.list('snapshots');
  return { disk, store, path: `snapshots/${name}` };
}

async function truncate(disk: MemoryDisk, path: string, size: number): Promise<void> {
  const file = await disk.open(path, 'never');
  await file.truncate(size);
  await file.close();
}

test('the content of a snapshot that has lost its end is refused', async () => {
  const { disk, store, path } = await withSnapshot();
  const reader = (await store.openSnapshot(META))!;
  await truncate(disk, path, reader.size - 4);
  const readAll = async () => {
    for await (const _ of reader.content());
  };
  await expect(readAll()).rejects.toThrow('ends too early');
});

test('a scan ends with a gap if the last segment has nothing but a damaged header', async () => {
  const { disk, store } = await begun();
  await store.close();
  await (await disk.open(segmentPath(2), 'new')).write(0, new Uint8Array(512).fill(1));
  expect((await scanLog(disk, IDENTITY)).records.at(-1)).toEqual({ kind: 'gap' });
});

test('entries are found in a segment whose header is lost', async () => {
  const { disk, store } = await begun();
  await append(store, { hardState: hardState(2), entries: entries(1, 3, 2) });
  await store.close();
  const [name] = (await disk.list('log')).sort();
  disk.poke(`log/${name}`, 0, new Uint8Array(512));
  const { records } = await scanLog(disk, IDENTITY);
  const found = records.flatMap(record => (record.kind === 'entries' ? record.entries : []));
  expect(found.map(({ index }) => index)).toEqual(expect.arrayContaining([1, 2]));
});
