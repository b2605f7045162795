// The data calls of the server's console, over HTTP.

import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Reads } from '../../../src/shared/console/api.ts';
import { ConsoleClient } from '../../support/console-client.ts';
import { b64, type Door, must } from '../../support/json-calls.ts';
import { LocalServer } from '../../support/local-server.ts';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

let server: LocalServer;
let ui: ConsoleClient;
let door: Door;

beforeAll(async () => {
  server = await LocalServer.start(['--ui-actions']);
  ui = new ConsoleClient(`${server.url}/ui`);
  door = { way: 'gateway', endpoint: new URL(server.url).host };
});

afterAll(() => server?.[Symbol.asyncDispose]());

const text = (base64: string) => Buffer.from(base64, 'base64').toString();
const put = (key: string, value = '', lease?: string) =>
  must(door, 'kv/put', { key: b64(key), value: b64(value), lease });

async function putAll(keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += 100) {
    const success = keys.slice(at, at + 100).map(key => ({ request_put: { key: b64(key) } }));
    await must(door, 'kv/txn', { success });
  }
}

async function allPages(args: Reads['keys']['args']): Promise<string[][]> {
  const { rows, next } = await ui.read('keys', args);
  const rest = next === null ? [] : await allPages({ ...args, after: next });
  return [rows.map(({ key }) => text(key)), ...rest];
}

test('a folder lists its keys and subfolders in byte order, and a search all keys below it', async () => {
  await putAll(['t/', 't/a/1', 't/a/2/x', 't/a0', 't//z', 'u']);
  await put('t/a', 'four');
  expect(await ui.read('keys', { prefix: b64('t/') })).toEqual({
    rows: [
      { key: b64('t/'), isFolder: false, valueBytes: 0 },
      { key: b64('t//'), isFolder: true, valueBytes: null },
      { key: b64('t/a'), isFolder: false, valueBytes: 4 },
      { key: b64('t/a/'), isFolder: true, valueBytes: null },
      { key: b64('t/a0'), isFolder: false, valueBytes: 0 },
    ],
    next: null,
    isStale: false,
  });
  const found = await allPages({ prefix: b64('t/a'), flat: true });
  expect(found).toEqual([['t/a', 't/a/1', 't/a/2/x', 't/a0']]);
});

test('a listing shows a new key, also behind many other changes or a compaction', async () => {
  const list = async () => (await allPages({ prefix: b64('n/') })).flat();
  const others = Array.from({ length: 150 }, (_, i) => `o/${i}`);
  expect(await list()).toEqual([]);
  await put('n/1');
  expect(await list()).toEqual(['n/1']);
  await putAll([...others, 'n/2']);
  expect(await list()).toEqual(['n/1', 'n/2']);
  await must(door, 'kv/deleterange', { key: b64('n/1') });
  const { header } = await put('o/last');
  await must(door, 'kv/compaction', { revision: header.revision, physical: true });
  expect(await list()).toEqual(['n/2']);
});

test('pages continue after a folder and after a key, and repeat nothing', async () => {
  const folders = Array.from({ length: 201 }, (_, i) => `p/${1000 + i}/`);
  const keys = folders.flatMap(folder => [`${folder}a`, `${folder}b`]);
  await putAll(keys);
  expect(await allPages({ prefix: b64('p/') })).toEqual([folders.slice(0, 200), [folders[200]]]);
  expect((await allPages({ prefix: b64('p/'), flat: true })).flat()).toEqual(keys);
  await expect(ui.read('keys', { prefix: b64('p/'), after: b64('a') })).rejects.toThrow('BAD_REQ');
});

test('keys of any bytes are listed, and one that is too long is listed but cannot be opened', async () => {
  const binary = Buffer.from([0xff, 0xff]).toString('base64');
  await must(door, 'kv/put', { key: binary });
  expect((await ui.read('keys', { prefix: '/w==' })).rows).toMatchObject([{ key: binary }]);
  await putAll([`l/${'x'.repeat(100_000)}`, 'l/y']);
  const { rows } = await ui.read('keys', { prefix: b64('l/') });
  expect(rows.map(({ key }) => text(key).length)).toEqual([4097, 3]);
  await expect(ui.read('key', { key: rows[0]!.key })).rejects.toThrow('TOO_LARGE');
});

