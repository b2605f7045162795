// An append names what its receiver has acknowledged, so one that was meant for a member's previous replica would halt
// the empty replica that replaces it (raft/extensions/evidence.ts). The links must not deliver such an append.

import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';

const IDS = [1, 2, 3, 4, 5];
const REPLACED = 5;

let cluster: NodeCluster;

beforeEach(async () => {
  cluster = new NodeCluster();
  // Node 1 leads first. With this timeout it misses the loss of its quorum, as a paused process does.
  await cluster.start(1, { with: IDS, options: { electionMs: 60_000 } });
  for (const id of IDS.slice(1)) await cluster.start(id, { with: IDS });
  await cluster.run(cluster.node(1).propose(7));
  await cluster.clock.advance(100);
});

afterEach(() => cluster.close());

async function restartEmpty(): Promise<void> {
  await cluster.stop(REPLACED);
  cluster.wipe(REPLACED);
  await cluster.start(REPLACED, { with: IDS, rejoin: true });
  const isAdded = (id: number) => cluster.node(id).report().raft.config.learners.includes(REPLACED);
  await cluster.clock.until(() => isAdded(2));
  await cluster.clock.advance(1000);
}

async function expectToCatchUp(): Promise<void> {
  await cluster.clock.advance(2000);
  expect(await cluster.run(cluster.node(REPLACED).propose(1))).toBe(8);
}

test('appends that wait on a link do not reach the replica that replaces their receiver', async () => {
  cluster.network.stall(1, REPLACED, 'messages');
  await cluster.clock.advance(100);
  await restartEmpty();
  cluster.network.resume(1, REPLACED, 'messages');
  await expectToCatchUp();
  expect(cluster.node(1).isLeader).toBe(true);
});

test('a deposed leader that has missed the replacement does not halt the new replica', async () => {
  const others = [2, 3, 4];
  cluster.network.isolate(1);
  await cluster.clock.until(() => others.some(id => cluster.node(id).isLeader));
  // The new replica stays in term 0, where it would believe any leader.
  for (const id of others) cluster.network.stall(id, REPLACED, 'messages');
  await restartEmpty();
  cluster.network.heal(1, REPLACED);
  cluster.network.heal(REPLACED, 1);
  await cluster.clock.advance(1000);
  const { state, raft } = cluster.node(REPLACED).report();
  expect([cluster.node(1).isLeader, state, raft.currentTerm]).toEqual([true, 'running', 0]);
  for (const id of others) cluster.network.resume(id, REPLACED, 'messages');
  await expectToCatchUp();
});
