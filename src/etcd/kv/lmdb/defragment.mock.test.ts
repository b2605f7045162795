// Defragmentation of the LMDB backend while it is read and written.

import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { volumeOf } from '../../../core/base/system-volume.ts';
import { Table, type View } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { LmdbBackend } from './backend.ts';
import { systemDatabaseHost } from './system-host.ts';

vi.mock('../../../core/base/system-volume.ts', () => ({ volumeOf: vi.fn() }));

const KEYS = 200;
const TABLES = [Table.LOG, Table.LIVE, Table.META];
const ROOMY = { totalBytes: 1e12, freeBytes: 1e12 };

let root: string;
let backend: LmdbBackend;
let model: Map<string, string>;
let index: number;

/** Every seventh key is too long for LMDB. */
const keyOf = (i: number) => (i % 7 === 0 ? 'k'.repeat(2000) : '') + i;

function change(i: number, value: string | null): void {
  const table = TABLES[i % TABLES.length]!;
  const name = `${table} ${keyOf(i)}`;
  const key = Buffer.from(keyOf(i));
  if (value !== null) backend.put(table, key, Buffer.from(value), !model.has(name));
  else if (model.has(name)) backend.remove(table, key);
  if (value === null) model.delete(name);
  else model.set(name, value);
}

const commit = () => backend.commit({ term: 1, index: ++index });
const files = () => readdirSync(join(root, 'db'));

function contentOf(view: View): Map<string, string> {
  const content = new Map<string, string>();
  for (const table of TABLES) {
    const cursor = view.scan(table, EMPTY, null);
    while (cursor.next())
      content.set(`${table} ${Buffer.from(cursor.key)}`, Buffer.from(cursor.value).toString());
    cursor.close();
  }
  return content;
}

async function reopen(): Promise<void> {
  await backend.close();
  backend = new LmdbBackend(systemDatabaseHost, join(root, 'db'));
}

beforeEach(async () => {
  vi.mocked(volumeOf).mockReturnValue(ROOMY);
  root = mkdtempSync(join(tmpdir(), 'kontiki-defragment-'));
  backend = new LmdbBackend(systemDatabaseHost, join(root, 'db'), { flushChangesMax: 4 });
  model = new Map();
  index = 0;
  for (let i = 0; i < 3 * KEYS; i++) change(i, `${i}`.padEnd(11_000));
  commit();
  await backend.flush();
  for (let i = KEYS; i < 3 * KEYS; i++) change(i, null);
  commit();
  await backend.flush();
});

afterEach(async () => {
  await backend.close();
  rmSync(root, { recursive: true, force: true });
});

test('the file shrinks, no concurrent write is lost, and an open snapshot stays as it was', async () => {
  const snapshot = backend.snapshot();
  const before = new Map(model);
  const { totalBytes } = backend.size();
  let isDone = false;
  const done = backend.defragment().finally(() => (isDone = true));
  for (let i = 0; !isDone; i++) {
    change((i * 37) % (KEYS + 50), i % 5 === 0 ? null : `new ${i}`);
    commit();
    await nextTurn();
  }
  await done;
  expect(files()).toEqual(['state-2']);
  expect(backend.size().totalBytes).toBeLessThan(totalBytes / 2);
  expect(contentOf(backend)).toEqual(model);
  expect(contentOf(snapshot)).toEqual(before);
  snapshot.release();
  await reopen();
  expect([backend.durable.index, contentOf(backend)]).toEqual([index, model]);
});

test('the switch waits for the end of a group that is partly on disk', async () => {
  change(1, 'x'.repeat(17 * 1024 * 1024));
  change(1, 'small');
  let steps = 0;
  let stepsSeen = -1;
  const done = backend.defragment(() => steps++);
  while (backend.pendingBytes > 1000 || steps !== stepsSeen) {
    stepsSeen = steps;
    for (let i = 0; i < 200; i++) await nextTurn();
  }
  expect(files()).toEqual(['building', 'state-1']);
  commit();
  await done;
  await reopen();
  expect([files(), contentOf(backend)]).toEqual([['state-2'], model]);
});

test('a crash during the copy leaves the old file in use', async () => {
  const crashed = join(root, 'crashed');
  await backend.defragment(() => cpSync(join(root, 'db'), crashed, { recursive: true }));
  const opened = new LmdbBackend(systemDatabaseHost, crashed);
  expect([readdirSync(crashed), contentOf(opened)]).toEqual([['state-1'], model]);
  await opened.close();
});

test('without room the copy is discarded, and the backend stays usable', async () => {
  const fillVolume = () => void vi.mocked(volumeOf).mockReturnValue({ ...ROOMY, freeBytes: 0 });
  await expect(backend.defragment(fillVolume)).rejects.toMatchObject({ diskProblem: 'full' });
  await expect(backend.defragment()).rejects.toThrow('no room for a copy');
  change(1, 'later');
  commit();
  await reopen();
  expect([files(), contentOf(backend)]).toEqual([['state-1'], model]);
});

test('a replacement and a close each end a defragmentation', async () => {
  const first = backend.defragment();
  await (await backend.replace()).abandon();
  await first;
  const second = backend.defragment();
  await reopen();
  await second;
  expect([files(), contentOf(backend)]).toEqual([['state-1'], model]);
});
