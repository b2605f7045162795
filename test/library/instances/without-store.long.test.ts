// The protection against two clusters that instances have without a lease, in virtual time.

import { expect, test } from 'vitest';
import { Service } from './virtual-service.ts';

function setUp() {
  const errors: string[] = [];
  const logger = { error: (text: string) => void errors.push(text) };
  return { service: new Service(), errors, options: { logger, anyReplicaCount: true } };
}

test('a listed address that is left out for long is an alarm until it is unlisted', async () => {
  const { service, errors, options } = setUp();
  service.listed.add('rejected:1');
  const [node] = await service.start(1, options);
  await service.clock.advance(20_000);
  expect(errors).toEqual([]);
  await service.clock.advance(60_000);
  expect(errors).toEqual([
    expect.stringContaining('refuse connections: rejected:1'),
    expect.stringMatching(/^problem INSTANCES_LEFT_OUT/),
  ]);
  expect(node.health().alarms).toEqual([errors[0]]);
  service.listed.delete('rejected:1');
  await service.clock.advance(2000);
  expect(node.health().alarms).toBeUndefined();
});

test.each(['older', 'younger'] as const)(
  'two clusters stay apart if only the %s lists the other',
  async side => {
    const { service, options } = setUp();
    const lists = { older: ['host1:1'], younger: ['host2:1'] };
    const [older] = await service.start(1, { ...options, instances: () => lists.older });
    const [younger] = await service.start(1, { ...options, instances: () => lists.younger });
    const before = [older.cluster, younger.cluster];
    lists[side] = ['host1:1', 'host2:1'];
    await service.clock.advance(20_000);
    expect([older.cluster, younger.cluster]).toEqual(before);
    expect(older.health().alarms?.join()).toContain('split brain');
  },
);

test("a new instance at an address on another deployment's old list joins its own cluster", async () => {
  const { service, options } = setUp();
  const [production] = await service.start(1, { ...options, instances: ['host1:1', 'host3:1'] });
  const list = ['host2:1'];
  const staging = { ...options, instances: () => list };
  const [first] = await service.start(1, staging);
  list.pop();
  const second = await service.done(service.open(staging));
  await service.clock.advance(5000);
  list.push('host2:1', 'host3:1');
  await service.clock.advance(10_000);
  expect(second.cluster).toBe(first.cluster);
  expect(production.instances).toHaveLength(1);
});

test('an orderly stop reports no lost voters, even if the leader exits before the others learn of their removal', async () => {
  const { service, errors, options } = setUp();
  service.delayMs = 2;
  const nodes = await service.start(3, {
    ...options,
    instances: ['host1:1', 'host2:1', 'host3:1'],
  });
  const closed = Promise.all(nodes.map(node => node.close()));
  // The first leader hands over when it begins to stop.
  const remover = () =>
    nodes.find(node => node.isLeader && node.report().raft.config.outgoing.length > 0);
  for (let ms = 0; ms < 1000 && remover() === undefined; ms++) await service.clock.advance(1);
  const leader = remover()!;
  await service.clock.advance(3);
  await service.done(leader.kill());
  await service.done(closed);
  expect(errors).toEqual([]);
});
