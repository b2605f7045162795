// A node's locks and schedules after a snapshot, in a new cluster, with very many schedules, and while it stops.

import { expect, test, vi } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { withCache } from '../../../src/shared/coordination/schedules/calendar.ts';
import { errorText, failureMessage } from '../../../src/shared/coordination/schedules/failure.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { LogCluster, type LogNode } from './log-cluster.ts';

const ONCE = { cron: '5 0 * * * *', ttlMs: 3000 };
const hang = () => new Promise(() => {});

function start(options: Parameters<LogCluster['add']>[0] = {}) {
  const cluster = new LogCluster();
  return { cluster, clock: cluster.clock, leader: cluster.add(options), node: cluster.add() };
}

test('a snapshot wakes the waiters, jobs and handlers that it has work for, and repeats a lost registration', async () => {
  const { cluster, clock, leader, node } = start();
  const started: string[] = [];
  const first = await cluster.now(leader.locks.lock('a'));
  void node.locks.lock('a', { ttlMs: 60_000 }).then(() => started.push('lock'));
  node.schedules.add('job', ONCE, () => started.push('job'));
  node.control.handle('mail', () => started.push('stored'));
  await clock.advance(100);
  node.setConnected(false);
  await cluster.now(leader.control.upsert('x', { handler: 'mail', at: 1 }));
  await cluster.now(first.release());
  await cluster.advanceTo(5100);
  node.installSnapshot();
  await clock.advance(0);
  expect(started.sort()).toEqual(['job', 'lock', 'stored']);
  node.setConnected(false);
  const { session } = cluster.tables.schedules.workers.get(2)!;
  cluster.append(leader, { kind: 'schedule', order: { do: 'leave', node: 2, session } }, () => {});
  node.installSnapshot();
  await clock.advance(0);
  expect(node.proposed.slice(-2).sort()).toEqual(['5100 handle', '5100 register']);
});

test('an instance defines in its next cluster what that lacks, with its pause, and not what was removed', async () => {
  const cluster = new LogCluster();
  let beforeRead = () => {};
  const node = cluster.add({
    read: async query => {
      await pause(cluster.clock, 10);
      beforeRead();
      return query();
    },
  });
  for (const name of ['kept', 'paused', 'running', 'removed']) node.schedules.add(name, ONCE, hang);
  await cluster.now(Promise.all([node.control.pause('paused'), node.control.remove('removed')]));
  node.schedules.redefineAll();
  beforeRead = () => {
    beforeRead = () => {};
    for (const name of ['paused', 'running'])
      node.tables.schedules.apply({ term: 1 }, { do: 'remove', name }, () => true);
  };
  const before = cluster.entries.length;
  await cluster.advanceTo(15);
  expect(cluster.entries.slice(before).map(({ command }) => command.order)).toMatchObject([
    { do: 'register', name: 'paused', creates: true },
    { do: 'pause', name: 'paused' },
    { do: 'register', name: 'running', creates: true },
  ]);
});

