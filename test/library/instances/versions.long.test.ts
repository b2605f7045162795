import { expect, test } from 'vitest';
import { type Node, Service, Sum } from './virtual-service.ts';

const THREE = { voters: 3 } as const;
const AHEAD = { code: 'VERSION_AHEAD', outcome: 'not-applied' };
const updated = () => ({
  ...THREE,
  machine: Object.assign(new Sum(), { commandVersion: 2, versionOf: () => 2 }),
});

async function startUpdated(service: Service): Promise<Node> {
  const nodes = await service.done(Promise.all([1, 2, 3, 4].map(() => service.open(updated()))));
  await service.done(Promise.all(nodes.map(({ ready }) => ready)));
  await service.clock.advance(500);
  return nodes[0]!;
}

test('a new command that is proposed before its instance has entered spares the old release', async () => {
  const service = new Service();
  const old = await service.start(4, THREE);
  const early = service.open(updated()).then(node => node.propose(1));
  const answer = await service.done(early.catch(error => error));
  await service.clock.advance(1000);
  expect(old.filter(node => node.health().isLive).length).toBe(4);
  expect(answer).toMatchObject(AHEAD);
});

test('new commands go on while an instance of the same release enters', async () => {
  const service = new Service();
  service.delayMs = 10;
  const node = await startUpdated(service);
  const first = service.open(updated()).then(added => added.ready.then(() => added.propose(1)));
  await service.clock.until(() => node.instances.length === 5);
  expect((await service.done(Promise.all([first, node.propose(1)]))).sort()).toEqual([1, 2]);
});

test('a new version of commands waits for the last old learner', async () => {
  const service = new Service();
  const keepers = await service.start(4, THREE);
  const [old] = await service.start(1, THREE);
  const node = await startUpdated(service);
  await service.done(Promise.all(keepers.map(keeper => keeper.close())));
  expect(node.instances).toContainEqual(expect.objectContaining({ id: old.id, votes: false }));
  await expect(node.propose(1)).rejects.toThrow(`${old.id}`);
  await service.done(old.close());
  await service.clock.advance(500);
  expect(await service.done(node.propose(1))).toBe(1);
});

test('an older release that could not inherit the state is never ready', async () => {
  const service = new Service();
  const node = await startUpdated(service);
  await service.done(node.propose(1));
  const old = await service.done(service.open(THREE));
  await expect(service.done(old.ready)).rejects.toThrow('version 2');
});

test.each([
  ['the same release', updated, 1],
  ['an older release', () => THREE, 'VERSION_AHEAD'],
])('a session waits for the versions of the next cluster: %s', async (_, options, expected) => {
  const service = new Service();
  const nodes = await service.done(Promise.all([1, 2, 3].map(() => service.open(updated()))));
  await service.done(Promise.all(nodes.map(({ ready }) => ready)));
  const session = nodes[0]!.session();
  await service.done(Promise.all(nodes.slice(1).map(node => node.kill())));
  await service.clock.until(() => nodes[0]!.cluster === 0);
  const answer = session.propose(1, { trace: { traceparent: 't' } }).catch(error => error.code);
  const next = await service.done(Promise.all([1, 2].map(() => service.open(options()))));
  expect(await service.done(answer)).toBe(expected);
  await service.clock.advance(1000);
  expect(next.map(node => node.health().isReady)).toEqual([true, true]);
});

test('a new command that waits for a leader is not carried into a cluster of an older release', async () => {
  const service = new Service();
  const nodes = await service.done(Promise.all([1, 2, 3].map(() => service.open(updated()))));
  await service.done(Promise.all(nodes.map(({ ready }) => ready)));
  await service.done(Promise.all(nodes.slice(1).map(node => node.kill())));
  await service.clock.advance(4000);
  const answer = nodes[0]!.propose(1, { timeoutMs: 30_000 }).catch(error => error.outcome);
  const next = await service.done(Promise.all([1, 2].map(() => service.open(THREE))));
  await service.clock.advance(10_000);
  expect(next.map(node => node.health().problem)).toEqual([null, null]);
  expect(await service.done(answer)).toBe('not-applied');
});

test('a session goes on after more refused commands than its window holds', async () => {
  const service = new Service();
  await service.start(3, THREE);
  const machine = Object.assign(new Sum(), { commandVersion: 2, versionOf: Number });
  const session = (await service.start(1, { ...THREE, machine }))[0].session();
  const refused = Array.from({ length: 100 }, () => session.propose(2).catch(error => error.code));
  expect(await service.done(session.propose(1))).toBe(1);
  expect(new Set(await Promise.all(refused))).toEqual(new Set(['VERSION_AHEAD']));
});
