// Whole directories as recovery, a repair and a salvage read them: damaged headers, and files of other histories.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../../../test/core/conformance/storage-fixtures.ts';
import { segmentPath } from '../log/segment.ts';
import { StorageError } from '../log-store.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { type FileLogStore, openLogStore } from '../open.ts';
import { readCommittedHistory } from './committed-history.ts';
import { finishSalvage } from './rewrite.ts';
import { scanLog } from './scan-log.ts';

const open = (disk: MemoryDisk, identity = IDENTITY) => openLogStore({ disk, identity });

/** Has the entries 1 and 2 in its first segment, and 3 in its second. */
async function restarted({ identity = IDENTITY, bytes = 20 } = {}) {
  const disk = new MemoryDisk({ name: 'data' });
  const first = await open(disk, identity);
  await first.bootstrap(FIRST_STATE);
  await append(first, { hardState: hardState(2), entries: entries(1, 2, 2, bytes) });
  await first.close();
  const store = await open(disk, identity);
  await append(store, { entries: entries(3, 3, 2) });
  return { disk, store };
}

async function save(store: FileLogStore, index: number): Promise<void> {
  await (await store.createSnapshot(snapshotAt(index, 2))).finish();
}

/** The indexes of the entries that a scan finds, and its gaps. */
async function scanned(disk: MemoryDisk): Promise<string> {
  const { records } = await scanLog(disk, IDENTITY);
  const words = records.flatMap((record): unknown[] => {
    if (record.kind === 'gap') return ['gap'];
    return record.kind === 'entries' ? record.entries.map(({ index }) => index) : [];
  });
  return words.join(' ');
}

test('a log opens in whatever order the disk lists its segments', async () => {
  const { disk, store } = await restarted();
  await store.close();
  const list = disk.list.bind(disk);
  disk.list = async dir => (await list(dir)).sort().reverse();
  expect((await open(disk)).recovered!.entries).toHaveLength(3);
});

test('a segment from another history of the same node is refused, and is a gap in a scan', async () => {
  const { disk, store } = await restarted();
  const other = await restarted({ bytes: 21 });
  await store.close();
  await other.store.close();
  disk.poke(segmentPath(2), 0, other.disk.peek(segmentPath(2))!);
  await expect(open(disk)).rejects.toMatchObject({ code: 'CORRUPT' });
  expect(await scanned(disk)).toBe('1 2 gap 3');
});

test("a scan skips another node's segment", async () => {
  const { disk, store } = await restarted();
  const other = await restarted({ identity: { ...IDENTITY, nodeId: 3 } });
  await store.close();
  await other.store.close();
  disk.poke(segmentPath(2), 0, other.disk.peek(segmentPath(2))!);
  expect(await scanned(disk)).toBe('1 2 gap');
});

test('a damaged header of the last segment is not taken for one that was never written', async () => {
  const { disk, store } = await restarted();
  await store.close();
  await open(disk);
  disk.crash();
  disk.poke(segmentPath(3), 12, Uint8Array.of(0xff));
  await expect(open(disk)).rejects.toThrow('its header does not match its checksum');
});

test('the history of a directory ends with its newest snapshot if the log is shorter', async () => {
  const { disk, store } = await restarted();
  await save(store, 9);
  const last = { index: 9, term: 2 };
  const history = await readCommittedHistory(disk, IDENTITY);
  expect(history.end).toEqual(last);
  expect(history.committed).toContainEqual(last);
});

test('the history of a directory has no end if damage may hide one', async () => {
  const { disk, store } = await restarted();
  await save(store, 2);
  await store.close();
  disk.poke(segmentPath(2), disk.peek(segmentPath(2))!.length - 4000, Uint8Array.of(0xff));
  expect(await readCommittedHistory(disk, IDENTITY)).not.toHaveProperty('end');
});

test('a scan finds the new log of an interrupted salvage after the old one', async () => {
  const { disk, store } = await restarted();
  await store.close();
  const state = { ...FIRST_STATE, hardState: hardState(2), entries: entries(1, 2, 2) };
  const error = new StorageError('IO', 'interrupted');
  disk.fault = ({ kind, path }) =>
    kind === 'rename' && path.startsWith('log/') ? { kind: 'fail', error } : null;
  const data = { identity: IDENTITY, state, snapshot: null };
  await expect(finishSalvage(disk, 'salvaged-1', data)).rejects.toBe(error);
  expect(await scanned(disk)).toBe('1 2 3 gap 1 2');
});
