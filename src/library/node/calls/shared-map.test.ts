import { expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import type { MapEntry } from '../../../shared/coordination/maps/shared-map.ts';

interface Limit {
  readonly perMinute: number;
}

async function threeNodes(): Promise<NodeCluster> {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  return cluster;
}

test('what one node sets, the others read', async () => {
  const cluster = await threeNodes();
  const [a, b, c] = [1, 2, 3].map(id => cluster.node(id).map<Limit>('limits'));
  expect(await cluster.run(a!.get('mail'))).toBeUndefined();
  await cluster.run(a!.set('mail', { perMinute: 5 }));
  expect(await cluster.run(b!.get('mail'))).toEqual({ perMinute: 5 });
  await cluster.run(b!.set('sms', { perMinute: 1 }));
  await cluster.run(c!.delete('mail'));
  expect(await cluster.run(a!.entries())).toEqual([['sms', { perMinute: 1 }]]);
  expect(await cluster.run(cluster.node(1).map('others').entries())).toEqual([]);
  await cluster.close();
});

test('of those who change a value at once, one succeeds', async () => {
  const cluster = await threeNodes();
  const maps = [1, 2, 3].map(id => cluster.node(id).map<Limit>('limits'));
  for (const expected of [undefined, { perMinute: 1 }]) {
    const next = { perMinute: expected === undefined ? 1 : 2 };
    const all = Promise.all(maps.map(map => map.compareAndSet('mail', expected, next)));
    expect((await cluster.run(all)).filter(Boolean)).toHaveLength(1);
  }
  expect(await cluster.run(maps[0]!.compareAndSet('mail', { perMinute: 2 }, undefined))).toBe(true);
  expect(await cluster.run(maps[1]!.get('mail'))).toBeUndefined();
  await cluster.close();
});

test('a watcher gets what is there, then what changes', async () => {
  const cluster = await threeNodes();
  const map = cluster.node(1).map<number>('numbers');
  await cluster.run(map.set('a', 1));
  await cluster.run(map.set('b', 1));
  const seen: MapEntry<number>[] = [];
  const stop = new AbortController();
  const watching = (async () => {
    const watched = cluster.node(3).map<number>('numbers').watch({ signal: stop.signal });
    for await (const entry of watched) seen.push(entry);
  })();
  await cluster.clock.until(() => seen.length === 2);
  await cluster.run(map.set('a', 2));
  await cluster.run(map.delete('b'));
  await cluster.clock.until(() => seen.length === 4);
  expect(seen).toEqual([
    { key: 'a', value: 1 },
    { key: 'b', value: 1 },
    { key: 'a', value: 2 },
    { key: 'b', value: undefined },
  ]);
  stop.abort();
  await cluster.run(watching);
  await cluster.close();
});

test('a map outlives its nodes, and refuses what it can not keep', async () => {
  const cluster = await threeNodes();
  await cluster.run(
    cluster
      .node(1)
      .map<unknown>('things')
      .set('a', new Map([[1, 2n]])),
  );
  const wrong = cluster
    .node(1)
    .map<unknown>('things')
    .set('b', () => 1);
  await expect(wrong).rejects.toMatchObject({ code: 'INVALID_COMMAND' });
  await cluster.stop(1, 2, 3);
  for (const id of [1, 2, 3]) await cluster.start(id);
  await cluster.leader();
  const things = cluster.node(2).map('things');
  expect(await cluster.run(things.get('a'))).toEqual(new Map([[1, 2n]]));
  await cluster.close();
});

test('a write with an unknown option is refused', async () => {
  const alone = new NodeCluster();
  await alone.found(1);
  const map = alone.node(1).map('m');
  await expect(map.set('k', 1, { ttlMs: 5 } as object)).rejects.toThrow('no option ttlMs');
  expect(await alone.run(map.get('k'))).toBeUndefined();
  await alone.run(map.set('k', 1, { ttlMs: undefined } as object));
  expect(await alone.run(map.get('k'))).toBe(1);
  await alone.close();
});
