import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lmdb from 'lmdb';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Table } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { EMPTY } from '../bytes.ts';
import { LmdbBackend } from './backend.ts';
import { SHORT_KEY_BYTES_MAX } from './keys.ts';
import { systemDatabaseHost } from './system-host.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (data: Uint8Array | undefined) => data && new TextDecoder().decode(data);

let path: string;
let backend: LmdbBackend;
let index = 0;

beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'kontiki-peeking-'));
  backend = new LmdbBackend(systemDatabaseHost, join(path, 'ours'));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await backend.close();
  rmSync(path, { recursive: true, force: true });
});

async function write(table: Table, entries: string[][]): Promise<void> {
  for (const [key, value] of entries) backend.put(table, bytes(key!), bytes(value!), true);
  backend.commit({ term: 1, index: ++index });
  await backend.flush();
}

function read(cursor: Cursor, each = (_key: Uint8Array): unknown => null): unknown[][] {
  const rows = [];
  while (cursor.next()) {
    const more = each(cursor.key);
    rows.push([text(cursor.key), text(cursor.value), more]);
  }
  expect(cursor.next()).toBe(false);
  cursor.close();
  return rows;
}

test('peekScan() finds what scan() finds, between any two bounds', async () => {
  const prefix = 'm'.repeat(SHORT_KEY_BYTES_MAX);
  const keys = ['\0', 'a', 'ab', prefix, `${prefix}\0`, `${prefix}b`, `${prefix}a`, 'n', 'z'];
  await write(
    Table.LIVE,
    keys.map((key, i) => [key, 'v'.repeat(100 * i)]),
  );
  const bounds = [...keys, '', 'aa', 'm', `${prefix}ab`, 'zz'].map(bytes);
  for (const from of bounds) {
    for (const to of [...bounds, null]) {
      const expected = read(backend.scan(Table.LIVE, from, to));
      expect(read(backend.peekScan(Table.LIVE, from, to))).toEqual(expected);
    }
  }
  expect(read(backend.peekScan(Table.LIVE, EMPTY, null))).toHaveLength(keys.length);
  expect(read(backend.peekScan(Table.DEAD, EMPTY, null))).toEqual([]);
});

test('lookups during a scan find records of any size, while lmdb replaces its buffer', async () => {
  const values = [10, 0, 300_000, 20, undefined, 900_000, 5000].map(n =>
    n === undefined ? n : `${n}`.padEnd(n, 'x'),
  );
  await write(
    Table.LIVE,
    values.map((_, i) => [`${i}`, `entry ${i}`]),
  );
  await write(
    Table.LOG,
    values.flatMap((value, i) => (value === undefined ? [] : [[`${i}`, value]])),
  );
  const scan = () =>
    read(backend.peekScan(Table.LIVE, EMPTY, null), key => text(backend.peek(Table.LOG, key)));
  const expected = values.map((value, i) => [`${i}`, `entry ${i}`, value]);
  expect(scan()).toEqual(expected);

  const other = lmdb.open({ path: join(path, 'other'), encoding: 'binary' });
  // lmdb calls this for a record that does not fit, unless its build can map that record.
  Reflect.get(other, '_allocateGetBuffer').call(other, 100_000);
  await other.close();
  expect(scan()).toEqual(expected);
});

test('a scan opens no cursor, and searches for no record that follows the one before it', async () => {
  const entries = Array.from({ length: 100 }, (_, i) => [`${1000 + i}`, 'value']);
  await write(Table.LIVE, entries);
  await write(Table.LOG, entries);
  const scan = () =>
    read(backend.peekScan(Table.LIVE, EMPTY, null), k => backend.peek(Table.LOG, k));
  scan();
  const nativeAddon = Reflect.get(lmdb, 'nativeAddon');
  const cursors = vi.spyOn(nativeAddon, 'Cursor');
  const moves = vi.spyOn(nativeAddon, 'position');
  expect(scan()).toHaveLength(100);
  expect([cursors.mock.calls.length, moves.mock.calls.length]).toEqual([0, 14]);
});

test('a lookup of the following key is right if that is absent, or another lies between', async () => {
  const keys = ['a1', 'a2', 'a3', 'a4', 'a5', 'b5', 'b6', 'b7'];
  const stored = ['a1', 'a1x', 'a2', 'a4', 'a5', 'a6', 'b5', 'b6'];
  await write(
    Table.LIVE,
    keys.map(key => [key, '']),
  );
  await write(
    Table.LOG,
    stored.map(key => [key, key]),
  );
  const scan = backend.peekScan(Table.LIVE, EMPTY, null);
  expect(read(scan, key => text(backend.peek(Table.LOG, key)))).toEqual(
    keys.map(key => [key, '', stored.includes(key) ? key : undefined]),
  );
});
