// The calls of a cluster follow the majority. testCluster() runs the code of devCluster(), in virtual time.

import { describe, expect, test } from 'vitest';
import { objectMachine } from '../../library/node/machine/object-machine.ts';
import { type TestCluster, testCluster } from './test-cluster.ts';

const machine = () => objectMachine({ state: { n: 0 }, commands: { add: state => ++state.n } });
type Cluster = TestCluster<ReturnType<typeof machine>>;

const add = (cluster: Cluster) => cluster.propose({ type: 'add' });
const count = (cluster: Cluster) => cluster.read(({ state }) => state.n);

async function ledBy(id: number, size = 5): Promise<Cluster> {
  const cluster = await testCluster(size, { machine });
  await cluster.tick(1000);
  const leader = await cluster.leader();
  if (leader.id !== id) await cluster.run(leader.transferLeadership(id));
  return cluster;
}

const FAULTS: Record<string, (cluster: Cluster) => unknown> = {
  'is cut off': cluster => cluster.partition([1, 2], [3, 4, 5]),
  'is closed': cluster => cluster.node(1).close(),
  'is killed': cluster => cluster.node(1).kill(),
};

describe.each([1, 3])('under leader %i', leader => {
  describe.each(Object.entries(FAULTS))('node 1 %s', (_, fault) => {
    test('before the first command', async () => {
      await using cluster = await ledBy(leader);
      fault(cluster);
      expect(await add(cluster)).toBe(1);
    });

    test('during a command, which is applied once', async () => {
      await using cluster = await ledBy(leader);
      await add(cluster);
      const adding = add(cluster);
      fault(cluster);
      expect(await adding).toBe(2);
      cluster.heal();
      await cluster.tick(2000);
      expect(await count(cluster)).toBe(2);
    });

    test('during a read, whose query runs once', async () => {
      await using cluster = await ledBy(leader);
      let runs = 0;
      const reading = cluster.read(() => ++runs);
      fault(cluster);
      await reading;
      cluster.heal();
      await cluster.tick(2000);
      expect(runs).toBe(1);
    });
  });

  test('node 1 is removed, and another node restarts afterwards', async () => {
    await using cluster = await ledBy(leader, 3);
    await cluster.run(cluster.node(3).members.remove(1));
    expect(await add(cluster)).toBe(1);
    await cluster.crash(2);
    await cluster.restart(2);
    expect(await count(cluster)).toBe(1);
  });
});

test('calls fail while no side has a majority, and work after healing', async () => {
  await using cluster = await ledBy(1);
  cluster.partition([1, 2], [3, 4]);
  await expect(add(cluster)).rejects.toMatchObject({ outcome: 'not-applied' });
  await expect(count(cluster)).rejects.toMatchObject({ outcome: 'not-applied' });
  cluster.heal();
  expect(await add(cluster)).toBe(1);
});

test.each(['close', 'kill'] as const)('a rolling restart with node.%s()', async stop => {
  await using cluster = await ledBy(1, 3);
  for (const node of cluster.nodes) {
    await cluster.run(node[stop]());
    expect(await add(cluster)).toBe(node.id);
    const restarted = await cluster.restart(node.id);
    await cluster.until(() => restarted.health().isReady);
  }
  expect(await count(cluster)).toBe(3);
});
