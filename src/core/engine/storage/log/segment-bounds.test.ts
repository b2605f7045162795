// Short cases at the boundaries of batches and segments. ../crash.test.ts draws such cases from seeds.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../../../test/core/conformance/storage-fixtures.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { type FileLogStore, openLogStore } from '../open.ts';

const OPTIONS = { segmentBytes: 4096, alignBytes: 512, trailingEntries: 0, batchBytesTarget: 1024 };
const open = (disk: MemoryDisk) => openLogStore({ disk, identity: IDENTITY, options: OPTIONS });
const indexesOf = ({ recovered }: FileLogStore) => recovered!.entries.map(({ index }) => index);
const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

async function newStore() {
  const disk = new MemoryDisk();
  const store = await open(disk);
  await store.bootstrap(FIRST_STATE);
  return { disk, store };
}

test('a compaction keeps a segment with live entries whose last batch has only a vote', async () => {
  const { disk, store } = await newStore();
  await append(store, { hardState: hardState(1, 1), entries: entries(1, 3, 1) });
  await append(store, { hardState: hardState(2, 2) });
  await append(store, { entries: entries(4, 4, 2, 3000) });
  await store.compact(snapshotAt(1, 1));
  await store.close();
  expect(indexesOf(await open(disk))).toEqual([2, 3, 4]);
});

test('a compaction after a restart keeps the segments that follow an installed snapshot', async () => {
  const { disk, store } = await newStore();
  const snapshot = snapshotAt(40, 1);
  await (await store.createSnapshot(snapshot)).finish();
  await append(store, { hardState: hardState(1, 1), snapshot });
  for (const index of range(41, 46))
    await append(store, { entries: entries(index, index, 1, 1500) });
  await store.close();
  const restarted = await open(disk);
  await restarted.compact(snapshotAt(41, 1));
  await restarted.close();
  expect(indexesOf(await open(disk))).toEqual(range(42, 46));
});

test('a crash within an append of several batches leaves no entry without its term', async () => {
  const { disk, store } = await newStore();
  await append(store, { hardState: hardState(1, 1) });
  let writes = 0;
  await new Promise<void>(halted => {
    disk.fault = ({ kind }) => {
      if (kind !== 'writeAndSync' || ++writes < 2) return null;
      halted();
      return { kind: 'halt', applied: false };
    };
    void append(store, { hardState: hardState(2, 0), entries: entries(1, 4, 2, 600) });
  });
  disk.crash({ unsynced: 'lost' });
  disk.fault = null;
  const { recovered } = await open(disk);
  expect(recovered!.entries.at(-1)?.term).toBe(2);
  expect(recovered!.hardState.currentTerm).toBe(2);
});

test('segments that begin while appends are queued open again', async () => {
  const { disk, store } = await newStore();
  await append(store, { hardState: hardState(1, 1), entries: entries(1, 12, 1, 900) });
  await store.close();
  expect(indexesOf(await open(disk))).toEqual(range(1, 12));
});
