// Instances that share a store with a journal and cannot reach each other, in virtual time.

import { expect, test, vi } from 'vitest';
import type { InstanceOptions } from '../../../src/library/instances/base/options.ts';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import { JournaledService } from './leased-service.ts';
import { Sum } from './virtual-service.ts';

type Options = Partial<InstanceOptions<Sum>>;

async function withStandby(ofHolder: Options = {}, ofStandby: Options = {}) {
  const service = new JournaledService();
  const [holder] = await service.cluster(1, ofHolder);
  await service.done(holder.propose(1));
  const [standby] = await service.cluster(1, ofStandby);
  return { service, holder, standby };
}

test('every call works on a standby within half a second', async () => {
  const { service, holder, standby } = await withStandby();
  const changes = standby.changes();
  const watch = standby.map('m').watch()[Symbol.asyncIterator]();
  const calls: [() => Promise<unknown>, unknown][] = [
    [() => holder.propose(2), 3],
    [() => standby.read(({ value }) => value), 3],
    [() => standby.propose(4), 7],
    [async () => standby.localRead(({ value }) => value), 7],
    [() => standby.session().propose(8), 15],
    [() => holder.map('m').set('k', 'v'), undefined],
    [async () => (await watch.next()).value, { key: 'k', value: 'v' }],
    [async () => (await changes.next()).value?.command, 2],
    [() => standby.lock('a', { waitMs: 0 }).then(isHeld), true],
    [() => holder.lock('a', { waitMs: 0 }).catch(({ code }) => code), 'LOCK_HELD'],
  ];
  for (const [call, expected] of calls) {
    await service.clock.advance(730);
    const result = call();
    expect(await service.msFor(result)).toBeLessThanOrEqual(500);
    expect(await result).toEqual(expected);
  }
  expect(standby.health()).toMatchObject({
    isReady: true,
    problem: null,
    verdict: 'healthy',
    problems: [],
  });
  expect(service.errors).toEqual([]);
});

test('a call that is made at the start waits until the instance is a standby', async () => {
  const service = new JournaledService();
  await service.cluster(1);
  const [standby] = await service.group(1);
  expect(await service.done(standby.propose(1, { timeoutMs: 8000 }))).toBe(1);
});

test('a standby runs the jobs of a holder that runs none', async () => {
  const { service, holder, standby } = await withStandby({ runJobs: false });
  const dues: number[] = [];
  const mails: unknown[] = [];
  standby.schedule('job', '* * * * * *', run => void dues.push(+run.due));
  standby.schedules.handle('mail', ({ data }) => void mails.push(data));
  await service.done(
    holder.schedules.upsert('one', { handler: 'mail', at: service.clock.wall(), data: 7 }),
  );
  await service.clock.advance(20_000);
  expect(dues.length).toBeGreaterThan(17);
  expect([dues, mails]).toEqual([dues.map((_, i) => dues[0]! + 1000 * i), [7]]);
});

test.each(['close', 'kill'] as const)(
  'standbys keep their locks and sessions through a %s of the holder',
  async end => {
    const { service, holder, standby } = await withStandby();
    const [second] = await service.cluster(1);
    const locks = await service.done(
      Promise.all([standby.lock('a', { ttlMs: 20_000 }), second.lock('b', { ttlMs: 20_000 })]),
    );
    const writes = [] as Promise<unknown>[];
    const sessions = [standby.session(), second.session()];
    service.clock.after(2000, () => void holder[end]());
    for (let i = 0; i < 400; i++) {
      // Without a session, a call may fail in a crash, but not in an orderly stop.
      writes.push((end === 'kill' ? sessions : [standby, second])[i % 2]!.propose(1));
      await service.clock.advance(37);
    }
    await service.done(Promise.all(writes));
    await service.clock.advance(30_000);
    expect([
      await service.sumOn(standby),
      await service.sumOn(second),
      ...locks.map(isHeld),
    ]).toEqual([401, 401, true, true]);
  },
);

test.each(['close', 'kill'] as const)(
  'the changes() of a standby go on through a %s of the holder',
  async end => {
    const { service, holder, standby } = await withStandby();
    const changes = standby.changes();
    await service.done(holder.propose(2));
    await service.clock.advance(1000);
    void holder[end]();
    await service.clock.advance(20_000);
    await service.done(standby.propose(3));
    const seen = [await changes.next(), await changes.next()];
    expect(seen.map(({ value }) => value?.command)).toEqual([2, 3]);
  },
);

test('a standby that takes over from a silent holder logs no problem', async () => {
  const { service, holder, standby } = await withStandby();
  await service.clock.advance(3000);
  await service.silence(holder);
  await service.clock.advance(9000);
  expect(standby.health().verdict).toBe('unavailable');
  await service.clock.advance(20_000);
  expect([standby.isLeader, service.errors]).toEqual([true, []]);
  expect(service.warnings.filter(text => /^(problem|verdict)/.test(text))).toEqual([]);
});

