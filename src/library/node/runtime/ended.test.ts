// What is asked of a node that was closed or has failed gets an answer, and so does what was under way.

import { expect, test } from 'vitest';
import { type Counter, NodeCluster } from '../../../../test/support/node-cluster.ts';
import type { KontikiNode } from './node.ts';

type Node = KontikiNode<Counter>;

const CALLS: Record<string, (node: Node) => Promise<unknown>> = {
  propose: node => node.propose(1),
  read: node => node.read(() => 1),
  lock: node => node.lock('a'),
  session: node => node.session().propose(1),
  map: node => node.map('a').set('b', 1),
  'schedules.list': node => node.schedules.list(),
  transferLeadership: node => node.transferLeadership(2),
  'members.add': node => node.members.add(2, { address: 'host-2:1' }),
  'members.replace': node => node.members.replace(1, { address: 'host-2:1' }),
  'members.move': node => node.members.move(1, 'host-2:1'),
  'members.remove': node => node.members.remove(1),
};

async function alone(): Promise<{ cluster: NodeCluster; node: Node }> {
  const cluster = new NodeCluster();
  await cluster.found(1);
  const node = cluster.node(1);
  await cluster.run(node.propose(1));
  return { cluster, node };
}

async function failed(): Promise<{ cluster: NodeCluster; node: Node }> {
  const { cluster, node } = await alone();
  node.localRead(machine => {
    machine.apply = (() => Promise.resolve(1)) as never;
  });
  await cluster.run(node.propose(1).catch(() => {}));
  return { cluster, node };
}

test.each(Object.keys(CALLS))('%s() of a closed node is refused, and not applied', async name => {
  const { cluster, node } = await alone();
  await cluster.run(node.close());
  const refusal = { code: 'STOPPED', outcome: 'not-applied' };
  await expect(cluster.run(CALLS[name]!(node))).rejects.toMatchObject(refusal);
});

test('a node without a place says that it waits for one, unless something else ends the call', async () => {
  const cluster = new NodeCluster();
  const node = await cluster.start(1, { with: [1, 2] });
  const codeOf = (call: Promise<unknown>) => cluster.run(call.catch(({ code }) => code));
  const aborted = AbortSignal.abort();
  expect(await codeOf(node.read(() => 1, { timeoutMs: 100 }))).toBe('NO_LEADER');
  expect(await codeOf(node.propose(1, { signal: aborted }))).toBe('ABORTED');
  expect(await codeOf(node.propose(1, { timeout: 100 } as never))).toBe('INVALID_OPTION');
  const waiting = [node.propose(1), node.read(() => 1)].map(codeOf);
  await cluster.run(node.close());
  expect(await Promise.all(waiting)).toEqual(['STOPPED', 'STOPPED']);
  expect(await codeOf(node.propose(1))).toBe('STOPPED');
});

test.each(Object.keys(CALLS))('%s() of a node that has failed says why it has', async name => {
  const { cluster, node } = await failed();
  const message = expect.stringContaining('apply() returned a promise');
  const refusal = { code: 'STOPPED', outcome: 'not-applied', message };
  await expect(cluster.run(CALLS[name]!(node))).rejects.toMatchObject(refusal);
});

test('the changes of a node that has ended are over', async () => {
  const closed = await alone();
  await closed.cluster.run(closed.node.close());
  expect(await closed.cluster.run(closed.node.changes().next())).toMatchObject({ done: true });
  const broken = await failed();
  const more = broken.cluster.run(broken.node.changes().next());
  await expect(more).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
});

test('a member that is being asked for when the node is closed is not waited for', async () => {
  const { cluster, node } = await alone();
  const adding = node.members.add(2, { address: 'host-2:1' });
  const answer = expect(cluster.run(adding)).rejects.toMatchObject({ outcome: 'not-applied' });
  await cluster.run(node.close());
  await answer;
});

test('a node that has ended does not count as a leader, nor as connected', async () => {
  const { cluster, node } = await alone();
  expect(node.metrics()).toMatchObject({ isLeader: 1, hasLeader: 1 });
  await cluster.run(node.close());
  expect(node.metrics()).toMatchObject({ isLeader: 0, hasLeader: 0, peersConnected: 0 });
});

test('a lock that comes while its node is closed is not given out', async () => {
  const { cluster, node } = await alone();
  const lock = node.lock('a');
  const work = node.elect('b', ({ signal }) => {
    return new Promise<void>(resolve => signal.addEventListener('abort', () => resolve()));
  });
  const refused = expect(cluster.run(lock)).rejects.toMatchObject({ code: 'STOPPED' });
  await cluster.run(node.close());
  await refused;
  expect(await cluster.run(work)).toBeUndefined();
});
