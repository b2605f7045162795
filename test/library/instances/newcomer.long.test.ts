// An instance that has joined and does not have the whole state yet, in virtual time.

import { beforeEach, expect, test } from 'vitest';
import { Service, sendOldSnapshots } from './virtual-service.ts';

beforeEach(sendOldSnapshots);

const THREE = { voters: 3 } as const;

/** Three voters that hold a 7, and an instance that has just been opened. */
async function withNewcomer() {
  const service = new Service();
  const keepers = await service.start(3, THREE);
  const map = keepers[0].map('m');
  await service.done(
    Promise.all([keepers[0].propose(7), map.set('a', 1), map.delete('a'), map.set('b', 2)]),
  );
  const errors: string[] = [];
  service.delayMs = 5;
  const logger = { error: (text: string) => void errors.push(text) };
  const node = await service.done(service.open({ ...THREE, logger }));
  /** Stops between the first snapshot and the log behind it. */
  const fetchSnapshot = async (): Promise<void> => {
    while (node.driver.appliedIndex === 0) await service.clock.advance(1);
  };
  const leader = keepers.find(({ isLeader }) => isLeader)!;
  return { service, keepers, leader, node, errors, fetchSnapshot };
}

test('its writes wait for the state, keep their order, and count in the metrics', async () => {
  const { service, node } = await withNewcomer();
  const writes = [node.propose(1), node.propose(1)];
  const list = node.schedules.list();
  expect(node.metrics()).toMatchObject({ pendingProposals: 2, pendingReads: 1 });
  while (writes.length < 100) {
    writes.push(node.propose(1));
    await service.clock.advance(5);
  }
  expect(await service.done(Promise.all(writes))).toEqual(writes.map((_, i) => 8 + i));
  expect(await service.done(list)).toEqual([]);
  expect(node.metrics()).toMatchObject({ pendingProposals: 0, pendingReads: 0 });
});

test('localRead() throws in place of showing an empty or old state', async () => {
  const { service, node, fetchSnapshot } = await withNewcomer();
  expect(() => node.localRead(() => 0)).toThrow('Await one read()');
  await fetchSnapshot();
  expect(() => node.localRead(() => 0)).toThrow('fetching');
  await service.done(node.read(() => null));
  expect(node.localRead(({ value }) => value)).toBe(7);
});

test('a watch replays nothing that was deleted', async () => {
  const { service, node } = await withNewcomer();
  expect((await service.done(node.map('m').watch().next())).value).toEqual({ key: 'b', value: 2 });
});

test('a watch that waits for the state ends with its signal, and with its instance', async () => {
  const { service, node } = await withNewcomer();
  service.network.isolate(node.id);
  const stop = new AbortController();
  const aborted = node.map('m').watch({ signal: stop.signal }).next();
  const killed = node.map('m').watch().next();
  stop.abort();
  expect((await service.done(aborted)).done).toBe(true);
  await service.done(node.kill());
  expect((await service.done(killed)).done).toBe(true);
});

test('a watch that waits for the state goes on in the next cluster', async () => {
  const { service, node, keepers } = await withNewcomer();
  await service.done(Promise.all(keepers.map(keeper => keeper.kill())));
  const first = node.map('m').watch().next();
  const [fresh] = await service.start(2, THREE);
  await service.done(fresh.map('m').set('c', 1));
  expect((await service.done(first)).value).toEqual({ key: 'c', value: 1 });
});

test('changes() begins after the entries that are replayed', async () => {
  const { service, node, fetchSnapshot } = await withNewcomer();
  await fetchSnapshot();
  const changes = node.changes();
  await service.done(node.propose(2));
  expect((await changes.next()).value).toMatchObject({ command: 2 });
});

test('an instance that bootstraps a cluster from a part of the state says so', async () => {
  const { service, node, keepers, errors, fetchSnapshot } = await withNewcomer();
  await fetchSnapshot();
  await service.done(Promise.all(keepers.map(keeper => keeper.kill())));
  await service.start(2, THREE);
  expect(await service.done(node.read(({ value }) => value))).toBe(0);
  expect(errors.filter(text => text.includes('all writes may be lost'))).toHaveLength(1);
});

test('an instance that is removed while it fetches the state gets all of it later', async () => {
  const { service, node, leader, fetchSnapshot } = await withNewcomer();
  await fetchSnapshot();
  service.network.isolate(node.id);
  await service.clock.until(() => leader.instances.length === 3);
  service.network.healAll();
  expect(await service.done(node.read(({ value }) => value, { timeoutMs: 20_000 }))).toBe(7);
});
