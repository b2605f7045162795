// An instance gets the state as an old snapshot and the log behind it. Its program must not see that past.

import { beforeEach, expect, test } from 'vitest';
import { type Node, Service, type Sum, sendOldSnapshots } from './virtual-service.ts';

beforeEach(sendOldSnapshots);

const THREE = { voters: 3 } as const;

/** The keepers hold a 7 and the key `kept`, and their snapshot is the empty one of the founding. */
async function withPast(count: number) {
  const service = new Service();
  const errors: string[] = [];
  const options = { ...THREE, logger: { error: (text: string) => errors.push(text) } };
  const keepers = await service.start(count, options);
  const map = keepers[0].map('m');
  await service.done(map.set('gone', 1));
  // More than one message holds, so the log arrives in steps.
  await service.done(Promise.all([1, 2, 3, 4].map(() => map.set('gone', 'x'.repeat(600_000)))));
  await service.done(Promise.all([map.delete('gone'), map.set('kept', 2), keepers[0].propose(7)]));
  service.delayMs = 5;
  return { service, keepers, options, errors };
}

/** What localRead() shows within two seconds, without its refusals. */
async function shownBy({ clock }: Service, node: Node): Promise<number[]> {
  const shown = new Set<number>();
  for (let ms = 0; ms < 2000; ms += 4) {
    await (async () => shown.add(node.localRead(({ value }) => value)))().catch(() => {});
    await clock.advance(4);
  }
  return [...shown];
}

function watched(node: Node): Set<string> {
  const seen = new Set<string>();
  void (async () => {
    for await (const { key, value } of node.map('m').watch())
      if (value !== undefined || key === 'kept') seen.add(`${key} ${String(value).slice(0, 9)}`);
  })();
  return seen;
}

/** The last instance takes its cluster for lost, which goes on. Stops before it has entered again. */
async function estrange(service: Service, last: Node): Promise<void> {
  const others = [...service.listed].slice(0, -1);
  service.network.isolate(last.id);
  for (const address of others) service.listed.delete(address);
  await service.clock.until(() => last.cluster === 0);
  for (const address of others) service.listed.add(address);
  service.network.healAll();
}

async function untilSnapshot({ clock }: Service, node: Node): Promise<void> {
  while (node.driver.appliedIndex === 0) await clock.advance(1);
}

test('a newcomer that is not ready shows no past, in localRead() or to a watch', async () => {
  const { service } = await withPast(3);
  const node = await service.done(service.open(THREE));
  const seen = watched(node);
  expect([await shownBy(service, node), [...seen]]).toEqual([[7], ['kept 2']]);
});

test('a keeper that enters again does not go back, in localRead() or to a running watch', async () => {
  const { service, keepers } = await withPast(4);
  const node = keepers[3]!;
  await service.done(node.read(() => null));
  const seen = watched(node);
  await estrange(service, node);
  expect(node.localRead(({ value }) => value)).toBe(7);
  expect([await shownBy(service, node), [...seen]]).toEqual([[7], ['kept 2']]);
  expect(node.health().isReady).toBe(true);
});

test('a keeper shows its state through a loss, and after its end', async () => {
  const { service, keepers, errors } = await withPast(3);
  const [node, ...others] = keepers;
  await service.done(Promise.all(others.map(other => other.kill())));
  await service.done(Promise.all([1, 2].map(() => service.open(THREE))));
  await service.clock.until(() => node.localRead(() => node.instances.length === 0));
  await service.clock.until(() => node.localRead(() => node.health().isReady));
  await service.done(node.close());
  expect(node.localRead(({ value }) => value)).toBe(7);
  expect(errors.join()).not.toContain('all writes may be lost');
});

test('a newcomer that founds with a part of the state says so', async () => {
  const { service, keepers, options, errors } = await withPast(3);
  const node = await service.done(service.open(options));
  await untilSnapshot(service, node);
  await service.done(Promise.all(keepers.map(keeper => keeper.kill())));
  await service.start(2, THREE);
  expect(await service.done(node.read(({ value }) => value))).toBe(0);
  expect(errors.filter(text => text.includes('all writes may be lost'))).toHaveLength(1);
});

test('localRead() works after a read that the leader took before it had committed the admission', async () => {
  const service = new Service();
  const keepers = await service.start(4, THREE);
  await service.done(keepers[0].propose(7));
  service.delayMs = 1;
  const leader = keepers.find(node => node.isLeader)!;
  for (const { id } of keepers) service.network.stall(leader.id, id, 'messages');
  const added = await service.done(service.open(THREE));
  const shown = added.read(() => null).then(() => added.localRead(({ value }) => value));
  await service.clock.advance(500);
  for (const { id } of keepers) service.network.resume(leader.id, id, 'messages');
  expect(await service.done(shown)).toBe(7);
});

test('changes() of a keeper that enters again repeats no command', async () => {
  const { service, keepers } = await withPast(4);
  const node = keepers[3]!;
  await service.done(node.read(() => null));
  await estrange(service, node);
  await expect(service.done(node.changes().next())).rejects.toThrow('READER_TOO_SLOW');
  const changes = node.changes();
  await service.done(node.propose(1));
  expect((await changes.next()).value).toMatchObject({ command: 1, result: 8 });
});

test('onYield() gets every whole state, and no part of one', async () => {
  const service = new Service();
  const states: number[] = [];
  let isApart = true;
  const side = (from: number, to?: number) => () =>
    isApart ? [...service.listed].slice(from, to) : [...service.listed];
  const [older] = await service.start(1, { instances: side(0, 1), foundersMin: 1 });
  const onYield = ({ value }: Sum) => void states.push(value);
  const options = { ...THREE, instances: side(1), onYield };
  const [younger] = await service.start(4, options);
  await service.done(younger.propose(7));
  service.delayMs = 5;
  const added = await service.done(service.open(options));
  expect(() => added.localRead(() => 0)).toThrow('fetching');
  await untilSnapshot(service, added);
  service.network.stall(younger.leader, added.id, 'messages');
  isApart = false;
  await service.clock.until(() => older.instances.length === 6);
  expect(states).toEqual([7, 7, 7, 7]);
});
