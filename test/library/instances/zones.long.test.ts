import { expect, test } from 'vitest';
import { type Node, Service } from './virtual-service.ts';

/** Each letter is an instance in that zone. The groups between spaces start one after the other. */
async function startZones(service: Service, plan: string, voters: 3 | 5): Promise<Node[]> {
  const nodes: Node[] = [];
  for (const group of plan.split(' ')) {
    const opened = [...group].map(zone => service.open({ zone, voters }));
    nodes.push(...(await service.done(Promise.all(opened))));
    await service.done(Promise.all(nodes.map(({ ready }) => ready)));
    await service.clock.advance(2000);
  }
  return nodes;
}

function votesByZone({ instances }: Node): number[] {
  const zones = [...new Set(instances.map(({ zone }) => zone))];
  return zones.map(zone => instances.filter(one => one.votes && one.zone === zone).length).sort();
}

function zoneOf(node: Node): string {
  return node.instances.find(({ id }) => id === node.id)!.zone;
}

test.each([
  ['aaaaabbcc', 5, [1, 2, 2]],
  ['aaaaa b c', 3, [1, 1, 1]],
] as const)("zones %s with %i votes outlive the leader's zone", async (plan, voters, votes) => {
  const service = new Service();
  const nodes = await startZones(service, plan, voters);
  const leader = nodes.find(node => node.isLeader)!;
  const { cluster } = leader;
  expect(votesByZone(leader)).toEqual(votes);
  await service.done(leader.propose(7));
  const lost = nodes.filter(node => zoneOf(node) === zoneOf(leader));
  await service.done(Promise.all(lost.map(node => node.kill())));
  await service.clock.advance(8000);
  const survivor = nodes.find(node => !lost.includes(node))!;
  expect([await service.done(survivor.propose(1)), survivor.cluster]).toEqual([8, cluster]);
});

test.each([
  ['abcd', 5, [0, 1, 1, 1]],
  ['aaabc', 5, [1, 1, 3]],
] as const)('zones %s with at most %i votes get %j', async (plan, voters, votes) => {
  const [node] = await startZones(new Service(), plan, voters);
  expect(votesByZone(node!)).toEqual(votes);
});
