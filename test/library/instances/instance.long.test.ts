import { expect, test } from 'vitest';
import { type Node, Service, type Sum } from './virtual-service.ts';

const votes = (node: Node) => node.instances.find(({ id }) => id === node.id)!.votes;

test('every call works on an instance without a vote, which has links to voters only', async () => {
  const service = new Service();
  const nodes = await service.start(5, { voters: 3, zone: 'north' });
  const node = nodes.find(one => !votes(one))!;
  const calls = async () => [
    await node.propose(1),
    await node.session().propose(2),
    await node.read(({ value }) => value),
    await node
      .map('m')
      .set('k', 4)
      .then(() => nodes[0].map('m').get('k')),
    await node.elect('e', lock => node.propose(2, { lock })),
    await new Promise(resolve =>
      node.schedule('s', { cron: '* * * * * *' }, run => resolve(run.attempt)),
    ),
  ];
  expect(await service.done(calls())).toEqual([1, 3, 3, 4, 5, 1]);
  expect(node.report().links).toHaveLength(3);
  expect(node.instances[0]).toMatchObject({ zone: 'north', since: new Date(1_800_000_000_000) });
  await expect(node.members.remove(node.id)).rejects.toThrow(
    'manage their membership automatically',
  );
});

test('all voters close at once, and the last waits for an instance that is starting', async () => {
  const service = new Service();
  const old = await service.start(3);
  await service.done(old[0].propose(7));
  service.listed.add('host4:1');
  const closed = Promise.all(old.map(node => node.close()));
  await service.clock.advance(5000);
  const [successor] = await service.start(1);
  await service.done(closed);
  expect(await service.done(successor.propose(1))).toBe(8);
  await expect(old[0].propose(1)).rejects.toMatchObject({ code: 'STOPPED' });
});

test('calls before the founding are answered in their order, also on the founder', async () => {
  const service = new Service();
  const node = await service.done(service.open({ foundersMin: 1 }));
  const calls = [node.propose(1), node.propose(2), node.read(() => 'read')];
  expect(await service.done(Promise.all(calls))).toEqual([1, 3, 'read']);
});

test('a lone instance waits for a successor that was listed just before close()', async () => {
  const service = new Service();
  const [old] = await service.start(1, { foundersMin: 1 });
  await service.done(old.propose(7));
  await service.clock.advance(2000);
  service.listed.add('host2:1');
  void old.close();
  await service.clock.advance(2000);
  const [successor] = await service.start(1, { foundersMin: 1 });
  expect(await service.done(successor.propose(1))).toBe(8);
});

test('a survivor that closes hands its state to new instances first', async () => {
  const service = new Service();
  const [survivor, ...others] = await service.start(3);
  await service.done(survivor.propose(7));
  await service.done(Promise.all(others.map(node => node.kill())));
  await service.clock.advance(9000);
  const [successor] = await service.done(Promise.all([1, 2, 3].map(() => service.open({}))));
  await service.clock.advance(500);
  await service.done(survivor.close());
  expect(await service.done(successor!.propose(1))).toBe(8);
});

test('a survivor that closes looks at its source once more, and waits for newcomers', async () => {
  const service = new Service();
  const [survivor, ...others] = await service.start(3);
  await service.done(survivor.propose(7));
  await service.done(Promise.all(others.map(node => node.kill())));
  await service.clock.advance(9000);
  service.listed.add('host4:1');
  void survivor.close();
  await service.clock.advance(2000);
  const [successor] = await service.start(3);
  expect(await service.done(successor.propose(1))).toBe(8);
});

test('an instance that yields brings the schedules that the older cluster lacks', async () => {
  const service = new Service();
  const seenByOlder = ['host1:1'];
  const seen = ['host2:1'];
  const [older] = await service.start(1, { foundersMin: 1, instances: () => seenByOlder });
  const [younger] = await service.start(1, { foundersMin: 1, instances: () => seen });
  older.schedule('both', { cron: '1 1 * * *' }, () => {});
  await service.clock.advance(100);
  for (const name of ['both', 'own', 'paused', 'removed'])
    younger.schedule(name, { cron: '2 2 * * *' }, () => {});
  await service.done(younger.schedules.remove('removed'));
  for (const name of ['both', 'paused']) await service.done(younger.schedules.pause(name));
  seen.push('host1:1');
  seenByOlder.push('host2:1');
  await service.clock.advance(6000);
  expect(await service.done(older.schedules.list())).toMatchObject([
    // The definition that appeared last is in effect, as in any cluster with two releases.
    { name: 'both', cron: '2 2 * * *', isPaused: false },
    { name: 'own', isPaused: false },
    { name: 'paused', isPaused: true },
  ]);
});

