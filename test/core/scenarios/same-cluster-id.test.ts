import { expect, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

test('a refusal explains why two clusters with one id are not the same', async () => {
  const cluster = new NodeCluster({ clock: stormClock() });
  for (const id of [1, 2]) await cluster.run((await cluster.start(id, { with: [id] })).ready);
  const adding = cluster.node(1).members.add(2, { address: cluster.address(2) });
  await expect(cluster.run(adding)).rejects.toThrow(
    'belongs to cluster 1, this node to cluster 1: two clusters with the same id',
  );
  await cluster.close();
});
