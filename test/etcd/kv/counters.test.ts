// The store's metrics against its model, and the limits of its caches and of its sweep.

import { deepEqual } from 'node:assert/strict';
import { expect, test } from 'vitest';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { PageCounts } from '../../../src/etcd/kv/mvcc/page-counts.ts';
import { BLOCK_BYTES_MAX, RangeCache } from '../../../src/etcd/kv/mvcc/range-cache.ts';
import { isRefusal } from '../../../src/etcd/kv/mvcc/store.ts';
import { Dice } from '../../support/dice.ts';
import { apply, bytes, compact, install, txn, type Write } from '../../support/kv-commands.ts';
import { encoded, Generator } from './store-commands.ts';
import { Model } from './store-model.ts';

test('the counters follow the commands that were applied', async () => {
  const model = new Model();
  const random = new Generator(1, model);
  const machine = new KvMachine(new MemoryBackend(), { longKeysATurn: 2 });
  const { counts } = machine.store;
  const expected = { deletes: 0, txns: 0, leasesGranted: 0, leasesRevoked: 0 };
  for (let i = 0; i < 500; i++) {
    const command = random.command();
    model.apply(command);
    const [result] = apply(machine, encoded(command)) as object[];
    expected.deletes +=
      JSON.stringify(result, (_, value) => (typeof value === 'bigint' ? 0 : value)).split(
        '"deleted"',
      ).length - 1;
    if (command.tag === 'txn') expected.txns++;
    if (command.tag === 'grant' && !isRefusal(result!)) expected.leasesGranted++;
    if (command.tag === 'revoke' && !isRefusal(result!)) expected.leasesRevoked++;
  }
  const newest = new Map(model.versions.map(({ key, kv }) => [key, kv]));
  expect(counts).toMatchObject({
    ...expected,
    puts: model.versions.filter(({ kv }) => kv !== null).length,
    keysGained: [...newest.values()].filter(kv => kv !== null).length,
    leasesRenewed: 0,
    leasesExpired: 0,
    reloads: 0,
  });
  const follower = new KvMachine(new MemoryBackend());
  await install(machine, follower);
  expect(follower.store.counts).toMatchObject({ reloads: 1, keysGained: 0, puts: 0, ranges: 0 });
});

test('a batch of very many changes sweeps at most 1024 records more than an empty one', () => {
  const machine = new KvMachine(new MemoryBackend());
  const writes = (count: number) => Array.from({ length: count }, (_, i): Write => [`${i}`, 'v']);
  apply(machine, txn(...writes(1200)));
  apply(machine, compact(2), txn(...writes(600)));
  expect(machine.store.state.sweptTo).toEqual({ main: 2, sub: 32 + 1024 });
});

test('the counts of the newest 1024 pages are kept, unless their bounds exceed 2048 bytes', () => {
  const counts = new PageCounts();
  const from = bytes('a\0');
  for (let revision = 0; revision <= 1024; revision++) counts.set(from, null, revision, revision);
  expect([0, 1, 1024].map(revision => counts.get(from, null, revision))).toEqual([
    undefined,
    1,
    1024,
  ]);
  const ends = [0, 2046, 2047].map(length => new Uint8Array(length));
  for (const to of ends) counts.set(from, to, 5, to.length);
  expect([null, ...ends].map(to => counts.get(from, to, 5))).toEqual([5, 0, 2046, undefined]);
});

test.each([2, 3.5])('a ring of %d blocks keeps the newest scans, each with its own bytes', size => {
  const dice = new Dice(1);
  const cache = new RangeCache(1, size * BLOCK_BYTES_MAX);
  const keyOf = (scan: number, i: number) => Uint8Array.of(scan, i);
  const scans: Buffer[] = [];
  const isCached = (scan: number) => {
    const block = cache.blockFrom(keyOf(scan, 0));
    if (block?.from[0] !== scan) return false;
    deepEqual(Buffer.from(cache.encoded(block, 0, block.offsets.length - 1)), scans[scan]);
    return true;
  };
  for (let scan = 0; scan < 40; scan++) {
    const kvs = Array.from({ length: dice.pick([1, 20, 32]) }, () =>
      Buffer.alloc(dice.pick([127, 128, 1024, 1024, 1024]), scan),
    );
    const lengthOf = ({ length }: Buffer) =>
      length < 128 ? [length] : [length | 128, length >> 7];
    scans.push(Buffer.concat(kvs.flatMap(kv => [Buffer.of(0x12, ...lengthOf(kv)), kv])));
    expect(cache.begin(keyOf(scan, 0), 1)).toBe(true);
    for (const [i, kv] of kvs.entries()) cache.add(keyOf(scan, i), kv);
    cache.end(keyOf(scan + 1, 0));
    const kept = [...scans.keys()].filter(isCached);
    expect(kept).toEqual([...scans.keys()].slice(-Math.max(1, kept.length)));
  }
});
