// Whole directories as recovery, a repair and a salvage read them: large logs, files of other histories, failing disks.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { segmentPath } from '../log/segment.ts';
import { StorageError } from '../log-store.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { type FileLogStore, openLogStore } from '../open.ts';
import { openDamagedStore } from '../set-aside.ts';
import { readCommittedHistory } from './committed-history.ts';
import { inspectDirectory } from './inspect.ts';
import { beginSalvage, finishSalvage } from './rewrite.ts';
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

test('the last batch is found and checked beyond the first megabyte of its segment', async () => {
  const { disk, store } = await restarted();
  // The first segments of a process are smaller.
  for (const index of [4, 5, 6])
    await append(store, { entries: entries(index, index, 2, 600_000) });
  await append(store, { entries: entries(7, 7, 2) });
  await store.close();
  expect(await scanned(disk)).toBe('1 2 3 4 5 6 7');
  const path = disk
    .files()
    .filter(one => one.startsWith('log/'))
    .sort()
    .at(-1)!;
  const at = disk.peek(path)!.length - 4096;
  expect(at).toBeGreaterThan(1024 * 1024);
  disk.poke(path, at + 100, Uint8Array.of(0xff));
  await expect(open(disk)).rejects.toThrow('was complete, but its checksum does not match');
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

test('an inspection lists the newest snapshot first', async () => {
  const { disk, store } = await restarted();
  for (const index of [1, 3]) await save(store, index);
  await store.close();
  const { snapshots } = await inspectDirectory(disk);
  expect(snapshots.map(({ last }) => last.index)).toEqual([3, 1]);
});

test('an inspection does not report a failed read as damage', async () => {
  const { disk, store } = await restarted();
  await store.close();
  const error = new StorageError('IO', 'no answer');
  disk.fault = ({ kind, path }) =>
    kind === 'read' && path === 'identity' ? { kind: 'fail', error } : null;
  await expect(inspectDirectory(disk)).rejects.toBe(error);
});

test('a restart removes a snapshot that the node had not finished', async () => {
  const { disk, store } = await restarted();
  await store.createSnapshot(snapshotAt(2, 2));
  disk.killProcess();
  await open(disk);
  expect(await disk.list('snapshots')).toEqual([]);
});

test('a finished salvage survives a power loss', async () => {
  const { disk, store } = await restarted();
  await store.close();
  const state = { ...FIRST_STATE, hardState: hardState(2), entries: entries(1, 2, 2) };
  await beginSalvage(disk, 'salvaged-1');
  await finishSalvage(disk, 'salvaged-1', { identity: IDENTITY, state, snapshot: null });
  disk.crash();
  expect((await open(disk)).recovered!.entries).toHaveLength(2);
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

test('the identity of files that were set aside survives a power loss', async () => {
  const { disk, store } = await restarted();
  await store.close();
  const identity = disk.peek('identity')!.slice();
  await (await openDamagedStore(disk)).setAside({ ...IDENTITY, nodeId: 9 }, 'a test');
  disk.crash();
  expect(disk.peek('damaged-1/identity')).toEqual(identity);
});
