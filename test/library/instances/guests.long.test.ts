import { beforeEach, expect, test } from 'vitest';
import { type Node, Service, Sum, sendOldSnapshots } from './virtual-service.ts';

beforeEach(sendOldSnapshots);

const THREE = { voters: 3 } as const;
const isGuest = (node: Node) => node.instances.find(({ id }) => id === node.id)!.isGuest;

/** Three voters and a spare that hold a 7, and a guest. */
async function withGuest() {
  const service = new Service();
  const keepers = await service.start(4, THREE);
  await service.done(keepers[0].propose(7));
  const machine = new Sum();
  const [guest] = await service.start(1, { ...THREE, machine });
  expect([...keepers, guest].filter(isGuest)).toEqual([guest]);
  return { service, keepers, guest, machine, leader: keepers.find(node => node.isLeader)! };
}

test('a guest writes, locks and runs schedules without a log or a state', async () => {
  const { service, guest, machine, leader } = await withGuest();
  const session = guest.session();
  const calls = async () => [
    await guest.propose(1),
    await session.propose(1).finally(() => session.close()),
    await guest.elect('e', lock => guest.propose(1, { lock })),
    await guest.propose(1, { lock: { name: 'free', token: 1 } }).catch(error => error.code),
    await guest
      .map('m')
      .set('k', 4)
      .then(() => leader.map('m').get('k')),
    await new Promise(resolve =>
      guest.schedule('s', { cron: '* * * * * *' }, run => resolve(run.attempt)),
    ),
    (await guest.schedules.list()).length,
  ];
  expect(await service.done(calls())).toEqual([8, 9, 10, 'LOCK_LOST', 4, 1, 1]);
  expect([machine.value, guest.report().raft.last.index]).toEqual([0, 0]);
  expect(leader.report().raft.progress.map(({ id }) => id)).not.toContain(guest.id);
  expect([guest.health().isReady, guest.leader, guest.cluster]).toEqual([
    true,
    leader.id,
    leader.cluster,
  ]);
  expect(guest.members.list()).toEqual(leader.members.list());
});

test('the first read fetches the state; locks stay, and writes keep their order', async () => {
  const { service, guest } = await withGuest();
  const lock = await service.done(guest.lock('a', { ttlMs: 3000 }));
  const read = guest.read(({ value }) => value);
  const writes: Promise<number>[] = [];
  while (writes.length < 100) {
    writes.push(guest.propose(1, { lock }));
    await service.clock.advance(5);
  }
  expect(await service.done(read)).toBeGreaterThanOrEqual(7);
  expect(await service.done(Promise.all(writes))).toEqual(writes.map((_, i) => 8 + i));
  await service.clock.advance(4000);
  expect([lock.signal.aborted, isGuest(guest), guest.localRead(({ value }) => value)]).toEqual([
    false,
    false,
    107,
  ]);
});

test('localRead() on a guest throws in place of showing an empty state', async () => {
  const { service, guest } = await withGuest();
  expect(() => guest.localRead(() => 0)).toThrow('Await one read()');
  await service.clock.advance(1000);
  expect(guest.localRead(({ value }) => value)).toBe(7);
});

test('a guest that watches a map gets its entries', async () => {
  const { service, guest, leader } = await withGuest();
  await service.done(leader.map('m').set('k', 4));
  const { value } = await service.done(guest.map('m').watch()[Symbol.asyncIterator]().next());
  expect(value).toMatchObject({ key: 'k', value: 4 });
});

test('a guest that missed news sees who holds a lock', async () => {
  const { service, guest, leader } = await withGuest();
  service.network.isolate(guest.id);
  await service.done(leader.lock('a'));
  await service.clock.advance(500);
  service.network.healAll();
  await expect(service.done(guest.lock('a', { waitMs: 0 }))).rejects.toMatchObject({
    code: 'LOCK_HELD',
  });
});