test('a standby that discovery comes to list joins the cluster, and keeps its lock', async () => {
  const { service, holder, standby } = await withStandby();
  const lock = await service.done(standby.lock('a'));
  holder.list.push(standby.address);
  standby.list.push(holder.address);
  await service.clock.advance(20_000);
  expect(standby.instances.map(({ votes }) => votes)).toEqual([true, true]);
  expect([await service.done(standby.propose(1)), isHeld(lock)]).toEqual([2, true]);
});

test('a standby catches up after the records that it lacks were pruned, or the store was emptied', async () => {
  const { service, holder, standby } = await withStandby();
  standby.store.fault = 'down';
  for (let i = 0; i < 4; i++) {
    await service.done(
      Promise.all([holder.map('m').set('k', 'x'.repeat(300_000)), holder.propose(1)]),
    );
    await service.clock.advance(11_000);
  }
  expect(standby.health().problem).toContain('it is down');
  standby.store.fault = null;
  expect(await service.sumOn(standby)).toBe(5);
  Object.assign(service.store, { newest: null });
  service.journal.records = [];
  await service.done(holder.propose(1));
  expect(await service.sumOn(standby)).toBe(6);
});

test('a command waits until the holder and the standbys have its version', async () => {
  const newer = () => Object.assign(new Sum(), { commandVersion: 2, versionOf: () => 2 });
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  const [standby] = await service.cluster(1, { machine: newer() });
  const refused = { code: 'VERSION_AHEAD', outcome: 'not-applied' };
  await expect(service.done(standby.propose(1))).rejects.toMatchObject(refused);
  await service.done(holder.close());
  await service.clock.advance(3000);
  const [older] = await service.cluster(1);
  await expect(service.done(standby.propose(1))).rejects.toMatchObject(refused);
  await service.done(older.close());
  await service.clock.advance(7000);
  expect(await service.done(standby.propose(1))).toBe(1);
});

test('a standby that cannot read the state says so, stays up, and starts no cluster from half of it', async () => {
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  const machine = new Sum();
  machine.restore = () => {
    throw new Error('unknown shape');
  };
  const [standby] = await service.group(1, { machine });
  await service.clock.advance(10_000);
  expect(service.errors).toContainEqual(
    expect.stringMatching(/can't follow the journal.*unknown shape/),
  );
  await expect(service.done(standby.propose(1))).rejects.toMatchObject({ code: 'NO_LEADER' });
  await service.done(holder.close());
  await expect(service.done(standby.closed)).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
});

test('a holder without standbys makes few calls', async () => {
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  await service.clock.advance(10_000);
  const { calls } = holder.store;
  await service.clock.advance(60_000);
  expect(holder.store.calls - calls).toBeLessThanOrEqual(60 * 2 + 30 + 24 + 3);
});

test('an orderly handover without commands of the application loads no checkpoint, saves one, and logs no warning', async () => {
  const machine = new Sum();
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  const [standby] = await service.cluster(1, { machine });
  const restore = vi.spyOn(machine, 'restore');
  const lock = await service.done(standby.lock('a'));
  await service.done(holder.map('m').set('k', 2));
  const load = vi.spyOn(service.store, 'load');
  const save = vi.spyOn(service.store, 'save');
  await service.done(holder.close());
  expect(await service.done(standby.propose(4))).toBe(4);
  expect(await service.done(standby.map('m').get('k'))).toBe(2);
  expect([load.mock.calls.length, save.mock.calls.length, isHeld(lock)]).toEqual([0, 1, true]);
  expect(restore).not.toHaveBeenCalled();
  await service.done(standby.close());
  expect([service.warnings, service.errors]).toEqual([[], []]);
});

test('a standby that lacks the end of the journal loads it at a handover', async () => {
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  const [standby] = await service.cluster(1);
  const load = standby.store.loadJournal!;
  standby.store.loadJournal = async (after, call) =>
    after === 'last' || after === 0 ? load(after, call) : [];
  await service.done(holder.map('m').set('k', 2));
  await service.done(holder.close());
  await service.clock.advance(2000);
  expect(await service.done(standby.map('m').get('k'))).toBe(2);
});

test('a holder that stops together with its standby leaves a checkpoint of all writes', async () => {
  const service = new JournaledService();
  const [holder] = await service.cluster(1);
  const [standby] = await service.cluster(1);
  await service.done(holder.map('m').set('k', 2));
  await service.done(Promise.all([holder.close(), standby.close()]));
  service.journal.records = [];
  expect(await service.done((await service.cluster(1))[0].map('m').get('k'))).toBe(2);
});

test('an answer waits until the standby has read the journal', async () => {
  const { service, standby } = await withStandby();
  const load = standby.store.loadJournal!;
  standby.store.loadJournal = (...args) => service.pause(1000).then(() => load(...args));
  await service.done(standby.propose(2));
  expect(standby.localRead(({ value }) => value)).toBe(3);
});
