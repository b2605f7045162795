// Ten times as many locks, schedules or map entries cost at most ten times as much. Everything is counted.

import { expect, test, vi } from 'vitest';
import { Counter, NodeCluster } from '../../../../test/support/node-cluster.ts';
import { pause } from '../../../core/base/clock.ts';
import { LockRequest } from '../../../shared/coordination/locks/lock-request.ts';
import { RenewedGrant } from '../../../shared/coordination/locks/renewed-grant.ts';
import { withCache } from '../../../shared/coordination/schedules/calendar.ts';
import { ScheduleTable } from '../../../shared/coordination/schedules/schedule-table.ts';

vi.setConfig({ testTimeout: 90_000 });

const times = <T>(count: number, make: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => make(i));

async function threeNodes(options = (_id: number): object => ({ snapshotCount: 100_000 })) {
  const cluster = new NodeCluster();
  for (const id of [1, 2, 3]) await cluster.start(id, { with: [1, 2, 3], options: options(id) });
  return { cluster, leader: await cluster.leader() };
}

test('two thousand locks at rest write a few entries a second, and one that is not renewed ends', async () => {
  const { cluster, leader } = await threeNodes();
  const nudge = vi.spyOn(LockRequest.prototype, 'wake');
  const hold = vi.spyOn(RenewedGrant.prototype, 'hold');
  const [, ...locks] = await cluster.run(Promise.all(times(2000, i => leader.lock(`lock ${i}`))));
  expect(nudge.mock.calls.length).toBeLessThanOrEqual(2 * 2000);
  (hold.mock.contexts[0] as RenewedGrant).fail(new Error('given up'));
  const before = leader.metrics().commitIndex;
  await cluster.clock.advance(20_000);
  expect((leader.metrics().commitIndex - before) / 20).toBeLessThan(10);
  expect(locks.filter(({ signal }) => signal.aborted)).toEqual([]);
  await cluster.run(leader.lock('lock 0', { waitMs: 0 }));
  await expect(cluster.run(leader.lock('lock 1999', { waitMs: 0 }))).rejects.toThrow('LOCK_HELD');
  await cluster.close();
});

test('a release wakes only the next of those in line', async () => {
  const { cluster, leader } = await threeNodes();
  const nudge = vi.spyOn(LockRequest.prototype, 'wake');
  await cluster.run(Promise.all(times(200, async () => (await leader.lock('till')).release())));
  expect(nudge.mock.calls.length).toBeLessThanOrEqual(3 * 200);
  await cluster.close();
});

test('a wait in line that ends without a majority does not blame the holder', async () => {
  const { cluster, leader } = await threeNodes();
  await cluster.run(leader.lock('till'));
  const waiting = leader.lock('till', { ttlMs: 1000, waitMs: 5000 });
  await cluster.clock.advance(100);
  await cluster.stop(...[1, 2, 3].filter(id => id !== leader.id));
  await expect(cluster.run(waiting)).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'not-applied',
  });
  await cluster.close();
});

test.each([20, 200])('a run costs the same among %i schedules', async count => {
  const { cluster, leader } = await threeNodes();
  const keys: string[] = [];
  for (const node of cluster.nodes.values()) {
    times(count, i =>
      node.schedule(`job ${i}`, { cron: '* * * * * *' }, run => keys.push(run.key)),
    );
  }
  await cluster.clock.advance(2500 - (cluster.clock.now() % 1000));
  const get = vi.spyOn(ScheduleTable.prototype, 'get');
  const all = vi.spyOn(ScheduleTable.prototype, 'all');
  const before = { runs: keys.length, entries: leader.metrics().commitIndex };
  await cluster.clock.advance(1000);
  expect(new Set(keys).size - before.runs).toBe(count);
  expect((leader.metrics().commitIndex - before.entries) / count).toBeLessThan(10);
  expect(get.mock.calls.length / count).toBeLessThan(40);
  expect(all.mock.calls.length).toBeLessThan(20);
  await cluster.close();
});