test('a guest that is cut off tells sent calls from unsent ones, and comes back after its removal', async () => {
  const { service, guest, leader } = await withGuest();
  const sent = guest.propose(0);
  service.network.isolate(guest.id);
  await expect(service.done(sent)).rejects.toMatchObject({ outcome: 'unknown' });
  await expect(service.done(guest.propose(1))).rejects.toMatchObject({
    code: 'NO_LEADER',
    outcome: 'not-applied',
  });
  expect(guest.health().isReady).toBe(false);
  await service.clock.until(() => leader.instances.length === 4);
  service.network.healAll();
  expect(await service.done(guest.session().propose(1))).toBe(8);
});

test('a guest inherits the state when all its keepers close at once', async () => {
  const { service, guest, keepers } = await withGuest();
  const lock = await service.done(guest.lock('a'));
  await service.done(Promise.all(keepers.map(node => node.close())));
  expect(await service.done(guest.propose(1, { lock }))).toBe(8);
});

test('a guest that outlives all keepers loses its lock, and its schedule goes on in an empty cluster', async () => {
  const { service, guest, keepers } = await withGuest();
  guest.schedule('s', { cron: '0 3 * * *' }, () => {});
  const lock = await service.done(guest.lock('a', { ttlMs: 600_000 }));
  await service.done(Promise.all(keepers.map(node => node.kill())));
  const [fresh] = await service.start(2, THREE);
  expect(lock.signal.aborted).toBe(true);
  expect((await service.done(fresh.lock('b'))).token).toBeGreaterThan(lock.token);
  expect(await service.done(fresh.schedules.list())).toMatchObject([{ name: 's' }]);
  expect(await service.done(guest.propose(1))).toBe(1);
});

test('localRead() shows no state from before a write of the former guest', async () => {
  const { service, guest } = await withGuest();
  await service.done(guest.propose(1));
  service.delayMs = 10;
  const look = async () => guest.localRead(({ value }) => value);
  while ((await look().catch(() => null)) === null) await service.clock.advance(2);
  expect(await look()).toBe(8);
});

test('the metrics of a guest count its waiting calls', async () => {
  const { service, guest } = await withGuest();
  const calls = Promise.all([guest.propose(1), guest.propose(1), guest.schedules.list()]);
  expect(guest.metrics()).toMatchObject({ pendingProposals: 2, pendingReads: 1 });
  await service.done(calls);
  expect(guest.metrics()).toMatchObject({ pendingProposals: 0, pendingReads: 0 });
});

test('guests that found a cluster say that the state is gone', async () => {
  const service = new Service();
  const errors: string[] = [];
  const options = { ...THREE, logger: { error: (text: string) => errors.push(text) } };
  const keepers = await service.start(4, options);
  await service.start(3, options);
  await service.done(Promise.all(keepers.map(node => node.kill())));
  await service.clock.advance(15_000);
  expect(errors.filter(text => text.includes('only guests'))).toHaveLength(1);
});

test('onYield() does not get the empty machine of a guest', async () => {
  const service = new Service();
  const states: number[] = [];
  let isApart = true;
  const side = (from: number, to?: number) => () =>
    isApart ? [...service.listed].slice(from, to) : [...service.listed];
  const [older] = await service.start(1, { instances: side(0, 1), foundersMin: 1 });
  const onYield = ({ value }: Sum) => void states.push(value);
  const [younger] = await service.start(5, { ...THREE, instances: side(1), onYield });
  await service.done(younger.propose(7));
  isApart = false;
  await service.clock.until(() => older.instances.length === 6);
  expect(new Set(states)).toEqual(new Set([7]));
});

/** Stops between the guest's first snapshot and the log behind it. */
async function fetchSnapshot(service: Service, guest: Node): Promise<void> {
  service.delayMs = 5;
  expect(() => guest.localRead(() => 0)).toThrow('fetching');
  while (guest.driver.appliedIndex === 0) await service.clock.advance(1);
}

test('the watch of a guest replays nothing that it has deleted', async () => {
  const { service, guest } = await withGuest();
  const map = guest.map('m');
  await service.done(Promise.all([map.set('a', 1), map.delete('a'), map.set('b', 2)]));
  service.delayMs = 5;
  expect((await service.done(map.watch().next())).value).toEqual({ key: 'b', value: 2 });
});

