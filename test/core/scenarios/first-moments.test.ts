// What a node knows and says while it gets its place, and what it leaves behind when it fails.

import { expect, test, vi } from 'vitest';
import { Counter, NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const FOUNDERS = [1, 2, 3];

test('a node that is ready knows the members, as a founder and when it joins', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  const lists: Promise<number[]>[] = [];
  const start = async (id: number, ids: number[]) => {
    const node = await cluster.start(id, { with: ids, join: id === 4 });
    lists.push(node.ready.then(() => node.members.list().map(member => member.id)));
  };
  for (const id of FOUNDERS) await start(id, FOUNDERS);
  await cluster.run(Promise.all(lists));
  await start(4, [...FOUNDERS, 4]);
  await cluster.run(cluster.node(1).members.add(4, { address: cluster.address(4) }));
  expect(await Promise.all(lists)).toEqual([FOUNDERS, FOUNDERS, FOUNDERS, [...FOUNDERS, 4]]);
});

test('a node that has just got its place accuses nobody of coming back without data', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(...FOUNDERS);
  const node = await cluster.start(4, { join: true });
  const added = cluster.node(1).members.add(4, { address: cluster.address(4) });
  while (node.cluster === 0) await cluster.clock.advance(1);
  expect(node.report()).toMatchObject({ waitsFor: null, raft: { leader: 0 } });
  await cluster.run(added);
});

test('a node that waits under an id of its own joins once its address is added', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1);
  const node = await cluster.start(2, { rejoin: true });
  await cluster.clock.advance(200);
  expect(node.report().waitsFor).toContain('is not in it');
  // As `member add` does it, which makes up the id.
  cluster
    .node(1)
    .members.add(77, { address: cluster.address(2), force: true })
    .catch(() => {});
  await cluster.clock.until(() => node.health().isReady);
  expect(node.report().raft.config.voters).toEqual([1, 2]);
  expect(node.members.list().map(({ id }) => id)).toEqual([1, 2]);
});

test('nodes whose state machine has failed set no more timers', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  for (const id of FOUNDERS) {
    const machine = Object.assign(new Counter(), { apply: async () => 0 });
    await cluster.start(id, { with: FOUNDERS, options: { machine } });
  }
  const leader = await cluster.leader();
  await cluster.clock.advance(100);
  await expect(cluster.run(leader.propose(1))).rejects.toThrow('MACHINE_FAILED');
  await cluster.close();
  await cluster.clock.advance(500);
  const after = vi.spyOn(cluster.clock, 'after');
  await cluster.clock.advance(2000);
  expect(after).toHaveBeenCalledTimes(0);
});

test('two members that have swapped places find each other', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(...FOUNDERS);
  await cluster.run(cluster.node(1).propose(1));
  await cluster.close();
  // As servers with each other's disks: each knows its own address, and nothing new of the other's.
  const two = cluster.address(2);
  const three = cluster.address(3);
  await cluster.start(1, { with: [1], options: { electionMs: 3000 } });
  await cluster.start(2, { with: [2], address: three });
  await cluster.start(3, { with: [3], address: two });
  await cluster.clock.until(() => FOUNDERS.every(id => cluster.node(id).health().isReady));
  expect(await cluster.run(cluster.node(3).propose(1))).toBe(2);
});