test("a leader that can't parse a schedule says so once, and still announces the others", async () => {
  const createCalendar = (cron: string, zone: string) =>
    cron === ONCE.cron ? expect.unreachable('too new') : systemCalendar(cron, zone);
  const { cluster, node } = start({ createCalendar });
  const started: string[] = [];
  for (const cron of [ONCE.cron, '6 0 * * * *'])
    node.schedules.add(cron, cron, () => started.push(cron));
  await cluster.advanceTo(9000);
  expect([started, cluster.lines]).toEqual([
    ['6 0 * * * *'],
    [expect.stringMatching(/can't parse.*too new/)],
  ]);
});

test('sixty due times take two entries', async () => {
  const { cluster, leader } = start();
  await cluster.now(
    Promise.all(
      Array.from({ length: 60 }, (_, i) =>
        leader.control.upsert(`${99 - i}`, { handler: 'x', at: 1000 }),
      ),
    ),
  );
  await cluster.advanceTo(2000);
  const entries = cluster.entries
    .slice(60)
    .map(({ command: { order } }) => (order.do === 'dueMany' ? order.commands : [order]));
  expect(entries.map(({ length }) => length)).toEqual([32, 28]);
  expect(entries[0]![0]).toMatchObject({ name: '99', until: 1000 });
});

test('an idle leader reads no schedule, and one that has ended starts no timer', async () => {
  const { cluster, clock, leader, node } = start();
  node.schedules.add('job', '0 1 * * *', hang);
  await clock.advance(1000);
  const get = vi.spyOn(leader.tables.schedules, 'get');
  await clock.advance(100_000);
  expect(get).not.toHaveBeenCalled();
  await cluster.now(leader.control.runNow('job'));
  for (const one of [leader, node]) one.kill();
  await clock.advance(0);
  const after = vi.spyOn(clock, 'after');
  await clock.advance(100_000);
  expect([after.mock.calls, cluster.lines]).toEqual([[], []]);
});

test.each([
  [4999, []],
  [5000, [1000, 601_000]],
])("a leader's clock that is %i ms ahead is logged at %j", async (aheadMs, times) => {
  const { cluster, clock, leader } = start();
  await clock.advance(1000);
  for (const _ of [1, 2, 3]) {
    leader.tables.schedules.onLeaderTime(clock.wall() + aheadMs);
    await clock.advance(300_000);
  }
  expect(cluster.lines).toEqual(
    times.map(at => expect.stringContaining(`${at} 1 the leader's clock is 5 s ahead`)),
  );
});

test.each([
  ['STOPPED', ['5300 finish']],
  ['TIMEOUT', ['5300 finish', '5350 finish', '5400 finish']],
] as const)('the end of a run that fails with %s is proposed at %j', async (refusal, proposed) => {
  const { cluster, clock, node } = start();
  node.schedules.add('job', ONCE, () => pause(clock, 300));
  await cluster.advanceTo(5100);
  node.refusal = refusal;
  await cluster.advanceTo(5420);
  expect(node.proposed.filter(one => one.endsWith('finish'))).toEqual(proposed);
});

test.each([
  [false, ['5300 finish', '8350 end', '11400 end']],
  [true, ['5300 end', '8350 end', '11400 end']],
] as const)(
  'the end of a run that gets no answer (stepwise: %s) is repeated after each TTL',
  async (isStepwise, proposed) => {
    const { cluster, clock, node } = start();
    cluster.isStepwise = isStepwise;
    node.schedules.add('job', ONCE, () => pause(clock, 300));
    await cluster.advanceTo(5100);
    node.setConnected(false);
    await cluster.advanceTo(12_000);
    expect(node.proposed.filter(one => /finish|end/.test(one))).toEqual(proposed);
  },
);

test.each([
  ['take', 'untake', false, [5000, 8050, 11_100]],
  ['begin', 'unbegun', true, [5000, 8050, 11_100]],
] as const)(
  'a late %s is followed by %s until that is answered',
  async (verb, undo, isStepwise, times) => {
    const { cluster, clock, node } = start();
    cluster.isStepwise = isStepwise;
    node.schedules.add('job', ONCE, hang);
    cluster.appended = ({ command }) => {
      if (command.order.do !== verb) return;
      clock.suspend(3000);
      node.sends = false;
    };
    await cluster.advanceTo(12_000);
    expect(node.proposed.filter(one => one.endsWith(undo))).toEqual(
      times.map(at => `${at} ${undo}`),
    );
  },
);

test('a stored schedule that is removed and created again during its run causes no warning', async () => {
  const { cluster, clock, leader, node } = start();
  node.control.handle('mail', () => pause(clock, 300));
  await cluster.now(leader.control.upsert('x', { handler: 'mail', at: 1000 }));
  await cluster.advanceTo(1100);
  await cluster.now(leader.control.remove('x'));
  await cluster.now(leader.control.upsert('x', { handler: 'mail', at: 5000 }));
  await cluster.advanceTo(6000);
  expect([cluster.history('take'), cluster.lines]).toEqual([['1000 2 take', '5000 2 take'], []]);
});

test('close() waits for the last run of a handler that was stopped before', async () => {
  const { cluster, clock, leader, node } = start();
  const handle = node.control.handle<number>('mail', { drainMs: 5000 }, ({ data }) =>
    pause(clock, data),
  );
  for (const data of [200, 400, 900])
    await cluster.now(leader.control.upsert(`${data}`, { handler: 'mail', at: 1000, data }));
  await cluster.advanceTo(1100);
  void handle.stop();
  await cluster.advanceTo(1500);
  const closedAt = node.close().then(() => clock.now());
  await cluster.advanceTo(3000);
  expect([await closedAt, cluster.tables.schedules.isEmpty]).toEqual([1900, true]);
});

test('a standby leaves a run to a node that keeps beginning others, but only ten times', async () => {
  const { cluster, leader, node } = start();
  const standby = cluster.add();
  const schedule = (one: LogNode) => one.schedules.add('job', ONCE, hang);
  for (const one of [node, standby]) schedule(one);
  node.schedules.add('busy', '* * * * * *', () => {});
  await cluster.advanceTo(30_000);
  expect([cluster.history('claim'), leader.proposed.some(one => one.endsWith('rollCall'))]).toEqual(
    [['16000 3 claim'], true],
  );
});

test('a waiter that keeps others waiting while it gets no answers leaves the head of the queue', async () => {
  const { cluster, clock, leader, node } = start();
  node.answerMs = 1500;
  void node.locks.lock('a', { ttlMs: 3000 });
  await clock.advance(100);
  const heldAt = leader.locks.lock('a').then(() => clock.now());
  await clock.advance(5000);
  expect([await heldAt, cluster.history('release')[0]]).toEqual([2550, '2550 2 release']);
});

test.each<[unknown, string]>([
  [{ message: 'plain' }, 'plain'],
  [new AggregateError([new Error('a'), new Error(''), new Error('b')]), 'a; b'],
  [new RangeError(), 'RangeError'],
  [new Error('x'.repeat(2000)), 'x'.repeat(1000)],
  [new Error('', { cause: new Error('why') }), 'why'],
  [new AggregateError(Array.from({ length: 20 }, (_, i) => `${i}`)), '0; 1; 2; 3; 4; 5; 6'],
  [null, 'null'],
])('the stored text of an error, number %#', (error, text) => {
  expect(errorText(error)).toBe(text);
});

test.each<[unknown, string]>([
  ['text', 'text'],
  [
    { message: 'a', stack: 'Error: a\n    at f\n    at g', cause: 'b' },
    'a (Error: a at f at g; caused by b)',
  ],
  [{ message: 'new', stack: 'Error: old' }, 'new (new Error: old)'],
  [
    { message: 'x'.repeat(5000), stack: `${'x'.repeat(5000)}\n at f` },
    `${'x'.repeat(1000)} (${'x'.repeat(1000)} at f)`,
  ],
  [{ message: 'a', stack: 'a'.repeat(5000) }, `a (${'a'.repeat(4000)})`],
])('the log line of an error, number %#', (error, text) => {
  expect(failureMessage('key', error)).toBe(`the run key failed: ${text}`);
});

test.each([
  ['30 2 * * *', 'Europe/Berlin', '2027-03-27T12:00Z', ['2027-03-28T01:00Z', '2027-03-29T00:30Z']],
  ['30 2 * * *', 'Europe/Berlin', '2027-10-30T12:00Z', ['2027-10-31T00:30Z', '2027-11-01T01:30Z']],
  ['30 3 * * *', 'Europe/Berlin', '2027-10-30T12:00Z', ['2027-10-31T02:30Z', '2027-11-01T02:30Z']],
  ['0 9 * * *', 'Asia/Kolkata', '2027-01-01T03:30Z', ['2027-01-02T03:30Z', '2027-01-03T03:30Z']],
  [
    '0 9 * * *',
    'Africa/Monrovia',
    '1971-01-01T00:00Z',
    ['1971-01-01T09:44:30Z', '1971-01-02T09:44:30Z'],
  ],
  [
    '0 0 9 * * *',
    'America/New_York',
    '2027-03-13T13:59Z',
    ['2027-03-13T14:00Z', '2027-03-14T13:00Z'],
  ],
])('%s in %s is due after %s at %j, to the millisecond', (cron, zone, from, expected) => {
  const calendar = systemCalendar(cron, zone);
  const times = expected.map(Date.parse);
  expect([Date.parse(from), times[0]!].map(time => calendar.next(time))).toEqual(times);
  // A long range is searched backwards.
  expect(calendar.newest(2, times[0]! - 30 * 86_400_000, times[1]!)).toEqual(times);
  expect(calendar.newest(1, times[0]! - 30 * 86_400_000, times[1]! - 1000)).toEqual([times[0]]);
});

test.each([
  ['takes its runs', 0],
  ['has crashed', 4],
])('the only worker, which %s, gets %i roll calls', async (state, count) => {
  const { cluster, node } = start();
  node.schedules.add('job', '*/7 * * * * *', () => {});
  await cluster.advanceTo(8000);
  if (state === 'has crashed') node.kill();
  await cluster.advanceTo(90_000);
  expect(cluster.history('rollCall')).toHaveLength(count);
});

test('a handler that is replaced during a run gives the next run of that schedule to the new function', async () => {
  const { cluster, clock, leader, node } = start();
  const started: string[] = [];
  node.schedules.onReplaced = () => {};
  node.control.handle('mail', () => pause(clock, 1500 * started.push('old')));
  await cluster.now(leader.control.upsert('x', { handler: 'mail', everyMs: 1000 }));
  await cluster.advanceTo(1100);
  node.control.handle('mail', () => started.push('new'));
  await cluster.advanceTo(2900);
  expect(started).toEqual(['old', 'new']);
});

test('schedules that share a calendar compute each due time once', () => {
  const slow = { next: vi.fn((after: number) => after + 10), newest: vi.fn() };
  const calendar = withCache(slow);
  expect([0, 10, 0, 9, 19].map(after => calendar.next(after))).toEqual([10, 20, 10, 10, 20]);
  expect(slow.next.mock.calls).toEqual([[0], [10]]);
});
