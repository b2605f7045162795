// A follower removes itself. Its call is answered although its end has to wait for a confirmation.

import { expect, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const options = { heartbeatMs: 100, electionMs: 1000, requestTimeoutMs: 2000 };

async function founded(...ids: number[]) {
  const cluster = new NodeCluster({ clock: stormClock() });
  for (const id of ids) await cluster.start(id, { with: ids, options });
  const leader = await cluster.leader();
  await cluster.clock.advance(1000);
  const followers = [...cluster.nodes.values()].filter(node => node !== leader);
  return { cluster, leader, followers };
}

test('remove() resolves when the others stop right after the commit', async () => {
  const { cluster, leader, followers } = await founded(1, 2, 3);
  const removal = followers[0]!.members.remove(followers[0]!.id);
  await cluster.clock.advance(100);
  await cluster.stop(followers[1]!.id, leader.id);
  await expect(cluster.run(removal)).resolves.toBeUndefined();
  await cluster.close();
});

test('a node whose removal is not confirmed says so, and the others are healthy once it is stopped', async () => {
  const { cluster, leader, followers } = await founded(1, 2, 3);
  const removed = followers[0]!;
  const others = [followers[1]!.id, leader.id];
  const removal = removed.members.remove(removed.id);
  await cluster.clock.advance(100);
  await cluster.stop(...others);
  await cluster.run(removal);
  await cluster.clock.advance(10_000);
  expect(removed.report().waitsFor).toContain('Stop it if the others have a leader');
  await cluster.stop(removed.id);
  for (const id of others) await cluster.start(id, { with: [1, 2, 3], options });
  const next = await cluster.leader();
  await cluster.run(next.propose(1));
  await cluster.clock.advance(1000);
  expect(next.members.list().map(({ id }) => id)).toEqual(others.sort());
  expect(others.map(id => cluster.node(id).health().problem)).toEqual([null, null]);
  await cluster.close();
});

test('three followers remove themselves at once', async () => {
  const { cluster, leader, followers } = await founded(1, 2, 3, 4, 5);
  await cluster.run(Promise.all(followers.slice(1).map(node => node.members.remove(node.id))));
  expect(leader.members.list()).toHaveLength(2);
  await cluster.close();
});
