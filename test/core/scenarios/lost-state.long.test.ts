// A node whose snapshot is damaged, while its log is whole: the others have the state. The nodes are those
// that users embed; time is virtual.

import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

let cluster: NodeCluster;
beforeEach(async () => {
  cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1, 2, 3);
  await add(30);
});
afterEach(() => cluster.close());

async function add(times: number): Promise<number> {
  let value = 0;
  for (let i = 0; i < times; i++) value = await cluster.run((await cluster.leader()).propose(1));
  return value;
}

async function loseState(...ids: number[]): Promise<void> {
  await cluster.stop(...ids);
  for (const id of ids) await cluster.damageSnapshots(id);
}

function lacksState(id: number): boolean {
  return cluster.node(id).report().raft.lacksState;
}

function waitsFor(id: number): string {
  return cluster.node(id).report().waitsFor ?? '';
}

const all = { with: [1, 2, 3] };

test('it gets its state from the leader, and answers from then on', async () => {
  await loseState(3);
  await cluster.start(3, all);
  expect(lacksState(3)).toBe(true);
  await expect(cluster.run(cluster.node(3).propose(1))).rejects.toThrow(/NO_LEADER/);
  await expect(cluster.run(cluster.node(3).read(() => 0))).rejects.toThrow(/NO_LEADER/);
  await cluster.clock.until(() => !lacksState(3));
  expect(await cluster.run(cluster.node(3).propose(1))).toBe(31);
  expect(cluster.log.join()).toMatch(/requests a snapshot from the leader/);
});

test('it is not ready before its state is back, though its log names the members', async () => {
  const { members } = await cluster.leader();
  await cluster.run(members.move(2, members.list()[1]!.address));
  await add(1);
  await cluster.clock.advance(100);
  // close() would compact the entry with the members.
  await cluster.run(cluster.node(3).driver.stop());
  await loseState(3);
  await cluster.start(3, all);
  expect(cluster.node(3).members.list()).toHaveLength(3);
  expect(await cluster.run(cluster.node(3).ready.then(() => lacksState(3)))).toBe(false);
});

test('it stores and votes before that, where the others are no majority without it', async () => {
  await loseState(3);
  await cluster.stop(2);
  await cluster.start(3, all);
  expect(await add(5)).toBe(35);
  await cluster.clock.until(() => !lacksState(3));
  expect(cluster.node(1).isLeader).toBe(true);
});

test('a change of the members that was never committed is none to it, and sends nobody home', async () => {
  const { id: leader } = await cluster.leader();
  const [other, removed] = [1, 2, 3].filter(id => id !== leader) as [number, number];
  // Both are in the new configuration, and nothing that `other` says comes back.
  cluster.network.cut(other, leader);
  cluster.network.cut(leader, removed);
  const change = cluster.node(leader).changeMembership([{ kind: 'remove', node: removed }]);
  change.catch(() => {});
  const { configIndex } = cluster.node(leader).report().raft;
  await cluster.clock.until(() => cluster.node(other).report().raft.configIndex > configIndex);
  await cluster.stop(leader);
  await loseState(other);
  cluster.network.healAll();
  await cluster.start(other, all);
  await cluster.clock.advance(3000);
  expect(cluster.node(removed).report().state).toBe('running');
  await cluster.start(leader, all);
  await cluster.clock.until(() => !lacksState(other));
  expect(await add(1)).toBe(31);
});

// A snapshot is taken every 12 entries, so one of these falls between the two entries of the change.
test.each(Array.from({ length: 12 }, (_, i) => i))(
  'it rejoins after a joint change that follows %i more entries',
  async entries => {
    await add(entries);
    const { id: leader } = await cluster.leader();
    const [kept, removed] = [1, 2, 3].filter(id => id !== leader) as [number, number];
    await cluster.change({ kind: 'addLearner', node: kept }, { kind: 'remove', node: removed });
    await cluster.clock.advance(100);
    await loseState(kept);
    await cluster.start(kept, all);
    await cluster.clock.until(() => !lacksState(kept));
    expect(await cluster.run(cluster.node(kept).propose(1))).toBe(31 + entries);
    expect(cluster.node(kept).members.list()).toHaveLength(2);
  },
);

test('killed again and again on its way, it starts each time', async () => {
  await loseState(3);
  for (let ms = 0; ms < 400; ms += 25) {
    await cluster.start(3, all);
    await cluster.clock.advance(ms);
    await cluster.stop(3);
  }
  await cluster.start(3, all);
  await cluster.clock.until(() => !lacksState(3));
  expect(await cluster.run(cluster.node(3).propose(1))).toBe(31);
});

test('the only one with the newest entries leads until another has them, and makes way', async () => {
  const { id: leader } = await cluster.leader();
  const [behind, keeper] = [1, 2, 3].filter(id => id !== leader) as [number, number];
  await cluster.stop(behind);
  expect(await add(1)).toBe(31);
  await loseState(keeper);
  await cluster.stop(leader);
  await cluster.start(keeper, all);
  await cluster.start(behind, all);
  await cluster.clock.until(() => cluster.node(behind).isLeader);
  expect(await add(1)).toBe(32);
  await cluster.clock.until(() => !lacksState(keeper));
});

test('when all have lost theirs, each says so, and that no other has it', async () => {
  await loseState(1, 2, 3);
  await cluster.start(1, all);
  await cluster.clock.until(() => /start a member that has it/.test(waitsFor(1)));
  for (const id of [2, 3]) await cluster.start(id, all);
  for (const id of [1, 2, 3]) {
    await cluster.clock.until(() => /all members have lost their states/.test(waitsFor(id)));
  }
});

test('alone it refuses to start, and its data stays as it is', async () => {
  await cluster.change({ kind: 'remove', node: 2 }, { kind: 'remove', node: 3 });
  await add(20);
  const { id } = await cluster.leader();
  await loseState(id);
  await expect(cluster.start(id, all)).rejects.toThrow(/STORAGE_CORRUPT/);
  await expect(cluster.start(id, all)).rejects.toThrow(/STORAGE_CORRUPT/);
});