test('close() ends after handOverMs when no successor comes', async () => {
  const service = new Service();
  const warnings: string[] = [];
  const [node] = await service.start(1, {
    foundersMin: 1,
    handOverMs: 3000,
    logger: { warn: text => warnings.push(text) },
  });
  service.listed.add('never:1');
  await service.clock.advance(1500);
  await service.done(node.close());
  expect(warnings).toEqual([expect.stringContaining('within 3000 ms')]);
});

test('a survivor of a total loss brings its state; its holder is told, and its waiter goes on', async () => {
  const service = new Service();
  const [survivor, ...others] = await service.start(3);
  await service.done(survivor.propose(7));
  const held = await service.done(survivor.lock('a', { ttlMs: 600_000 }));
  const next = survivor.lock('a', { waitMs: Number.POSITIVE_INFINITY });
  await service.done(Promise.all(others.map(node => node.kill())));
  const [fresh] = await service.start(2);
  expect(held.signal.reason).toMatchObject({ code: 'LOCK_LOST' });
  await service.done(held.release());
  expect((await service.done(next)).token).toBeGreaterThan(held.token);
  expect(await service.done(fresh.read(({ value }) => value))).toBe(7);
});

test('the lock of a holder that was lost with its cluster is free after its ttlMs', async () => {
  const service = new Service();
  const [survivor, ...others] = await service.start(3);
  await service.done(others[0].lock('a', { ttlMs: 30_000 }));
  await service.clock.advance(500);
  await service.done(Promise.all(others.map(node => node.kill())));
  await service.start(2);
  const early = survivor.lock('a', { waitMs: 0 });
  await expect(service.done(early)).rejects.toMatchObject({ code: 'LOCK_HELD' });
  await service.done(survivor.lock('a', { waitMs: 32_000 }));
});

test('two clusters that meet both say so, end their locks, and go on as the older with higher tokens', async () => {
  const service = new Service();
  const heard: unknown[] = [];
  let isApart = true;
  const sideOf = (own: string) => ({
    instances: () => (isApart ? [own] : [...service.listed]),
    foundersMin: 1,
    logger: { error: (text: string) => heard.push(`${own} ${text.slice(0, 12)}`) },
    onYield: ({ value }: Sum) => void heard.push(value),
  });
  const [older] = await service.start(1, sideOf('host1:1'));
  const [younger] = await service.start(1, sideOf('host2:1'));
  await service.done(Promise.all([older.propose(1), younger.propose(2)]));
  const locks = await service.done(Promise.all([older.lock('a'), younger.lock('a')]));
  isApart = false;
  await service.clock.until(() => locks.every(({ signal }) => signal.aborted));
  expect(heard).toEqual(
    expect.arrayContaining(['host1:1 two clusters', 'host2:1 two clusters', 2]),
  );
  expect((await service.done(younger.lock('a'))).token).toBeGreaterThan(locks[1].token);
  expect(await service.done(younger.read(({ value }) => value))).toBe(1);
});

test('an instance that was cut off until it was removed comes back by itself', async () => {
  const service = new Service();
  const [one, away] = await service.start(4);
  service.network.isolate(away.id);
  await service.clock.until(() => one.instances.length === 3);
  await service.done(one.propose(5));
  service.network.healAll();
  expect(await service.done(away.session().propose(1))).toBe(6);
});

test.each([
  ['throws', () => Promise.reject(new Error('no name server')), 'no name server'],
  ['hangs', () => new Promise<never>(() => {}), 'no answer in time'],
  ['gives hosts without ports', () => ['host1'], "did not return a list of 'host:port'"],
  ['lists too few', () => ['host1:1'], 'needs 3 instances, and only'],
])('an instance whose source %s stays up and says so', async (_, instances, text) => {
  const service = new Service();
  const node = await service.done(service.open({ instances }));
  await service.clock.advance(11_000);
  expect(node.health()).toMatchObject({ isLive: true, problem: expect.stringContaining(text) });
  await service.done(node.close());
  await expect(node.ready).rejects.toThrow(text);
});
