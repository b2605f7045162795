// The uploader of continuous backup in virtual time, with a log and a store in memory.

import { expect, onTestFinished, test, vi } from 'vitest';
import { pause } from '../../src/core/base/clock.ts';
import type { Entry } from '../../src/core/engine/raft/types.ts';
import {
  CATALOGS,
  type Catalog,
  type CatalogBackup,
} from '../../src/library/node/backups/catalog.ts';
import { parseSegment, pathFrom } from '../../src/library/node/backups/log/chain.ts';
import { LogUploader, type UploaderHost } from '../../src/library/node/backups/log/uploader.ts';
import type { Backup } from '../../src/library/node/backups/options.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

// Compression runs in another thread, for which virtual time would not wait.
vi.mock('../../src/library/node/backups/log/segment-format.ts', () => ({
  encodeSegment: async () => new Uint8Array(0),
  decodeSegment: async () => ({}),
}));
vi.mock('../../src/library/node/tables/comparison-table.ts', async original => ({
  ...(await original()),
  isSuspect: () => false,
}));

const CHECK_MS = 301_000;
const MEBIBYTE = new Uint8Array(2 ** 20);

async function leader(skipCommands: number[] = []) {
  const clock = new VirtualClock();
  const log = new Map<number, Entry>();
  const applied = { index: 0 };
  const chains = new Map<string, string[]>();
  const backups: CatalogBackup[] = [];
  const listed: string[] = [];
  let chain = '';
  const write = (data = Uint8Array.of(0)) => {
    const index = ++applied.index;
    log.set(index, {
      term: 1,
      index,
      kind: 'command',
      data,
      session: 0,
      sequence: 0,
      config: null,
    });
  };
  const request = vi.fn(async (): Promise<unknown> => null);
  const files = {
    folders: async () => [],
    read: async () => new Uint8Array(0),
    async *list(folder: string, after: string) {
      await request();
      const names = chains.get(folder)!.filter(name => name > after);
      listed.push(...names);
      yield names;
    },
    async write(folder: string, name: string) {
      await request();
      chains.get(folder)!.push(name);
    },
  };
  const store = { load: async () => null, async save() {} };
  const catalog = {
    list: async () => backups,
    newestFirst: () => backups.toReversed(),
    segments: () => files,
  };
  CATALOGS.set(store.load, catalog as unknown as Catalog);
  const host = {
    clock,
    random: () => 0.5,
    skipCommands,
    machine: {
      applied,
      maps: { get: () => JSON.stringify(chain) },
      tables: { comparison: {} },
      state: { description: { replayable: {} } },
    },
    replica: {
      driver: { isLeader: true, entryAt: (index: number) => log.get(index) },
      membership: { cluster: 1, lineage: { cluster: 1, predecessors: [] } },
    },
    log() {},
    failed() {},
    segmentStored() {},
    foundEmpty() {},
    async catchUp() {},
    async record(_key: string, name: string) {
      chain = name;
      chains.set(name, []);
      write();
    },
  };
  const uploader = new LogUploader(host as unknown as UploaderHost, { store });
  onTestFinished(() => uploader.stop());
  const node = {
    clock,
    uploader,
    request,
    listed,
    driver: host.replica.driver,
    write,
    segments: () => chains.get(chain)!,
    compact() {
      uploader.collect();
      log.clear();
    },
    /** The number of entries that a restore would lack. */
    lost() {
      const { position: index, log: link } = backups.at(-1)!;
      const segments = chains.get(link!.chain)!.map(name => parseSegment(name)!);
      return applied.index - pathFrom({ index, mark: '0' }, segments).end.index;
    },
    /** Saves the backup that the uploader must have asked for, and checks that the log continues it. */
    async expectNewBackup() {
      expect(uploader.needsBackup).toBe(true);
      const { index } = applied;
      const link = { chain, mark: '0', changed: index };
      backups.push({ id: chain, cluster: 1, position: index, time: 0, lineage: null, log: link });
      uploader.backupSaved({ index } as Backup);
      write();
      await clock.advance(4000);
      expect([node.lost(), uploader.needsBackup, uploader.problems]).toEqual([0, false, []]);
    },
  };
  uploader.begin();
  await clock.advance(1000);
  await node.expectNewBackup();
  return node;
}

