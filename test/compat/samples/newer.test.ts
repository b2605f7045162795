// Data of a later release is refused as such, whatever its format: nobody is told that it is damaged.

import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { open as openLmdb } from 'lmdb';
import { describe, expect, test } from 'vitest';
import { SESSION_PREFIX, SessionTable } from '../../../src/core/engine/driver/apply/sessions.ts';
import { startError } from '../../../src/core/engine/driver/errors.ts';
import { segmentPath } from '../../../src/core/engine/storage/log/segment.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { openLogStore } from '../../../src/core/engine/storage/open.ts';
import { crc32c } from '../../../src/core/engine/wire/crc32c.ts';
import { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { CommandTag } from '../../../src/etcd/kv/commands/command-tag.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { LmdbBackend } from '../../../src/etcd/kv/lmdb/backend.ts';
import { systemDatabaseHost } from '../../../src/etcd/kv/lmdb/system-host.ts';
import { TypedMachine } from '../../../src/library/node/machine/typed-machine.ts';
import { FIRST_STATE, IDENTITY, snapshotAt } from '../../core/conformance/storage-fixtures.ts';
import { applyBatch } from '../../support/apply-batch.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { command } from '../../support/scripted-core.ts';

const RELEASE = new TextEncoder().encode('7.8.9       ');
const AT = { term: 1, index: 1 };
const META = snapshotAt(1, 1);
const binary = { encoding: 'binary', keyEncoding: 'binary' } as const;
const directory = suiteDirectory();

const openLog = (disk: MemoryDisk) => openLogStore({ disk, identity: IDENTITY });

async function stored(): Promise<MemoryDisk> {
  const disk = new MemoryDisk({ name: 'data' });
  const store = await openLog(disk);
  await store.bootstrap(FIRST_STATE);
  const writer = await store.createSnapshot(META);
  await writer.write(Uint8Array.of(1));
  await writer.finish();
  await store.close();
  return disk;
}

async function openSegment(): Promise<void> {
  const disk = await stored();
  const path = segmentPath(1);
  const block = disk.peek(path)!.slice(0, 512);
  new DataView(block.buffer).setUint32(8, 2, true);
  block.set(RELEASE, 52);
  new DataView(block.buffer).setUint32(4, crc32c(block, 8, 64), true);
  disk.poke(path, 0, block);
  await openLog(disk);
}

/** The body of a snapshot file's header, with a version one higher and what follows that. */
function newerSnapshotHead(file: Uint8Array): Uint8Array {
  const length = new DataView(file.buffer, file.byteOffset).getUint32(4, true);
  const body = Uint8Array.of(2, ...RELEASE, ...file.subarray(13, 12 + length));
  const head = new DataView(new ArrayBuffer(12));
  head.setUint32(0, 0x4e534e4b, true);
  head.setUint32(4, body.length, true);
  head.setUint32(8, crc32c(body), true);
  return Uint8Array.of(...new Uint8Array(head.buffer), ...body);
}

const snapshotOf = (disk: MemoryDisk) => disk.files().find(path => path.endsWith('.snap'))!;

async function openSnapshotFile(): Promise<void> {
  const disk = await stored();
  const path = snapshotOf(disk);
  disk.poke(path, 0, newerSnapshotHead(disk.peek(path)!));
  await openLog(disk);
}

async function receiveSnapshot(): Promise<void> {
  const disk = await stored();
  const bytes = newerSnapshotHead(disk.peek(snapshotOf(disk))!);
  const writer = await (await openLog(disk)).receiveSnapshot(1, META);
  await writer.write(bytes);
}

/** Changes a record of a database that a server has closed. */
async function openDatabase(table: string, key: string, value: Uint8Array): Promise<void> {
  const path = mkdtempSync(join(directory, 'database-'));
  const machine = new KvMachine(new LmdbBackend(systemDatabaseHost, path));
  applyBatch(machine, AT, [], new Map());
  await machine.close();
  const root = openLmdb<Uint8Array, Uint8Array>({
    path: join(path, 'state-1'),
    maxDbs: 12,
    ...binary,
  });
  const records = root.openDB<Uint8Array, Uint8Array>({ name: table, ...binary });
  await records.put(new TextEncoder().encode(key), value);
  await root.close();
  new KvMachine(new LmdbBackend(systemDatabaseHost, path));
}

async function openFileOfLmdb(): Promise<void> {
  const path = mkdtempSync(join(directory, 'database-'));
  await new LmdbBackend(systemDatabaseHost, path).close();
  const file = join(path, 'state-1', 'data.mdb');
  const bytes = readFileSync(file);
  for (const page of [0, 4096]) bytes[page + 28] = 3;
  writeFileSync(file, bytes);
  new LmdbBackend(systemDatabaseHost, path);
}

async function* withHead(...head: number[]) {
  yield Uint8Array.of(...head, ...RELEASE.subarray(0, 3));
  yield RELEASE.subarray(3);
}

class Nothing {
  apply() {}
  snapshot() {}
  restore() {}
}

const letters = (text: string) => [...text].map(letter => letter.charCodeAt(0));
const restoreStore = () =>
  new KvMachine(new MemoryBackend()).restore(AT, withHead(...letters('KTKV'), 2));
const restoreMachine = () =>
  new TypedMachine(new Nothing()).restore(AT, withHead(...letters('KMS3')));
function openCounters(): void {
  const backend = new MemoryBackend();
  backend.put(Table.META, Uint8Array.from(letters('state')), Uint8Array.of(2, ...RELEASE), true);
  new KvMachine(backend);
}

const loadSessions = () =>
  new SessionTable(1).load([[`${SESSION_PREFIX}1`, Uint8Array.of(3, ...RELEASE)]]);

describe('data with a version one higher', () => {
  test.each<[string, () => unknown]>([
    ['a segment of the log', openSegment],
    ['a snapshot file', openSnapshotFile],
    ['a snapshot that a newer leader sends', receiveSnapshot],
    ['a database', () => openDatabase('header', 'format', Uint8Array.of(3, ...RELEASE))],
    ['the counters of a store', openCounters],
    ['the exported state of a store', restoreStore],
    ['the image of an embedded state machine', restoreMachine],
    ['a client session', loadSessions],
  ])('%s: the release to start is named', async (_, open) => {
    const { code, text } = await problemOf(open);
    expect(code).toBe('STORAGE_VERSION');
    expect(text).toMatch(/was written by a newer Kontiki: start version 7\.8\.9 or later/);
  });

  test('a snapshot file: both versions are named', async () => {
    const { text } = await problemOf(openSnapshotFile);
    expect(text).toContain('it has format 2, and this release reads up to 1');
  });

  test.each<[string, () => unknown]>([
    ['a file of LMDB', openFileOfLmdb],
    ['a command of a server', () => applyBatch(new KvMachine(new MemoryBackend()), AT, [later()])],
    ['a command of the library', () => hear(Uint8Array.of(1, 12))],
    ['a binary lock command', () => hear(Uint8Array.of(1, 7, 3))],
    ['a note of the library', () => hear(Uint8Array.of(1, 2, ...letters('{"kind":"other"}')))],
  ])('%s, which has no room for it: whoever wrote it', async (_, open) => {
    const { code, text } = await problemOf(open);
    expect(code).toBe('STORAGE_VERSION');
    expect(text).toMatch(/was written by a newer Kontiki: start the version that wrote it/);
  });
});

const later = () => command(1, String.fromCharCode(Math.max(...Object.values(CommandTag)) + 1));
const hear = (data: Uint8Array) =>
  applyBatch(new TypedMachine(new Nothing()), AT, [{ ...command(1, ''), data }]);

async function problemOf(open: () => unknown): Promise<{ code: string; text: string }> {
  const problem = startError(
    await Promise.resolve()
      .then(open)
      .then(
        () => null,
        error => error,
      ),
  );
  expect(problem.text).not.toMatch(/damaged|empty|remove/i);
  return problem;
}
