// A store that is slow or fails briefly delays the calls of instances, and does no other harm. In virtual time.

import { expect, test } from 'vitest';
import { notPerformed } from '../../../src/library/stores/not-performed.ts';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import { JournaledService, type Replica } from './leased-service.ts';

async function sumAfterCrash(service: JournaledService, nodes: readonly Replica[]) {
  for (const { store } of nodes) store.fault = 'down';
  await service.done(Promise.all(nodes.map(node => node.kill())));
  service.store.delay = null;
  return service.sumOn((await service.cluster(1))[0]);
}

async function withStandby() {
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  const [standby] = await service.cluster(1);
  return { service, holder, standby };
}

/** The next message of this instance fails. */
function failOnce({ store }: Replica, error: Error, isStored = false): void {
  const send = store.sendMessage!;
  store.sendMessage = async (...args) => {
    store.sendMessage = send;
    if (isStored) await send(...args);
    throw error;
  };
}

test('a journal that is refused for two seconds stays in use', async () => {
  const { service, holder, standby } = await withStandby();
  service.store.journal = null;
  const write = holder.propose(1);
  await service.clock.advance(2000);
  expect(holder.localRead(({ value }) => value)).toBe(0);
  expect(holder.health().verdict).not.toBe('healthy');
  service.store.journal = service.journal;
  await service.done(Promise.all([write, standby.propose(2)]));
  expect(await sumAfterCrash(service, [holder, standby])).toBe(3);
});

test.each([1, 3])(
  '%i instances that find no journal wait, and start when they can keep one',
  async count => {
    const service = new JournaledService();
    const nodes = await service.group(count);
    service.store.journal = null;
    const write = nodes[0].propose(1, { timeoutMs: 30_000 });
    await service.clock.advance(15_000);
    expect(nodes[0].health().verdict).toBe('unavailable');
    service.store.journal = service.journal;
    await service.done(write);
    await service.clock.advance(15_000);
    expect(nodes[0].health().verdict).toBe('healthy');
    await service.done(nodes[0].propose(2));
    expect(await sumAfterCrash(service, nodes)).toBe(3);
  },
);

test.each([600, 1300, 2400])('a quorum waits for a store whose appends take %i ms', async ms => {
  const service = new JournaledService();
  const nodes = await service.cluster(2);
  const append = nodes[0].store.appendJournal!;
  nodes[0].store.appendJournal = (...args) => service.pause(ms).then(() => append(...args));
  const writes: Promise<number>[] = [];
  for (let i = 0; i < 100; i++) {
    const from = service.clock.now();
    writes.push(nodes[0].propose(1).then(() => service.clock.now() - from));
    await service.clock.advance(100);
  }
  expect(Math.min(...(await service.done(Promise.all(writes))))).toBeGreaterThanOrEqual(ms);
  expect([service.errors, await sumAfterCrash(service, nodes)]).toEqual([[], 100]);
});

test('a standby keeps its lock, and no write fails, while each call takes 250 ms', async () => {
  const { service, standby } = await withStandby();
  const lock = await service.done(standby.lock('a'));
  service.store.delay = () => service.pause(250);
  for (let i = 0; i < 30; i++) await service.done(standby.propose(1));
  expect([isHeld(lock), service.errors]).toEqual([true, []]);
});

test.each([
  ['was not stored', 'standby', notPerformed(new Error('refused')), false],
  ['was stored', 'standby', new Error('reset'), true],
  ['had its answer', 'holder', new Error('reset'), false],
] as const)(
  'a write is applied once if a failed message %s',
  async (_, sender, error, isStored) => {
    const { service, ...nodes } = await withStandby();
    failOnce(nodes[sender], error, isStored);
    await service.done(nodes.standby.propose(1));
    await service.clock.advance(2000);
    expect(await service.sumOn(nodes.holder)).toBe(1);
  },
);

test('a call without a time limit ends if its message is lost', async () => {
  const { service, standby } = await withStandby();
  failOnce(standby, new Error('reset'));
  const call = standby.propose(1, { timeoutMs: Number.POSITIVE_INFINITY });
  await service.clock.advance(30_000);
  await expect(service.done(call)).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
});

/** Starts a job on the first node that takes four seconds. Returns the attempts that have finished. */
async function startJob(service: JournaledService, nodes: readonly Replica[]) {
  const attempts: number[] = [];
  let hasBegun = false;
  for (const { schedules } of nodes) {
    schedules.handle('mail', async ({ attempt }) => {
      hasBegun = true;
      await service.pause(attempt === 1 ? 4000 : 20_000);
      attempts.push(attempt);
    });
    if (!hasBegun)
      await service.done(schedules.upsert('one', { handler: 'mail', at: service.clock.wall() }));
    await service.clock.until(() => hasBegun);
  }
  return attempts;
}

test.each([
  ['down', 12_000],
  ['down', 45_000],
  ['hanging', 20_000],
] as const)(
  'a run that finishes while the store is %s for %i ms is recorded late',
  async (fault, ms) => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    const attempts = await startJob(service, [node]);
    service.store.fault = fault;
    await service.clock.advance(ms);
    service.store.fault = null;
    await service.clock.advance(30_000);
    expect([attempts, await service.done(node.schedules.list())]).toEqual([[1], []]);
  },
);

test('a late result does not end the attempt that another process has begun', async () => {
  const { service, holder, standby } = await withStandby();
  const attempts = await startJob(service, [standby, holder]);
  standby.store.fault = 'down';
  await service.clock.advance(18_000);
  standby.store.fault = null;
  await service.clock.advance(3000);
  expect(await service.done(holder.schedules.list())).toHaveLength(1);
  await service.clock.advance(20_000);
  expect([attempts, await service.done(holder.schedules.list())]).toEqual([[1, 2], []]);
});
