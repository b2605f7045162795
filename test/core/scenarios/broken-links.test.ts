// Links that break in one direction and come back, as when the leader learns that a member has moved.

import { expect, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

test('a command handed on to the leader has its result though the link back broke for a moment', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1, 2, 3);
  const leader = await cluster.leader();
  const other = [1, 2, 3].find(id => id !== leader.id)!;
  for (let value = 1; value <= 5; value++) {
    const proposed = cluster.node(other).propose(1);
    cluster.network.cut(leader.id, other);
    await cluster.clock.advance(15);
    cluster.network.heal(leader.id, other);
    expect(await cluster.run(proposed)).toBe(value);
  }
  await cluster.close();
});

test('a command waits on a node that hears its leader but has no link to it yet', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1, 2, 3);
  const leader = await cluster.leader();
  const other = [1, 2, 3].find(id => id !== leader.id)!;
  cluster.network.cut(other, leader.id);
  // At any moment between two heartbeats.
  const proposed: Promise<number>[] = [];
  for (let i = 0; i < 25; i++) {
    proposed.push(cluster.node(other).propose(1) as Promise<number>);
    await cluster.clock.advance(1);
  }
  cluster.network.heal(other, leader.id);
  const values = await cluster.run(Promise.all(proposed));
  expect(values.toSorted((a, b) => a - b)).toEqual(proposed.map((_, i) => i + 1));
  await cluster.close();
});

test('a node that hears its leader but can not reach it is not ready, and says why', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1, 2, 3);
  const leader = await cluster.leader();
  const other = cluster.node([1, 2, 3].find(id => id !== leader.id)!);
  await cluster.clock.until(() => other.health().isReady);
  cluster.network.cut(other.id, leader.id);
  await cluster.clock.advance(1000);
  expect(other.leader).toBe(leader.id);
  expect(other.health().problem).toMatch(/^the leader, node \d, can't be reached from here: /);
  for (const call of [() => other.propose(1), () => other.read(({ value }) => value)]) {
    await expect(cluster.run(call())).rejects.toMatchObject({
      code: 'NO_LEADER',
      outcome: 'not-applied',
      text: expect.stringMatching(/^the leader, node \d, can't be reached .*Ask another node/),
    });
  }
  cluster.network.heal(other.id, leader.id);
  await cluster.clock.until(() => other.health().isReady);
  await cluster.close();
});
