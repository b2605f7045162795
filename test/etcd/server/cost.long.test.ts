// What a put and a range cost three members, counted: memory that is asked for, writes and reads. No clock decides.

import fs from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { SendBuffer } from '../../../src/core/transport/tcp/send-buffer.ts';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { ServerConnection } from '../../../src/etcd/grpc/server/connection.ts';
import { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { LmdbView } from '../../../src/etcd/kv/lmdb/view.ts';
import { EtcdServer } from '../../../src/etcd/server/server.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

const QUIET = { debug() {}, info() {}, warn() {}, error() {} };
const PUTS = 40;
const directory = temporaryDirectory();
let servers: EtcdServer[];
let client: EtcdClient;

beforeAll(async () => {
  const urls = (await freePorts(6)).map(port => `http://127.0.0.1:${port}`);
  const flags = (i: number) => [
    ...[`--name=n${i}`, `--data-dir=${join(directory, `${i}`)}`, '--election-timeout=3000'],
    ...[`--listen-peer-urls=${urls[i]}`, `--initial-advertise-peer-urls=${urls[i]}`],
    ...[`--listen-client-urls=${urls[3 + i]}`, `--advertise-client-urls=${urls[3 + i]}`],
    `--initial-cluster=${[0, 1, 2].map(n => `n${n}=${urls[n]}`)}`,
  ];
  servers = await Promise.all(
    [0, 1, 2].map(i => EtcdServer.start(serveSettings(flags(i), {}).config, QUIET)),
  );
  await Promise.all(servers.map(server => server.ready));
  const leader = await until(
    'a leader',
    () => servers.find(({ member }) => member.driver.isLeader) ?? null,
    20_000,
  );
  client = new EtcdClient({ endpoints: leader.clientUrls, deadlineMs: 30_000 });
});

afterEach(() => void vi.restoreAllMocks());

afterAll(async () => {
  await client.close();
  await Promise.all(servers.map(server => server.kill()));
  removeDirectory(directory);
});

/** Resolves when every member has them in its database. */
async function puts(value: Uint8Array): Promise<void> {
  for (let i = 0; i < PUTS; i++) await client.put(`keys/${i}`, value);
  const revisions = () => new Set(servers.map(({ member }) => member.kv.store.readRevision));
  await until('all have applied', () => revisions().size === 1, 20_000);
  await Promise.all(servers.map(({ member }) => member.kv.flush()));
}

async function bytesAllocatedBy(work: () => Promise<unknown>): Promise<number> {
  let bytes = 0;
  const construct = (Real: new (...args: unknown[]) => Uint8Array, args: unknown[]) => {
    const made = new Real(...args);
    if (made.buffer !== args[0]) bytes += made.length;
    return made;
  };
  vi.stubGlobal('Uint8Array', new Proxy(Uint8Array, { construct } as object));
  await work().finally(vi.unstubAllGlobals);
  return bytes;
}

test('a put is one write of the log on each member, and travels once to each follower', async () => {
  const write = vi.spyOn(fs, 'write');
  const add = vi.spyOn(SendBuffer.prototype, 'add');
  await puts(new Uint8Array(256));
  const sent = add.mock.calls.flatMap(([message]) =>
    'entries' in message ? message.entries.map(entry => entry.data) : [],
  );
  expect(Math.round(sent.length / PUTS)).toBe(2);
  expect(write.mock.calls.length / PUTS).toSatisfy(writes => writes >= 2 && writes < 3.5);
});

test('the answer to a put waits for no further turn', async () => {
  const immediate = vi.spyOn(globalThis, 'setImmediate');
  const { scheduleFlush } = ServerConnection.prototype;
  let turns = 0;
  const touched = vi.spyOn(ServerConnection.prototype, 'scheduleFlush');
  touched.mockImplementation(function (this: ServerConnection) {
    immediate.mockClear();
    scheduleFlush.call(this);
    turns += immediate.mock.calls.length;
  });
  await puts(new Uint8Array(256));
  expect(touched.mock.calls.length).toBeGreaterThanOrEqual(PUTS);
  expect(turns).toBeLessThan(PUTS / 4);
});

test('a large value takes memory twice on each member, and in the client', async () => {
  const value = new Uint8Array(100_000);
  await puts(value);
  const copies = (await bytesAllocatedBy(() => puts(value))) / PUTS / value.length;
  expect(copies).toBeGreaterThan(3);
  expect(copies).toBeLessThan(7.9);
});

test('a range of large values allocates nothing for them on the server', async () => {
  const value = new Uint8Array(5000).map((_, i) => i);
  await puts(value);
  await client.getAll('keys/');
  const buffers = vi.spyOn(Buffer, 'allocUnsafeSlow');
  const get = vi.spyOn(LmdbView.prototype, 'get');
  const ranges = 20;
  const bytes = await bytesAllocatedBy(async () => {
    for (let i = 0; i < ranges; i++) await client.getAll('keys/');
  });
  const pooled = buffers.mock.calls.reduce((sum, [size]) => sum + size, 0);
  // The client allocates each response once.
  expect((bytes + pooled) / ranges / PUTS / value.length).toBeLessThan(1.9);
  expect(get.mock.calls.length).toBeLessThan(PUTS);
});

test('hashing and sweeping the store allocate nothing for its values', async () => {
  const value = new Uint8Array(20_000);
  await puts(value);
  await puts(value);
  const { kv } = servers[0]!.member;
  const bytes = await bytesAllocatedBy(async () => {
    kv.hash(0);
    await client.compact(kv.store.revision, { physical: true });
  });
  expect(bytes).toBeLessThan(PUTS * value.length);
});

test('ranges that are sent at the same time keep their own bytes', async () => {
  const bytesOf = (i: number) => Buffer.alloc(1 + ((i * 7919) % 40_000), i + 1);
  for (let i = 0; i < 120; i++) await client.put(`mixed/${i % 6}/${100 + i}`, bytesOf(i));
  const read = async (folder: number) => {
    const kvs = await client.getAll(`mixed/${folder}/`);
    const wrong = kvs.filter(({ value }, i) => !bytesOf(6 * i + folder).equals(value));
    return [kvs.length, wrong.length];
  };
  const results = await Promise.all(Array.from({ length: 90 }, (_, i) => read(i % 6)));
  expect(results).toEqual(Array(90).fill([20, 0]));
});

test('a user without a password costs no hash', async () => {
  const jobs = vi.spyOn(Worker.prototype, 'postMessage');
  await client.users.add('certified', null);
  expect(jobs).toHaveBeenCalledTimes(0);
  await client.users.add('other', 'secret');
  expect(jobs).toHaveBeenCalledTimes(1);
});

test('a range that was read before scans no table, and sees what has changed since', async () => {
  await puts(new Uint8Array(256));
  await client.getAll('keys/');
  const scan = vi.spyOn(LmdbView.prototype, 'peekScan');
  expect(await client.getAll('keys/')).toHaveLength(PUTS);
  // Background work, such as the comparison of the members' stores, scans other tables.
  expect(scan.mock.calls.filter(([table]) => table === Table.LIVE)).toEqual([]);
  await client.put('keys/0', 'new');
  expect((await client.getAll('keys/')).map(({ value }) => value.length)).toEqual([
    3,
    ...Array(PUTS - 1).fill(256),
  ]);
});
