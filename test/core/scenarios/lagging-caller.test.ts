// A change of the members has resolved on one node, and the next call goes to a node that has not heard of it yet.

import { expect, test, vi } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

async function founded() {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1, 2, 3);
  await cluster.start(4, { join: true });
  await cluster.clock.advance(500);
  const leader = await cluster.leader();
  const follower = cluster.node(leader.id === 1 ? 2 : 1);
  return { cluster, leader, follower };
}

test('a node that was just removed is not "a member already"', async () => {
  const { cluster, leader, follower } = await founded();
  await cluster.run(leader.members.add(4));
  const address = cluster.address(4);
  await cluster.run(leader.members.remove(4).then(() => follower.members.add(4, { address })));
  expect(follower.members.list().at(-1)).toMatchObject({ id: 4, votes: true });
  await cluster.close();
});

test('a learner that was just added gets its vote', async () => {
  const { cluster, leader, follower } = await founded();
  await cluster.run(leader.members.add(4, { votes: false }).then(() => follower.members.add(4)));
  expect(follower.members.list().at(-1)).toMatchObject({ id: 4, votes: true });
  await cluster.close();
});

test('a refusal that is true stays', async () => {
  const { cluster, leader, follower } = await founded();
  const adding = follower.members.add(leader.id, { address: cluster.address(leader.id) });
  await expect(cluster.run(adding)).rejects.toThrow('is a member already');
  await cluster.close();
});

test.each(['add', 'replace'] as const)(
  'a signal ends the wait of %s() for current members',
  async call => {
    const { cluster, follower } = await founded();
    await cluster.stop(...[1, 2, 3].filter(id => id !== follower.id));
    const controller = new AbortController();
    const options = { address: cluster.address(follower.id), signal: controller.signal };
    const failed = vi.fn();
    follower.members[call](follower.id, options).catch(failed);
    await cluster.clock.advance(100);
    controller.abort();
    await cluster.clock.advance(1);
    expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: 'INVALID_OPTION' }));
    await cluster.close();
  },
);
