// Damage that the seeded tests rarely draw: in snapshot files, in the recovery record, and at the ends of a segment.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../test/core/conformance/storage-fixtures.ts';
import { ByteWriter } from '../wire/bytes.ts';
import { writeIdentity } from './identity.ts';
import { decodeSegmentHeader, segmentPath } from './log/segment.ts';
import { MemoryDisk } from './memory/disk.ts';
import { openLogStore } from './open.ts';
import { inspectDirectory } from './salvage/inspect.ts';
import { scanLog } from './salvage/scan-log.ts';
import { SnapshotParser } from './snapshots/format.ts';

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

test('a snapshot is as large after a restart as its file', async () => {
  const { disk, store, path } = await withSnapshot();
  await store.close();
  const reader = await (await open(disk)).openSnapshot(META);
  expect(reader!.size).toBe(disk.peek(path)!.length);
});

test('a read beyond the end of a snapshot returns no bytes', async () => {
  const reader = (await (await withSnapshot()).store.openSnapshot(META))!;
  expect(await reader.read(reader.size + 10, 10)).toHaveLength(0);
});

test.each([0, 2 ** 31])('a snapshot whose header claims %i bytes is refused', async length => {
  const { disk, path } = await withSnapshot();
  const writer = new ByteWriter();
  writer.u32(length);
  disk.poke(path, 4, writer.view());
  const parser = new SnapshotParser(IDENTITY.clusterId);
  expect(() => parser.push(disk.peek(path)!)).toThrow('bad header length');
});

test("a segment's header is not intact if it is short or has another magic number", async () => {
  const { disk } = await begun();
  const sector = disk.peek(segmentPath(1))!.slice(0, 512);
  const decode = (bytes: Uint8Array) =>
    decodeSegmentHeader(bytes, { identity: IDENTITY, number: 1, name: 'the segment' });
  expect(decode(sector)).not.toBeNull();
  expect(decode(sector.subarray(0, 511))).toBeNull();
  expect(decode(sector.with(0, 0))).toBeNull();
});

test('a scan ends with a gap if the last segment has nothing but a damaged header', async () => {
  const { disk, store } = await begun();
  await store.close();
  await (await disk.open(segmentPath(2), 'new')).write(0, new Uint8Array(512).fill(1));
  expect((await scanLog(disk, IDENTITY)).records.at(-1)).toEqual({ kind: 'gap' });
});

test('an inspection has the identity of a node that crashed directly after its first batch', async () => {
  const { disk, store } = await begun();
  await store.close();
  await writeIdentity(disk, { ...IDENTITY, begun: false });
  expect((await inspectDirectory(disk)).identity).toMatchObject(IDENTITY);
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
