// What nodes do for their schedules as time passes: problems, roll calls and scans, and what they keep in memory.

import { expect, test, vi } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { linesOf } from '../../../src/shared/coordination/maps/map-image.ts';
import { dueOfKey } from '../../../src/shared/coordination/schedules/info.ts';
import { RollCalls } from '../../../src/shared/coordination/schedules/roll-calls.ts';
import { keyOf } from '../../../src/shared/coordination/schedules/state.ts';
import { HandlerJobs } from '../../../src/shared/coordination/schedules/stored/handler-jobs.ts';
import { LogCluster } from './log-cluster.ts';

const hang = () => new Promise(() => {});

function start() {
  const cluster = new LogCluster();
  return { cluster, clock: cluster.clock, leader: cluster.add(), node: cluster.add() };
}

test.each([
  [10_000, 40_000],
  [40_000, 80_000],
])('a run of a job every %i ms that hangs becomes a problem at %i', async (everyMs, hungAt) => {
  const { cluster, clock, leader, node } = start();
  node.schedules.add('job', { everyMs, ttlMs: 60_000 }, hang);
  await cluster.advanceTo(everyMs);
  const problems = () => leader.schedules.problems.all().map(({ name }) => name);
  expect(problems()).toEqual([]);
  // No entry changes the schedule from here on.
  clock.skip(hungAt - 1000 - everyMs);
  expect(problems()).toEqual([]);
  clock.skip(1000);
  const every = vi.spyOn(leader.schedules.problems, 'of');
  expect([problems(), every.mock.calls.length]).toEqual([['JOB_HUNG'], 1]);
});

test('a run that hangs is not reported once its schedule is removed', async () => {
  const { cluster, leader, node } = start();
  node.schedules.add('job', { everyMs: 10_000, ttlMs: 60_000 }, hang);
  await cluster.advanceTo(11_000);
  await cluster.now(leader.control.remove('job'));
  await cluster.advanceTo(50_000);
  expect([node.schedules.alarms, leader.schedules.problems.all(), cluster.lines]).toEqual([
    [],
    [],
    [],
  ]);
});

test('a table at rest is not checked for problems again', async () => {
  const { cluster, clock, leader } = start();
  leader.schedules.add('job', '0 1 * * *', hang);
  await cluster.now(leader.control.upsert('x', { handler: 'mail', at: 1e9 }));
  const of = vi.spyOn(leader.schedules.problems, 'of');
  leader.schedules.problems.all();
  of.mockClear();
  clock.skip(1000);
  expect([leader.schedules.problems.all().length, of.mock.calls.length]).toEqual([1, 0]);
});

test('workers get five seconds from the moment at which the leader sees a roll call', () => {
  const workers = { round: 0, isInDoubt: true };
  const table = { workers, revision: 0, registered: () => [], stored: { assigned: () => [] } };
  const rollCalls = new RollCalls(table as never, null as never);
  const proposedAt: number[] = [];
  for (let now = 7000; now <= 30_000; now += 100) {
    // Each roll call takes 300 ms to be applied, and the leader is elected again shortly before the third.
    if (now === proposedAt.at(-1)! + 300) workers.round++;
    const term = now < 22_000 ? 1 : 2;
    rollCalls.check({ isLeader: true, term, propose: () => void proposedAt.push(now) }, now);
  }
  expect(proposedAt).toEqual([12_000, 17_300, 23_000, 28_300]);
});

