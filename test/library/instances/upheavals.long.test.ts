// What platforms do to a service without asking who is ready, in virtual time.

import { expect, test } from 'vitest';
import { type Node, Service } from './virtual-service.ts';

type End = (node: Node, service: Service) => Promise<unknown>;
/** Gives the instances that run afterwards. */
type Upheaval = (service: Service, old: Node[]) => Promise<Node[]>;

const close: End = node => node.close();
const kill: End = node => node.kill();
const linger: End = async (node, { listed, clock }) => {
  listed.delete(node.instances.find(({ id }) => id === node.id)!.address);
  clock.after(6000, () => void node.close());
};

function open(service: Service, count: number): Promise<Node[]> {
  const opening = Array.from({ length: count }, () => service.open({ foundersMin: 2 }));
  return service.done(Promise.all(opening));
}

function atOnce(end: End, going: number, coming: number): Upheaval {
  return async (service, old) => {
    await service.done(Promise.all(old.slice(0, going).map(node => end(node, service))));
    return [...old.slice(going), ...(await open(service, coming))];
  };
}

function oneASecond(end: End): Upheaval {
  return async (service, old) => {
    const fresh: Node[] = [];
    for (const node of old) {
      fresh.push(...(await open(service, 1)));
      await service.done(end(node, service));
      await service.clock.advance(1000);
    }
    return fresh;
  };
}

function areUnited(nodes: readonly Node[]): boolean {
  return nodes.every(node => node.health().isReady && node.instances.length === nodes.length);
}

async function takeToken(node: Node): Promise<number> {
  await using lock = await node.lock('till');
  return lock.token;
}

/** Seven are written before the upheaval. Tokens have to grow, whatever else is lost. */
async function outcomeOf(count: number, upheaval: Upheaval) {
  const service = new Service();
  const old = await service.start(count, { foundersMin: 2 });
  const { cluster } = old[0];
  const token = await service.done(old[0].propose(7).then(() => takeToken(old[0])));
  const nodes = await upheaval(service, old);
  await service.clock.until(() => areUnited(nodes), 60_000);
  expect(await service.done(takeToken(nodes[0]!))).toBeGreaterThan(token);
  const value = await service.done(nodes[0]!.read(sum => sum.value));
  return { value, isSameCluster: nodes[0]!.cluster === cluster };
}

test.each([
  ['five of eight close at once', 8, atOnce(close, 5, 0)],
  ['nine of twelve close at once', 12, atOnce(close, 9, 0)],
  ['each second one closes and one comes', 5, oneASecond(close)],
  ['each second one is unlisted, to close later, and one comes', 5, oneASecond(linger)],
  ['five new ones take the list from five that close later', 5, atOnce(linger, 5, 5)],
])('the cluster lasts when %s', async (_, count, upheaval) => {
  expect(await outcomeOf(count, upheaval)).toEqual({ value: 7, isSameCluster: true });
});

test.each([
  ['three of five are killed and replaced', 5, atOnce(kill, 3, 3)],
  ['one of two is killed and replaced', 2, atOnce(kill, 1, 1)],
  ['each second one is killed and one comes', 5, oneASecond(kill)],
])('the state lasts when %s', async (_, count, upheaval) => {
  expect(await outcomeOf(count, upheaval)).toMatchObject({ value: 7 });
});

test('tokens go on growing when all instances end before the next ones start', async () => {
  expect(await outcomeOf(5, atOnce(close, 5, 5))).toEqual({ value: 0, isSameCluster: false });
});

test.each([100, 500, 1500])(
  'instances that start %i ms apart found one cluster, and know its members when they are ready',
  async gapMs => {
    const service = new Service();
    const seen: Promise<{ cluster: number; members: number }>[] = [];
    for (; seen.length < 5; await service.clock.advance(gapMs)) {
      const node = await service.done(service.open({}));
      const look = () => ({ cluster: node.cluster, members: node.members.list().length });
      seen.push(node.ready.then(look));
    }
    const views = await service.done(Promise.all(seen));
    expect(new Set(views.map(({ cluster }) => cluster)).size).toBe(1);
    expect(Math.min(...views.map(({ members }) => members))).toBeGreaterThanOrEqual(3);
  },
);