async function afterOutage(mebibytes: number) {
  const node = await leader();
  node.request.mockRejectedValue(new Error('the store is down'));
  for (let i = 0; i < mebibytes; i++) {
    node.write(MEBIBYTE);
    node.compact();
    await node.clock.advance(250);
  }
  expect(JSON.stringify(node.uploader.problems)).toContain('the store is down');
  node.request.mockResolvedValue(null);
  await node.clock.advance(16_000);
  return node;
}

test('the queue keeps compacted entries through an outage', async () => {
  const node = await afterOutage(60);
  expect([node.lost(), node.uploader.needsBackup]).toEqual([0, false]);
});

test('an overflow causes a full backup, and the verdict warns until that is stored', async () => {
  const node = await afterOutage(70);
  await node.clock.advance(11_000);
  expect(JSON.stringify(node.uploader.problems)).toContain('full backup');
  await node.expectNewBackup();
});

test('an upload without an answer is repeated within seconds', async () => {
  const node = await leader();
  node.request.mockReturnValueOnce(new Promise(() => {}));
  node.write();
  await node.clock.advance(15_000);
  expect([node.lost(), node.uploader.problems]).toEqual([0, []]);
});

test('a slow store gets more time at each attempt', async () => {
  const node = await leader();
  node.request.mockImplementation(() => pause(node.clock, 30_000));
  node.write();
  await node.clock.advance(70_000);
  expect([node.lost(), node.uploader.problems]).toEqual([0, []]);
});

test('the periodic check stores a lost last segment again', async () => {
  const node = await leader();
  node.segments().pop();
  expect(node.lost()).toBe(1);
  await node.clock.advance(CHECK_MS);
  expect([node.lost(), node.uploader.needsBackup]).toEqual([0, false]);
});

test('the periodic check closes a hole with a full backup, but a failed check proves none', async () => {
  const node = await leader();
  node.write();
  await node.clock.advance(4000);
  node.request.mockRejectedValueOnce(new Error('the store is down'));
  node.compact();
  await node.clock.advance(CHECK_MS);
  expect(node.uploader.needsBackup).toBe(false);
  node.segments().splice(-2, 1);
  await node.clock.advance(CHECK_MS);
  await node.expectNewBackup();
});

test('a skipped entry is not stored, and causes one full backup', async () => {
  const node = await leader([3]);
  const before = node.segments();
  node.write();
  await node.clock.advance(4000);
  expect(parseSegment(before.at(-1)!)!.last.index).toBe(2);
  await node.expectNewBackup();
});

test('a new leader lists only the last segments', async () => {
  const node = await leader();
  for (let i = 0; i < 40; i++) {
    for (let entry = 0; entry < 100; entry++) node.write();
    await node.clock.advance(3000);
  }
  node.driver.isLeader = false;
  await node.clock.advance(1000);
  node.listed.length = 0;
  node.driver.isLeader = true;
  node.write();
  await node.clock.advance(4000);
  expect([node.lost(), node.uploader.needsBackup]).toEqual([0, false]);
  expect(node.segments().length).toBeGreaterThan(35);
  expect(node.listed.length).toBeLessThan(6);
});

test('a loss that is reported twice does not end the wait for the full backup', async () => {
  const node = await leader();
  const abandoned = node.segments();
  // The name of the next chain has the index at which it begins.
  node.write();
  node.uploader.abandonChain();
  await node.clock.advance(4000);
  expect(node.segments()).not.toBe(abandoned);
  node.uploader.abandonChain();
  await node.expectNewBackup();
});