test('a scan of very many schedules yields to the event loop, and skips those removed meanwhile', async () => {
  const { cluster, clock, leader } = start();
  const names = Array.from({ length: 400 }, (_, i) => `${i}`.padStart(3, '0'));
  await cluster.now(
    Promise.all(names.map(name => leader.control.upsert(name, { handler: 'x', at: 1000 }))),
  );
  await cluster.advanceTo(999);
  const get = vi.spyOn(leader.tables.schedules, 'get');
  const endOfTurn = clock.endOfTurn.bind(clock);
  const readsAtYields: number[] = [];
  vi.spyOn(clock, 'endOfTurn').mockImplementation(run => {
    if (readsAtYields.push(get.mock.calls.length) === 1)
      for (const name of ['000', '399'])
        leader.tables.schedules.apply({ term: 1 }, { do: 'remove', name }, Boolean);
    endOfTurn(run);
  });
  await cluster.advanceTo(1100);
  const announced = cluster.entries.flatMap(({ command: { order } }) =>
    order.do === 'dueMany' ? order.commands : order.do === 'due' ? [order] : [],
  );
  expect([readsAtYields[0], announced.map(({ name }) => name)]).toEqual([128, names.slice(1, -1)]);
});

test.each([0, 1, 3])(
  'a handler that stops during %i runs is forgotten after the last',
  async count => {
    const { cluster, clock, leader, node } = start();
    const handle = node.control.handle<number>('mail', { drainMs: 5000 }, ({ data }) =>
      pause(clock, data),
    );
    for (let i = 1; i <= count; i++)
      await cluster.now(
        leader.control.upsert(`${i}`, { handler: 'mail', at: 1000, data: 500 * i }),
      );
    await cluster.advanceTo(1100);
    void handle.stop();
    const serve = vi.spyOn(HandlerJobs.prototype, 'serve');
    const isServed = async () => {
      serve.mockClear();
      await cluster.now(leader.control.upsert('other', { handler: 'other', at: 1e9 }));
      return serve.mock.calls.length > 0;
    };
    await clock.advance(Math.max(0, 500 * count - 200));
    expect(await isServed()).toBe(count > 0);
    await clock.advance(200);
    expect(await isServed()).toBe(false);
  },
);

test('a one-off job is queued once, not before its time, and keeps its name from definitions', async () => {
  const { cluster, leader } = start();
  await cluster.now(leader.control.upsert('x', { handler: 'mail', at: 5000 }));
  const { schedules: table } = cluster.tables;
  const apply = (command: object) =>
    table.apply({ term: 1 }, { name: 'x', term: 1, ...command } as never, () => true);
  const runsAt = (until: number) => {
    apply({ do: 'due', from: table.get('x')!.until, until, times: [1] });
    return [table.get('x')!.until, ...table.get('x')!.runs.map(({ due }) => due)];
  };
  expect([...table.stored.lines()!]).toEqual([
    '["x","@at 1970-01-01T00:00:05.000Z",{"handler":"mail"},{}]',
  ]);
  expect([4999, 5000, 4000].map(runsAt)).toEqual([[0], [5000, 5000], [4000, 5000]]);
  apply({ do: 'begin', token: 1, node: 1 });
  apply({ do: 'end', token: 1, due: 5000, end: 'failed' });
  expect(runsAt(6000)).toEqual([6000]);
  const { definition } = table.get('x')!;
  const worker = { node: 1, session: 1, host: 'h', runsMax: null, since: 1, creates: true };
  for (const verb of ['define', 'register'])
    expect([apply({ do: verb, definition, ...worker }), table.size]).toEqual([false, 1]);
});

test('a key gives its due time only to its own schedule', () => {
  for (const name of ['a', 'a@b', 'job'])
    for (const due of [0, 1, 1_800_000_000_001]) {
      expect(dueOfKey(name, keyOf(name, due))).toBe(due);
      for (const key of [keyOf(name.toUpperCase(), due), `${name}@`, due as never])
        expect(() => dueOfKey(name, key)).toThrow('the key of a run');
    }
});

test('the image of a large map comes in lines of about 64 KiB', () => {
  const entries = Array.from({ length: 200 }, (_, i) => [`${100 + i}`, 'x'.repeat(1013)] as const);
  const lines = [...linesOf(new Map([['m', new Map(entries)]]))].slice(2, -2);
  expect(lines.map(({ length }) => Math.round(length / 1024))).toEqual([65, 64, 64, 7]);
});
