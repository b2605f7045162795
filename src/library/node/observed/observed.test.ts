import { expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import type { ApplyContext } from '../interfaces/state-machine.ts';
import { openMetrics } from '../runtime/open-metrics.ts';

const TRACE = {
  traceparent: '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01',
  tracestate: 'vendor=1',
};

test('a node is ready while it has a leader, and says why when it is not', async () => {
  const cluster = new NodeCluster();
  const alone = await cluster.start(1, { with: [1, 2, 3] });
  expect(alone.health()).toMatchObject({ isLive: true, isReady: false });
  expect(alone.health().problem).toContain('waiting to join a cluster');
  for (const id of [2, 3]) await cluster.start(id, { with: [1, 2, 3] });
  await cluster.run(alone.ready);
  await cluster.clock.until(() => alone.health().isReady);
  expect(alone.health()).toEqual({ isLive: true, isReady: true, problem: null });
  cluster.network.isolate(1);
  await cluster.clock.until(() => alone.leader === 0);
  const problem =
    'no leader is known, and this node cannot reach node 2 (the link is cut), node 3 (the link is cut)';
  expect(alone.health()).toEqual({ isLive: true, isReady: false, problem });
  cluster.network.healAll();
  await cluster.stop(1);
  expect(alone.health()).toMatchObject({ isLive: false, isReady: false });
  await cluster.close();
});

test('numbers count what was asked, and read as OpenMetrics', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const leader = await cluster.leader();
  await cluster.run(leader.propose(1));
  await expect(cluster.run(leader.propose(1, { lock: { name: 'a', token: 1 } }))).rejects.toThrow();
  const metrics = leader.metrics();
  expect(metrics).toMatchObject({ isLeader: 1, hasLeader: 1, proposals: 2, proposalsFailed: 1 });
  expect(metrics.peersConnected).toBe(2);
  const text = openMetrics(...cluster.nodes.values());
  expect(text).toContain(`\nkontiki_node_proposals_total{node="${leader.id}"} 2\n`);
  expect(text.endsWith('\n# EOF\n')).toBe(true);
  // Each family once, whatever the number of nodes.
  const families = text.match(/^# TYPE \S+/gm)!;
  expect(new Set(families).size).toBe(families.length);
  await cluster.close();
});

test('a trace context reaches apply() and changes() on every node, also under a lock and in a session', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const seen: unknown[] = [];
  for (const node of cluster.nodes.values()) {
    node.localRead(counter => {
      const { apply } = counter;
      counter.apply = (step: number, context?: ApplyContext) => {
        seen.push(context!.trace);
        return apply(step);
      };
    });
  }
  const changes = cluster.node(2).changes();
  const lock = await cluster.run(cluster.node(1).lock('a'));
  await cluster.run(cluster.node(1).propose(1, { trace: TRACE, lock }));
  await cluster.run(cluster.node(1).propose(1, { trace: { traceparent: 'nonsense' } }));
  await cluster.run(cluster.node(1).session().propose(1, { trace: TRACE }));
  await cluster.clock.until(() => seen.length === 9);
  expect(seen.filter(trace => trace !== undefined)).toEqual(Array(6).fill(TRACE));
  const first = await changes.next();
  const second = await changes.next();
  expect(first.value!.trace).toEqual(TRACE);
  expect('trace' in second.value!).toBe(false);
  await cluster.run(lock.release());
  await cluster.close();
});
