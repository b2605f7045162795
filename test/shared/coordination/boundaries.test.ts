// Both sides of each limit of a schedule: its options, its calendar, and the moments at which the leader acts.

import { expect, test, vi } from 'vitest';
import { withCache } from '../../../src/shared/coordination/schedules/calendar.ts';
import { parsePolicy } from '../../../src/shared/coordination/schedules/definition.ts';
import { dueCommand, isBehind } from '../../../src/shared/coordination/schedules/due-command.ts';
import { intervalCalendar } from '../../../src/shared/coordination/schedules/interval.ts';
import { queueDueTimes } from '../../../src/shared/coordination/schedules/run-queue.ts';
import type {
  Definition,
  Run,
  Schedule,
} from '../../../src/shared/coordination/schedules/state.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { Dice } from '../../support/dice.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { LogCluster } from './log-cluster.ts';

const YEAR_MS = 366 * 86_400_000;
const LIMIT = 2 ** 31;

function scheduleOf(
  missed: Definition['missed'],
  until: number | null,
  runs: Partial<Run>[],
): Schedule {
  return {
    definition: { cron: '* * * * * *', timeZone: 'UTC', missed, crashed: 'run-again' },
    isPaused: false,
    until,
    runs: runs.map(run => ({ due: 0, token: 0, node: 0, attempt: 0, lost: [], ...run })),
    last: null,
  };
}

test.each<[string, number[], number[]]>([
  ['everyMs', [1000, YEAR_MS], [0, 999, 1001, YEAR_MS + 1000]],
  ['ttlMs', [1000, LIMIT - 1], [999, LIMIT]],
  ['drainMs', [0, LIMIT - 1], [-1, LIMIT]],
  ['timeoutMs', [1, LIMIT - 1], [0, LIMIT]],
  ['retries', [0, Number.MAX_SAFE_INTEGER], [-1, 0.5]],
  ['retryDelayMs', [0, LIMIT - 1], [-1, LIMIT]],
  ['retryDelayMaxMs', [0, LIMIT - 1], [-1, LIMIT]],
])('%s is kept at %j, and an error names it at %j', (option, valid, invalid) => {
  const environment = { clock: new VirtualClock(), createCalendar: systemCalendar };
  const parse = (value: number) =>
    parsePolicy('job', { everyMs: 5000, [option]: value }, environment);
  for (const value of valid)
    expect(parse(value)).toMatchObject(
      option === 'everyMs'
        ? { definition: { cron: `@every ${value / 1000}s` } }
        : { [option]: value },
    );
  for (const value of invalid) expect(() => parse(value)).toThrow(`${option} is ${value}, but`);
});

test('calendars give the times that a search of each second gives', () => {
  const dice = new Dice(1);
  const calendars = [
    intervalCalendar(5000),
    withCache(intervalCalendar(5000)),
    systemCalendar('*/5 * * * * *', 'UTC'),
  ];
  const all = Array.from({ length: 100 }, (_, i) => 5000 * i);
  const near = () => 5000 * dice.between(1, 30) + dice.pick([-1000, 0, 1000]);
  for (let i = 0; i < 60; i++) {
    const from = near();
    const until = near();
    const countMax = dice.pick([1, 3, 100]);
    for (const calendar of calendars)
      expect([calendar.next(from), calendar.newest(countMax, from, until)]).toEqual([
        all.find(time => time > from),
        all.filter(time => time > from && time <= until).slice(-countMax),
      ]);
  }
});

test('an interval in the notation of cron follows its time zone', () => {
  const zones = ['Asia/Kathmandu', 'Asia/Kolkata', 'UTC'];
  const from = Date.UTC(2027, 0);
  const minutes = zones.map(
    zone => (systemCalendar('0 * * * *', zone).next(from)! - from) / 60_000,
  );
  expect(minutes).toEqual([15, 30, 60]);
});

test.each([
  [8, 0],
  [9, 1],
  [10_000, 1],
])('%i missed due times cost at most nine steps, and %i searches backwards', (count, searches) => {
  const slow = intervalCalendar(1000);
  const next = vi.spyOn(slow, 'next');
  const newest = vi.spyOn(slow, 'newest');
  expect(withCache(slow).newest(1, 0, 1000 * count)).toEqual([1000 * count]);
  expect([next.mock.calls.length, newest.mock.calls.length]).toEqual([9, searches]);
});

test.each<[string, Schedule, number]>([
  ['its next due time', scheduleOf('run-once', 0, [{}]), 90_000],
  ['its retry', scheduleOf('run-once', 0, [{ attempt: 1, retry: { inMs: 1, at: 7000 } }]), 7000],
  ['a run that is too late', scheduleOf('skip', 0, [{ due: 1000 }]), 61_001],
])('a schedule needs the leader for %s, and not a millisecond earlier', (_, schedule, at) => {
  expect([at - 1, at].map(now => isBehind(schedule, 90_000, now))).toEqual([false, true]);
});

test.each([
  [3_600_000, false],
  [3_600_001, true],
])('a clock that is set back by %i ms restarts a schedule: %s', (backMs, restarts) => {
  const until = 10_000_000;
  const now = 10_000_000 - backMs;
  const schedule = scheduleOf('run-once', until, []);
  expect(isBehind(schedule, Infinity, now)).toBe(restarts);
  expect(dueCommand(schedule, { name: 'job', term: 1, now }, null).until).toBe(
    restarts ? now : until,
  );
});

test('each policy for missed due times keeps the runs that it promises', () => {
  const firstRuns: Partial<Run>[][] = [[], [{}], [{ attempt: 1 }], [{ isManual: true }]];
  for (const missed of ['run-all', 'run-once', 'skip'] as const)
    for (const runs of firstRuns)
      for (const waits of [{}, { waits: true }] as const)
        for (const lateMs of [0, 60_000, 60_001]) {
          const schedule = scheduleOf(missed, 0, runs);
          const times = { from: 0, until: 2000 + lateMs, times: [1000, 2000] };
          queueDueTimes(schedule, { do: 'due', name: 'job', term: 1, ...times, ...waits });
          const [first] = runs;
          const isKept = first && (missed === 'run-all' || first.attempt || first.isManual);
          const isSkipped = lateMs > 60_000 || (first?.attempt && !('waits' in waits));
          const added = {
            'run-all': [1000, 2000],
            'run-once': [2000],
            skip: isSkipped ? [] : [2000],
          };
          expect(schedule.runs.map(({ due }) => due)).toEqual([
            ...(isKept ? [0] : []),
            ...added[missed],
          ]);
        }
});

test('the periodic checks skip a table at rest, and notice its next change', async () => {
  const cluster = new LogCluster();
  const leader = cluster.add();
  const node = cluster.add();
  const handle = node.schedules.add('job', '0 1 * * *', () => {});
  await cluster.advanceTo(40_000);
  const registered = vi.spyOn(leader.tables.schedules, 'registered');
  await cluster.advanceTo(100_000);
  expect(registered).not.toHaveBeenCalled();
  await cluster.now(handle.stop());
  await cluster.advanceTo(160_000);
  expect(leader.schedules.alarms).toEqual([
    expect.stringContaining('no running node has a function'),
  ]);
});