test.each([100, 1000])(
  '%i one-off jobs cost nothing at rest, and the same for each run',
  async count => {
    const slow = { snapshotCount: 100_000, heartbeatMs: 250, electionMs: 1000 };
    const { cluster, leader } = await threeNodes(() => slow);
    const job = { handler: 'remind', at: cluster.clock.now() + 10_000 };
    const ids: string[] = [];
    let running = 0;
    let runningMax = 0;
    for (const { schedules } of cluster.nodes.values()) {
      schedules.handle('remind', async ({ id }) => {
        runningMax = Math.max(runningMax, ++running);
        await pause(cluster.clock, 300);
        running -= 1;
        ids.push(id);
      });
    }
    await cluster.run(Promise.all(times(count, i => leader.schedules.upsert(`${i}`, job))));
    await cluster.clock.advance(1000);
    const get = vi.spyOn(ScheduleTable.prototype, 'get').mockClear();
    const all = vi.spyOn(ScheduleTable.prototype, 'all').mockClear();
    await cluster.clock.advance(6000);
    expect(get).not.toHaveBeenCalled();
    const before = leader.metrics().commitIndex;
    await cluster.clock.until(() => leader.inspector.scheduleCount() === 0, 20_000);
    expect([ids.length, new Set(ids).size, runningMax]).toEqual([
      count,
      count,
      Math.min(count, 300),
    ]);
    expect((leader.metrics().commitIndex - before) / count).toBeLessThan(6);
    expect(get.mock.calls.length / count).toBeLessThan(40);
    expect(all).not.toHaveBeenCalled();
    await cluster.close();
  },
);

test('of many runs that are due together, few begin in one turn', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1);
  const turns = [] as number[];
  const runsInTurn = [] as string[];
  const note = ({ key }: { key: string }): void => {
    if (runsInTurn.push(key) === 1) setImmediate(() => turns.push(runsInTurn.splice(0).length));
  };
  times(300, i => cluster.node(1).schedule(`job ${i}`, { cron: '* * * * * *' }, note));
  await cluster.clock.advance(1500);
  expect(turns.reduce((sum, runs) => sum + runs)).toBe(300);
  expect(Math.max(...turns)).toBeLessThanOrEqual(64);
  await cluster.close();
});

test('schedules with the same times ask their calendar once, and never for former runs', () => {
  const slow = { next: vi.fn(after => after - (after % 1000) + 1000), newest: vi.fn() };
  const calendar = withCache(slow);
  for (let i = 0; i < 900; i++) expect(calendar.newest(100, i, 2000 + i)).toEqual([1000, 2000]);
  expect([slow.next.mock.calls.length, slow.newest.mock.calls.length]).toEqual([3, 0]);
});

test('a newcomer gets a large map a thousand entries a turn, each once', async () => {
  const { cluster, leader } = await threeNodes();
  const map = leader.map<number>('large');
  await cluster.run(Promise.all(times(3500, i => map.set(`key ${i}`, i))));
  const seen: unknown[] = [];
  const watch = async () => {
    for await (const { value } of map.watch()) if (seen.push(value) === 3500) break;
  };
  const watching = watch();
  await new Promise(setImmediate);
  expect(seen.length).toBe(1000);
  await cluster.run(watching);
  expect(seen).toEqual(times(3500, i => i));
  await cluster.close();
});

test('nodes with a large whole state encode it one after the other, and none while it leads', async () => {
  const large = Array(1000).fill('x'.repeat(10_000));
  const made: { id: number; at: number; leads: boolean }[] = [];
  const { cluster, leader } = await threeNodes(id => {
    const machine = new Counter();
    Object.assign(machine, { snapshot: () => (machine.value > 0 ? large : []) });
    const encode = (state: unknown) => {
      if (state === large)
        made.push({ id, at: cluster.clock.now(), leads: cluster.node(id).isLeader });
      return Uint8Array.of(1);
    };
    return {
      machine,
      snapshotCount: 200,
      trailingEntries: 500,
      codecs: { state: { encode, decode: () => 1 } },
    };
  });
  const { term } = leader.driver;
  await cluster.run(Promise.all(times(200, () => leader.propose(1))));
  await cluster.clock.advance(5000);
  expect(made.map(({ leads }) => leads)).toEqual([false, false, false]);
  expect(new Set(made.map(({ at }) => at)).size).toBe(3);
  expect([made[2]!.id, leader.driver.term]).toEqual([leader.id, term + 1]);
  await cluster.close();
});
