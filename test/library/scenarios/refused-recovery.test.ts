// recoverCluster() is tried on a directory without data, and a node is started there afterwards.

import { expect, test } from 'vitest';
import { recoverCluster } from '../../../src/library/entry/recover-cluster.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const ALL = [1, 2, 3];

async function refuse(cluster: NodeCluster, settings = cluster.settings(3, ALL)) {
  const recovery = cluster.run(recoverCluster(settings, () => true));
  await expect(recovery).rejects.toThrow('has no data of a cluster');
}

test.each([3, 2])('node 3 takes a snapshot after a recovery as node %i was refused', async id => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(...ALL);
  await cluster.stop(3);
  const leader = await cluster.leader();
  for (let i = 0; i < 30; i++) await cluster.run(leader.propose(1));
  cluster.wipe(3);
  await refuse(cluster, { ...cluster.settings(3, ALL), id });
  const node = await cluster.start(3, { with: ALL, rejoin: true });
  await cluster.run(node.ready);
  expect(await cluster.run(node.read(({ value }) => value))).toBe(30);
  await cluster.close();
});

test('its clusterId keeps the node apart from other founders', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await refuse(cluster);
  for (const id of ALL) await cluster.start(id, { with: ALL, clusterId: id === 3 ? 2 : 1 });
  await cluster.clock.advance(1000);
  expect(cluster.node(3).leader).toBe(0);
  await cluster.close();
});
