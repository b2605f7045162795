// Safeguards that embedded nodes share with the server.

import { describe, expect, test } from 'vitest';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

describe('with one of three nodes dead', () => {
  async function degraded() {
    const cluster = new NodeCluster({ clock: stormClock() });
    await cluster.found(1, 2, 3);
    const leader = await cluster.leader();
    await cluster.run(leader.propose(1));
    const [dead, healthy] = [...cluster.nodes.values()].filter(node => node !== leader);
    await cluster.run(dead!.kill());
    await cluster.clock.advance(1000);
    return { cluster, leader, dead: dead!, healthy: healthy! };
  }

  test('the removal of a running node is refused, and that of the dead one is not', async () => {
    const { cluster, leader, dead, healthy } = await degraded();
    for (const caller of [leader, healthy]) {
      for (const { id } of [leader, healthy]) {
        await expect(cluster.run(caller.members.remove(id))).rejects.toMatchObject({
          code: 'MEMBERSHIP_INVALID',
          outcome: 'not-applied',
          message: expect.stringContaining(`node ${dead.id} can't be reached`),
        });
      }
    }
    expect(await cluster.run(leader.propose(1))).toBe(2);
    await cluster.run(healthy.members.remove(dead.id));
    expect(healthy.members.list()).toHaveLength(2);
    await cluster.close();
  });

  test('a removal waits briefly for the missing node', async () => {
    const { cluster, leader, dead, healthy } = await degraded();
    const removal = leader.members.remove(healthy.id);
    await cluster.start(dead.id);
    await cluster.run(removal);
    expect(leader.members.list()).toHaveLength(2);
    await cluster.close();
  });

  test('`force` skips the check, and the cluster stops until the dead node returns', async () => {
    const { cluster, leader, dead, healthy } = await degraded();
    const removal = leader.members.remove(healthy.id, { force: true });
    await expect(cluster.run(removal)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(leader.leader).toBe(0);
    await cluster.start(dead.id);
    await cluster.leader();
    await cluster.close();
  });
});

test.each([
  [{}, false],
  [{ runJobs: true }, true],
])('a rehearsal with the options %j runs jobs: %s', async (options, runs) => {
  const cluster = new NodeCluster({ clock: stormClock() });
  const backups = { store: new MemoryBackups(), rehearsal: true };
  const node = await cluster.start(1, { options: { backups, ...options } });
  let hasRun = false;
  node.schedule('mail', { everyMs: 1000 }, () => (hasRun = true));
  await cluster.clock.advance(8000);
  expect(hasRun).toBe(runs);
  await cluster.close();
});