test('an edit compares before it sets, and keeps the lease', async () => {
  const key = b64('edited');
  await must(door, 'lease/grant', { ID: '255', TTL: 600 });
  await put('edited', 'one', '255');
  const { tag } = (await ui.read('key', { key })).current!;
  await expect(ui.act('put', { key, value: '', tag: null })).rejects.toThrow('CONFLICT');
  await ui.act('put', { key, value: b64('two'), tag });
  await expect(ui.act('put', { key, value: '', tag })).rejects.toThrow('CONFLICT');
  await expect(ui.act('delete', { key, tag })).rejects.toThrow('CONFLICT');
  await expect(ui.act('delete', { key, tag: '0' })).rejects.toThrow('BAD_REQUEST');
  const { current } = await ui.read('key', { key });
  expect(current).toMatchObject({ value: b64('two'), version: 2, lease: 'ff' });
  await ui.act('delete', { key, tag: current!.tag });
  expect(await ui.read('key', { key })).toEqual({ current: null, isStale: false });
  await expect(ui.act('put', { key: '', value: '', tag: null })).rejects.toThrow('BAD_REQUEST');
});

test('a long value is cut off, and has its true size', async () => {
  await put('long', 'v'.repeat(300_000));
  const { current } = await ui.read('key', { key: b64('long') });
  expect([text(current!.value).length, current!.valueBytes]).toEqual([256 * 1024, 300_000]);
});

test('changes follow a cursor, and say when some were left out', async () => {
  const prefix = b64('c/');
  const { cursor } = await ui.read('changes', { prefix });
  await put('c/a', 'v'.repeat(300));
  await put('elsewhere');
  await must(door, 'kv/deleterange', { key: b64('c/a') });
  expect(await ui.read('changes', { prefix, cursor })).toEqual({
    rows: [
      { key: b64('c/a'), value: b64('v'.repeat(200)), revision: cursor + 1 },
      { key: b64('c/a'), value: null, revision: cursor + 3 },
    ],
    cursor: cursor + 3,
    hasGap: false,
  });
  await putAll(Array.from({ length: 201 }, (_, i) => `c/${i}`));
  const { rows, hasGap } = await ui.read('changes', { prefix, cursor: cursor + 3 });
  expect([rows.length, text(rows.at(-1)!.key), hasGap]).toEqual([200, 'c/200', true]);
});

test('a history is paged, outlives its key, and ends at a compaction', async () => {
  const key = b64('h');
  for (let i = 1; i <= 12; i++) await put('h', String(i));
  await must(door, 'kv/deleterange', { key });
  const first = await ui.read('key-history', { key });
  expect(first.versions.map(({ value }) => text(value)).join()).toBe('12,11,10,9,8,7,6,5,4,3');
  const before = first.versions.at(-1)!.revision!;
  const rest = await ui.read('key-history', { key, before });
  expect([first.end, rest.versions.length, rest.end]).toEqual(['more', 2, 'created']);
  await must(door, 'kv/compaction', { revision: before - 1 });
  const compacted = await ui.read('key-history', { key, before });
  expect(compacted).toMatchObject({ versions: [{ value: b64('2') }], end: 'compacted' });
  expect(await ui.read('changes', { prefix: '', cursor: 1 })).toMatchObject({ hasGap: true });
});

test('locks and elections are recognized among the keys of leases', async () => {
  for (const ID of ['26', '27']) await must(door, 'lease/grant', { ID, TTL: 600 });
  await must(door, 'lock/lock', { name: b64('jobs/x'), lease: '27' });
  await put('jobs/x/1a', '', '26');
  await put('jobs/x/data', '', '26');
  await must(door, 'election/campaign', { name: b64('chief'), lease: '26', value: b64('me') });
  expect(await ui.read('locks')).toMatchObject({
    rows: [
      { name: 'chief', kind: 'election', holder: { owner: '1a' }, waiting: 0 },
      { name: 'jobs/x', kind: 'lock', holder: { owner: '1b' }, waiters: [{ owner: '1a' }] },
    ],
    total: 2,
  });
  const lease = (await ui.read('leases')).rows.find(({ id }) => id === '1a')!;
  expect(lease).toMatchObject({ grantedSeconds: 600, keyCount: 3 });
  expect(lease.keys.map(text)).toEqual(['chief/1a', 'jobs/x/1a', 'jobs/x/data']);
});

test('a full database is named with a command that frees it, and refuses edits but not deletions', async () => {
  await using full = await LocalServer.start(['--ui-actions', '--quota-backend-bytes=1000000']);
  const page = new ConsoleClient(`${full.url}/ui`);
  const value = b64('v'.repeat(200_000));
  let written = 0;
  const fill = async () => {
    for (; written < 1000; written++)
      await page.act('put', { key: b64(`k${written}`), value, tag: null });
  };
  await expect(fill()).rejects.toThrow('UNAVAILABLE: etcdserver: mvcc: database space exceeded');
  const { state, problems } = await page.read('cluster');
  expect(state).toBe('impaired');
  const command = `kontiki compact ${written + 1} --endpoints ${full.url}`;
  expect(problems[0]).toMatchObject({ name: 'DATABASE_FULL', command });
  await page.act('delete', { key: b64('k0'), tag: '2' });
});
