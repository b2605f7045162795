// State that outlives all instances, and services of one or two, in virtual time.

import { readFileSync } from 'node:fs';
import { assert, expect, test } from 'vitest';
import { Store } from './memory-store.ts';
import { type Node, Service, Sum } from './virtual-service.ts';

function setUp() {
  const service = new Service();
  const store = new Store();
  const errors = [] as string[];
  const logger = { error: (text: string) => void errors.push(text) };
  const options = {
    anyReplicaCount: true,
    checkpoint: { store: store.connect(), everyMs: 10_000 },
    logger,
  };
  const closeAll = (nodes: Node[]) => service.done(Promise.all(nodes.map(node => node.close())));
  const sumOn = (node: Node) => service.done(node.read(({ value }) => value));
  return { service, store, errors, options, closeAll, sumOn };
}

test('a graceful stop of all loses no write, due time or pause, and tokens keep growing', async () => {
  const { service, errors, options, closeAll, sumOn } = setUp();
  const dues: number[] = [];
  const addJobs = (node: Node) => {
    const every = { cron: '* * * * * *', missed: 'run-all' } as const;
    node.schedule('job', every, run => void dues.push(run.due.getTime()));
    node.schedule('paused', every, () => {});
  };
  const old = await service.start(3, options);
  old.forEach(addJobs);
  await service.clock.advance(2500);
  await service.done(old[0].schedules.pause('paused'));
  const lock = await service.done(old[1].lock('turn'));
  await service.done(old[1].map('stock').set('apples', 7));
  await service.done(old[1].propose(5));
  await closeAll(old);
  await service.clock.advance(5000);

  const [node] = await service.start(1, options);
  addJobs(node);
  await service.clock.advance(3000);
  expect(await sumOn(node)).toBe(5);
  expect(await service.done(node.map('stock').get('apples'))).toBe(7);
  expect((await service.done(node.lock('turn'))).token).toBeGreaterThan(lock.token);
  const paused = (await service.done(node.schedules.list())).find(({ name }) => name === 'paused');
  expect(paused?.isPaused).toBe(true);
  expect(dues.length).toBeGreaterThan(10);
  expect(dues).toEqual(dues.map((_, i) => dues[0]! + 1000 * i));
  expect(errors).toEqual([]);
});

test('the renewals of a lock cause no checkpoint', async () => {
  const { service, options } = setUp();
  const [node] = await service.start(1, options);
  await service.done(node.lock('turn'));
  await service.clock.advance(11_000);
  const { checkpoints } = node.metrics();
  await service.clock.advance(60_000);
  expect(node.metrics().checkpoints).toBe(checkpoints);
});

test('a crash does not repeat a finished run', async () => {
  const { service, options } = setUp();
  const keys: string[] = [];
  for (let life = 1; life <= 3; life++) {
    const [node] = await service.start(1, options);
    node.schedule('job', { cron: '* * * * *', missed: 'run-all' }, run => void keys.push(run.key));
    await service.clock.until(() => keys.length >= life, 70_000);
    await service.clock.advance(100);
    await service.done(node.kill());
  }
  expect(new Set(keys).size).toBe(3);
});

test('a late save of an earlier cluster does not replace the checkpoint of the next', async () => {
  const { service, store, options } = setUp();
  const [old] = await service.start(1, options);
  let land = () => {};
  store.gate = () => new Promise(resolve => void (land = resolve));
  await service.done(old.propose(1));
  await service.clock.advance(11_000);
  await service.done(old.kill());
  store.gate = async () => {};
  await service.start(1, options);
  const { newest } = store;
  land();
  await service.clock.advance(100);
  expect(store.newest).toBe(newest);
});

test('the last instance keeps its address until its state is saved', async () => {
  const { service, store, options, sumOn } = setUp();
  const [old] = await service.start(1, options);
  await service.done(old.propose(3));
  store.gate = () => new Promise(resolve => service.clock.after(12_000, resolve));
  const closed = old.close();
  await service.clock.until(() => !old.health().isLive, 5000);
  store.gate = async () => {};
  const [next] = await service.start(1, options);
  await service.done(closed);
  expect(await sumOn(next)).toBe(3);
});

