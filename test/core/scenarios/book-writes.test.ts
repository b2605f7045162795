// A leader writes the address book by itself: for a cluster of the first release, an upgrade, a member that moved.

import { expect, onTestFinished, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

async function founded(): Promise<NodeCluster> {
  const cluster = new NodeCluster({ clock: stormClock() });
  onTestFinished(() => cluster.close());
  await cluster.found(1, 2, 3, 4);
  await cluster.run((await cluster.leader()).propose(1));
  return cluster;
}

test.each([1, 2])(
  'a change asked of node %i waits for an entry that changes no member',
  async id => {
    const cluster = await founded();
    const leader = await cluster.leader();
    const { address } = leader.members.list()[2]!;
    const write = leader.changeMembership([{ kind: 'addVoter', node: 3, address }]);
    const change = cluster.node(id).changeMembership([{ kind: 'remove', node: 4 }]);
    const [, { voters }] = await cluster.run(Promise.all([write, change]));
    expect(voters).toEqual([1, 2, 3]);
  },
);

test.each([1, 2])(
  'a change asked of node %i is refused when another changes the members first',
  async id => {
    const cluster = await founded();
    const first = (await cluster.leader()).changeMembership([{ kind: 'remove', node: 3 }]);
    const second = cluster.node(id).changeMembership([{ kind: 'remove', node: 4 }]);
    await expect(cluster.run(second)).rejects.toThrow(/MEMBERSHIP_(IN_PROGRESS|CONFLICT)/);
    expect((await cluster.run(first)).voters).toEqual([1, 2, 4]);
  },
);
