// The log entries and bytes that runs and locks cost, counted over whole clusters in virtual time.

import { afterEach, expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { internalCommandOf } from '../formats/envelope.ts';

const IDS = [1, 2, 3];
let cluster: NodeCluster;

afterEach(() => cluster.close());

async function start(): Promise<void> {
  cluster = new NodeCluster();
  const options = { snapshotCount: 10_000 };
  for (const id of IDS)
    await cluster.start(id, { with: IDS, options: { name: `pod-${id}`, ...options } });
  await cluster.leader();
}

/** The lock and schedule commands that `work` causes, without the steps of the lock clock. */
async function entriesOf(work: () => Promise<unknown>): Promise<{ do: string; bytes: number }[]> {
  const { driver } = await cluster.leader();
  const first = driver.appliedIndex + 1;
  await work();
  await cluster.clock.advance(100);
  return Array.from({ length: driver.appliedIndex + 1 - first }, (_, i) => {
    const { data } = driver.entryAt(first + i)!;
    const command = internalCommandOf(data);
    if (command === null || !('order' in command) || command.kind === 'map') return [];
    return command.order.do === 'pass' ? [] : [{ do: command.order.do, bytes: data.length }];
  }).flat();
}

test('100 jobs that are due together share the entries for their due times', async () => {
  await start();
  const done = new Set<unknown>();
  for (const id of IDS) cluster.node(id).schedules.handle('job', run => void done.add(run.key));
  const at = new Date(cluster.clock.now() + 3000);
  const { schedules } = cluster.node(1);
  const upsert = (_: unknown, i: number) => schedules.upsert(`job-${i}`, { handler: 'job', at });
  await cluster.run(Promise.all(Array.from({ length: 100 }, upsert)));
  const entries = await entriesOf(() => cluster.clock.until(() => done.size === 100));
  const found: Record<string, number> = {};
  for (const entry of entries) found[entry.do] = (found[entry.do] ?? 0) + 1;
  expect(found).toEqual({ dueMany: 4, take: 100, finish: 100 });
  expect(await cluster.run(schedules.list())).toEqual([]);
});

test('a lock and its release take less than 70 bytes', async () => {
  await start();
  const locked = async () => (await cluster.node(1).lock('orders/42')).release();
  const entries = await entriesOf(() => cluster.run(locked()));
  expect(entries.map(entry => entry.do)).toEqual(['claim', 'release']);
  const bytes = entries[0]!.bytes + entries[1]!.bytes;
  expect(bytes).toBeLessThan(70);
});

test.each([
  ['ü€😀', 1000],
  ['\ud800', 1000],
  ['x'.repeat(512), 1000],
  ['a TTL with a fraction', 1000.5],
])('a lock keeps its name and TTL in the log: %#', async (name, ttlMs) => {
  await start();
  const lock = await cluster.run(cluster.node(1).lock(name, { ttlMs }));
  await cluster.clock.advance(3 * ttlMs);
  lock.check();
  const refused = cluster.run(cluster.node(2).lock(name, { waitMs: 0 }));
  await expect(refused).rejects.toMatchObject({ code: 'LOCK_HELD' });
  await cluster.run(lock.release());
  await cluster.run(
    cluster
      .node(2)
      .lock(name, { waitMs: 0 })
      .then(next => next.release()),
  );
});