test('a watch that waits for the state ends with its signal, and with its instance', async () => {
  const { service, guest } = await withGuest();
  service.network.isolate(guest.id);
  const stop = new AbortController();
  const aborted = guest.map('m').watch({ signal: stop.signal }).next();
  const killed = guest.map('m').watch().next();
  stop.abort();
  expect((await service.done(aborted)).done).toBe(true);
  await service.done(guest.kill());
  expect((await service.done(killed)).done).toBe(true);
});

test('changes() of a former guest begins behind its own writes', async () => {
  const { service, guest } = await withGuest();
  await service.done(guest.propose(1));
  await fetchSnapshot(service, guest);
  const changes = guest.changes();
  await service.done(guest.propose(2));
  expect((await changes.next()).value).toMatchObject({ command: 2 });
});

test('a founder that had fetched only a part of the state says so', async () => {
  const service = new Service();
  const errors: string[] = [];
  const keepers = await service.start(4, THREE);
  const [guest] = await service.start(1, {
    ...THREE,
    logger: { error: (text: string) => errors.push(text) },
  });
  await service.done(guest.propose(7));
  await fetchSnapshot(service, guest);
  await service.done(Promise.all(keepers.map(node => node.kill())));
  await service.start(2, THREE);
  expect(await service.done(guest.read(({ value }) => value))).toBe(0);
  expect(errors.filter(text => text.includes('all writes may be lost'))).toHaveLength(1);
});

/** The guest takes its cluster for lost, which goes on. Stops before the guest has entered it again. */
async function estrange(service: Service, guest: Node): Promise<void> {
  const keepers = [...service.listed].slice(0, -1);
  service.network.isolate(guest.id);
  for (const address of keepers) service.listed.delete(address);
  await service.clock.until(() => guest.cluster === 0);
  for (const address of keepers) service.listed.add(address);
  service.delayMs = 5;
  service.network.healAll();
}

test('a guest that is removed while it fetches the state gets all of it later', async () => {
  const { service, guest, leader } = await withGuest();
  await fetchSnapshot(service, guest);
  service.network.isolate(guest.id);
  await service.clock.until(() => leader.instances.length === 4);
  service.network.healAll();
  expect(await service.done(guest.read(({ value }) => value, { timeoutMs: 20_000 }))).toBe(7);
});

test('localRead() of a returning guest shows no state from before its write', async () => {
  const { service, guest } = await withGuest();
  await service.done(guest.propose(1));
  await estrange(service, guest);
  expect(() => guest.localRead(({ value }) => value)).toThrow('fetching');
  await service.done(guest.read(() => null));
  expect(guest.localRead(({ value }) => value)).toBe(8);
});

test('the watch of a returning guest replays nothing that it has deleted', async () => {
  const { service, guest } = await withGuest();
  const map = guest.map('m');
  await service.done(Promise.all([map.set('a', 1), map.delete('a'), map.set('b', 2)]));
  await estrange(service, guest);
  expect((await service.done(map.watch().next())).value).toEqual({ key: 'b', value: 2 });
});

test('a watch that waits for the state goes on in the next cluster', async () => {
  const { service, guest, keepers } = await withGuest();
  await service.done(Promise.all(keepers.map(node => node.kill())));
  const first = guest.map('m').watch().next();
  const [fresh] = await service.start(2, THREE);
  await service.done(fresh.map('m').set('a', 1));
  expect((await service.done(first)).value).toEqual({ key: 'a', value: 1 });
});

test('localRead() of a guest between two clusters shows no empty state', async () => {
  const { service, guest, keepers, leader } = await withGuest();
  await service.done(Promise.all(keepers.filter(node => node !== leader).map(node => node.kill())));
  await service.clock.until(() => guest.cluster === 0);
  expect(() => guest.localRead(({ value }) => value)).toThrow('fetching');
  await service.start(1, THREE);
  expect(guest.localRead(({ value }) => value)).toBe(7);
});
