// Servers that give disk space back: under load, killed while they do so, and on a full volume.

import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { prefixRange } from '../../../src/etcd/client/operations.ts';
import { b64, follow } from '../../support/json-calls.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const MIB = 1024 * 1024;
const LIMIT = { timeout: 240_000 };
const LARGE = 'v'.repeat(500_000);

function clientOf({ endpoints }: ProcessCluster): EtcdClient & Disposable {
  const client = new EtcdClient({ endpoints });
  return Object.assign(client, { [Symbol.dispose]: () => client.close() });
}

async function putLarge(client: EtcdClient, prefix: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await client.put(`${prefix}${i}`, LARGE);
}

async function deleteAndCompact(client: EtcdClient, prefix: string): Promise<void> {
  const { header } = await client.delete(prefixRange(prefix));
  await client.compact(header!.revision, { physical: true });
}

/** Writes until the returned function is called, which resolves to the acknowledged keys. */
function load(client: EtcdClient): () => Promise<string[]> {
  const acknowledged: string[] = [];
  let next = 0;
  let isStopped = false;
  const write = async () => {
    while (!isStopped) {
      const key = `load/${next++}`;
      await client.put(key, 'v').then(
        () => acknowledged.push(key),
        () => sleep(50),
      );
    }
  };
  const writers = Promise.all([write(), write(), write(), write()]);
  return async () => {
    isStopped = true;
    await writers;
    return acknowledged;
  };
}

async function expectAll(cluster: ProcessCluster, client: EtcdClient, keys: string[]) {
  await cluster.converged();
  const stored = new Set((await client.getAll('load/')).map(kv => Buffer.from(kv.key).toString()));
  expect(keys.length).toBeGreaterThan(0);
  expect(keys.filter(key => !stored.has(key))).toEqual([]);
  const hashes = await Promise.all(
    cluster.endpoints.map(endpoint => client.hashKV(0, { endpoint })),
  );
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
}

test('members shrink by themselves under load, with no election', LIMIT, async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--election-timeout', '3000'] });
  using client = clientOf(cluster);
  await putLarge(client, 'live/', 20);
  await putLarge(client, 'burst/', 100);
  const { raftTerm } = await cluster.status(0, 5000);
  const door = { way: 'gRPC', endpoint: cluster.member(0).endpoint } as const;
  using watch = follow(door, 'watch', { create_request: { key: b64('watched') } });
  await watch.next();
  const stop = load(client);
  await deleteAndCompact(client, 'burst/');
  for (const member of cluster.members) await member.waitForOutput('"defragmented"', 60_000);
  await client.put('watched', 'v');
  expect((await watch.next()).events).toHaveLength(1);
  await expectAll(cluster, client, await stop());
  for (const number of cluster.members.keys()) {
    const status = await cluster.status(number, 5000);
    expect(status.raftTerm).toBe(raftTerm);
    expect(status.dbSize).toBeLessThan(2 * status.dbSizeInUse + 16 * MIB);
  }
});

test('a member that is killed while it defragments loses nothing', LIMIT, async () => {
  await using cluster = await ProcessCluster.start({ size: 1, flags: ['--auto-defrag=false'] });
  using client = clientOf(cluster);
  await putLarge(client, 'live/', 40);
  const stop = load(client);
  const startedAt = performance.now();
  await client.defragment();
  const ms = performance.now() - startedAt;
  for (let round = 1; round <= 10; round++) {
    const again = new EtcdClient({ endpoints: cluster.endpoints });
    again.defragment().catch(() => {});
    await sleep((ms * round) / 8);
    await cluster.kill(0);
    again.close();
    await cluster.restart(0);
  }
  await expectAll(cluster, client, await stop());
  expect((await client.range(prefixRange('live/'), { countOnly: true })).count).toBe(40);
});

test.for([1, 8])(
  'a volume that %i writers have filled is freed',
  LIMIT,
  async (writers, { skip }) => {
    await using cluster = await ProcessCluster.create({ size: 1 });
    const member = cluster.member(0);
    mkdirSync(member.dataDir);
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=96m', 'tmpfs', member.dataDir]).status !== 0)
      skip('no right to mount a small disk');
    try {
      await cluster.explain(async () => {
        await cluster.restart(0);
        using client = clientOf(cluster);
        await client.put('kept', 'v');
        const fill = (_: unknown, i: number) =>
          putLarge(client, `burst/${i}/`, 1000).catch(() => {});
        await Promise.all(Array.from({ length: writers }, fill));
        await until('the member ends', () => !member.isRunning, 30_000);
        expect(member.output()).toContain('start it as it is');
        member.spawn();
        await member.waitForOutput('ready to serve client requests');
        await expect(putLarge(client, 'burst/more/', 100)).rejects.toThrow('space exceeded');
        await deleteAndCompact(client, 'burst/');
        await client.defragment();
        expect((await cluster.status(0)).dbSize).toBeLessThan(MIB);
        await putLarge(client, 'after/', 40);
        expect(await client.get('kept')).not.toBeNull();
        await cluster.serving(0);
      });
    } finally {
      await cluster.killAll();
      spawnSync('umount', [member.dataDir]);
    }
  },
);
