// Nodes lose power at random moments of a restore. They must end as one cluster with the backup's state.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { seededRandom, VirtualClock } from '../../support/virtual-clock.ts';

const IDS = [1, 2, 3];
const SAMPLE = readFileSync(
  new URL('../../compat/samples/backups/format-1.kbackup', import.meta.url),
);
const SEEDS = Number(process.env['KONTIKI_RESTORE_SEEDS'] ?? 12);

test.each(Array.from({ length: SEEDS }, (_, i) => i + 1))('seed %i', async seed => {
  const random = seededRandom(seed);
  const cluster = new NodeCluster({ clock: new VirtualClock(1_800_000_000_000) }, seed);
  const store = new MemoryBackups();
  store.saved = [SAMPLE];
  const start = (id: number) => cluster.start(id, { with: IDS, options: { backups: { store } } });
  const identities = new Set<number>();
  for (const id of IDS) await start(id);
  for (let crashes = 0; crashes < 6; crashes++) {
    for (let steps = random() * 6; steps > 0; steps--)
      await (random() < 0.6 ? cluster.clock.turn() : cluster.clock.advance(random() * 3));
    for (const node of cluster.nodes.values()) identities.add(node.cluster);
    const id = random() < 0.6 ? 1 : IDS[Math.floor(random() * IDS.length)]!;
    const disk = cluster.backup(id);
    await cluster.run(cluster.node(id).kill());
    cluster.putBack(id, disk);
    await start(id);
  }
  for (const node of cluster.nodes.values()) {
    expect(await cluster.run(node.ready.then(() => node.read(({ value }) => value)))).toBe(42);
    identities.add(node.cluster);
  }
  identities.delete(0);
  expect(identities.size).toBe(1);
  expect(cluster.log.filter(line => / error /.test(line))).toEqual([]);
});
