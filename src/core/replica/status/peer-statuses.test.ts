import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { stormClock } from '../../../../test/support/storm-seeds.ts';
import { decodeStatusMessage, encodeStatusMessage } from './status-message.ts';

let cluster: NodeCluster;
beforeEach(async () => {
  cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(1, 2, 3);
  await cluster.clock.advance(500);
});
afterEach(() => cluster.close());

/** Asks, waits for the answers, and returns the statuses by id. */
async function statusesAt(id: number) {
  const { inspector } = cluster.node(id);
  inspector.statuses();
  await cluster.clock.advance(600);
  inspector.statuses();
  await cluster.clock.advance(20);
  return new Map(
    inspector.statuses().map(({ status, ageMs }) => [status.id, { ...status, ageMs }]),
  );
}

test('a node gets the status of every member, its own first', async () => {
  const { id: leader } = await cluster.leader();
  const all = await statusesAt(2);
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  expect([...all.keys()][0]).toBe(2);
  for (const id of [1, 2, 3]) {
    const role = id === leader ? 'leader' : 'follower';
    expect(all.get(id)).toMatchObject({ name: `node ${id}`, version, leader, role });
    expect(all.get(id)!.links.map(({ state }) => state)).toEqual(['up', 'up']);
  }
});

test('the last status of a stopped member is kept, and grows old', async () => {
  await statusesAt(1);
  await cluster.stop(2, 3);
  await cluster.clock.advance(5000);
  const all = await statusesAt(1);
  expect(all.get(1)).toMatchObject({ leader: 0, links: [{ state: 'down' }, { state: 'down' }] });
  expect(all.get(3)!.ageMs).toBeGreaterThan(5000);
});

test('the leader passes on the status of a member that this one cannot reach', async () => {
  const { id: leader } = await cluster.leader();
  const [a, b] = [1, 2, 3].filter(id => id !== leader) as [number, number];
  cluster.network.cut(a, b);
  cluster.network.cut(b, a);
  const status = (await statusesAt(a)).get(b)!;
  expect(status.ageMs).toBeLessThan(1000);
  expect(status.links.find(({ to }) => to === a)!.state).toBe('down');
});

test('a status of an unknown shape is left out', async () => {
  const { status } = cluster.node(1).inspector.statuses()[0]!;
  const odd = [null, { ageMs: 0 }, { ageMs: 0, status: { ...status, links: [{}] } }];
  const message = encodeStatusMessage(1, 2, { statuses: [...odd, { ageMs: 0, status }] } as never);
  expect(decodeStatusMessage(message)).toEqual({ statuses: [{ ageMs: 0, status }] });
  expect(decodeStatusMessage(encodeStatusMessage(1, 2, null as never))).toBeNull();
});