test('a failing or hanging save is reported, and blocks no call', async () => {
  const { service, store, errors, options } = setUp();
  const checkpoint = { ...options.checkpoint, timeoutMs: 3000 };
  const [node] = await service.start(1, { ...options, checkpoint });
  store.gate = () => Promise.reject(new Error('disk full'));
  await service.done(node.propose(0));
  await service.clock.advance(10_000);
  expect(errors.at(-1)).toMatch(/checkpoint was not saved.*disk full/);
  store.gate = () => new Promise(() => {});
  await service.clock.advance(10_500);
  expect(await service.done(node.propose(1))).toBe(1);
  await service.clock.advance(3000);
  expect(errors.at(-1)).toContain('within 3000 ms (checkpoint.timeoutMs)');
  expect(node.health()).toMatchObject({ isReady: true, alarms: [errors.at(-1)] });
  store.gate = async () => {};
  await service.clock.until(() => node.health().alarms === undefined, 20_000);
  await service.done(node.close());
});

test.each([
  ['is damaged', (bytes: Buffer) => bytes.subarray(0, -1), 'cut short'],
  ['is not returned', () => undefined, 'must return bytes'],
])('a checkpoint that %s blocks an empty start until it is repaired', async (_, spoil, text) => {
  const { service, store, options, closeAll, sumOn } = setUp();
  const [old] = await service.start(1, options);
  await service.done(old.propose(4));
  await closeAll([old]);
  const { load } = store;
  store.load = async () => spoil(store.newest!.bytes) as Buffer;
  const nodes = await service.done(Promise.all([service.open(options), service.open(options)]));
  await service.clock.advance(20_000);
  for (const node of nodes) expect(node.health().problem).toContain(text);
  store.load = load;
  await service.done(nodes[1].ready);
  expect(await sumOn(nodes[1])).toBe(4);
});

test('the stored sample of a checkpoint opens', async () => {
  const { service, store, options, sumOn } = setUp();
  const bytes = readFileSync(
    new URL('../../compat/samples/backups/checkpoint-1.kbackup', import.meta.url),
  );
  store.newest = { generation: 0, index: 0, bytes };
  const [node] = await service.start(1, options);
  expect(await sumOn(node)).toBe(5);
  expect(await service.done(node.map('stock').get('apples'))).toBe(7);
  const paused = (await service.done(node.schedules.list())).filter(({ isPaused }) => isPaused);
  expect(paused.map(({ name }) => name)).toEqual(['paused']);
});

test('a service does not start from the checkpoint of another, or from one that it cannot restore', async () => {
  const { service, options, closeAll } = setUp();
  await closeAll(await service.start(1, { ...options, cluster: 'a' }));
  const other = await service.done(service.open({ ...options, cluster: 'b' }));
  await service.clock.advance(4000);
  expect(other.health().problem).toContain('checkpoint of the service "a", and this is "b"');
  await closeAll([other]);
  const machine = new Sum();
  machine.restore = () => assert.fail('bad shape');
  const broken = await service.done(service.open({ ...options, cluster: 'a', machine }));
  await expect(service.done(broken.ready)).rejects.toThrow(
    /restore\(\).* the checkpoint.*bad shape/,
  );
});

test.each([
  ['does not wait', async () => {}, false],
  ['waits, if its saves fail,', () => Promise.reject(new Error('disk full')), true],
])('the last instance %s for a listed pod that has not started', async (_, gate, waits) => {
  const { service, store, options, closeAll } = setUp();
  store.gate = gate;
  service.listed.add('starting:1');
  const nodes = await service.start(1, { ...options, handOverMs: 5000 });
  const from = service.clock.now();
  await closeAll(nodes);
  expect(service.clock.now() - from >= 5000).toBe(waits);
});

test('a store that ignores the condition is reported', async () => {
  const { service, store, errors, options } = setUp();
  const { save } = store;
  store.save = async (...args) => void (await save(...args)) as never;
  await service.done(service.open(options));
  await service.clock.advance(5000);
  expect(errors[0]).toContain('return true or false');
});

test('the survivor of two has the state, and gets the lock soon after its time to live', async () => {
  const service = new Service();
  const nodes = await service.start(2, { anyReplicaCount: true, lostAfterMs: 30_000 });
  const [leader, survivor] = nodes[0].isLeader ? nodes : [nodes[1], nodes[0]];
  await service.done(leader.propose(2));
  await service.done(leader.lock('turn', { ttlMs: 10_000 }));
  await service.clock.advance(500);
  await service.done(leader.kill());
  const killedAt = service.clock.now();
  await service.done(survivor.lock('turn'));
  expect(service.clock.now() - killedAt).toBeGreaterThan(10_000);
  expect(service.clock.now() - killedAt).toBeLessThan(15_000);
  expect(survivor.localRead(({ value }) => value)).toBe(2);
});

test('localRead() works on the seventh instance', async () => {
  const service = new Service();
  const nodes = await service.start(7);
  expect(nodes.map(node => node.localRead(({ value }) => value))).toEqual(Array(7).fill(0));
});
