import { expect, test, vi } from 'vitest';
import { systemCalendar } from '../system-calendar.ts';
import { JobProblems } from './job-problems.ts';

const ONCE = { cron: '@at 1970-01-01T00:00:00.000Z', timeZone: 'UTC' };
const IDLE = {
  definition: { cron: '*/5 * * * * *', timeZone: 'UTC' },
  versions: [{}],
  until: 1,
  runs: [],
  last: null,
};
const RUNNING = { due: 0, token: 1, start: { at: 0 } };

function tableOf(changes: object, count = 1) {
  const time = { ms: 0 };
  const all = vi.fn(() =>
    Array.from({ length: count }, (_, i) => [`${i}`, { ...IDLE, ...changes }]),
  );
  const createCalendar = vi.fn(systemCalendar);
  const table = { registered: all, stored: { all: [] }, workers: { nodesFor: () => [] } };
  const parts = { clock: { now: () => time.ms }, table, createCalendar };
  const problems = new JobProblems(parts as never);
  const at = (ms: number) => {
    time.ms = ms;
    return problems.all();
  };
  return { problems, at, all, createCalendar };
}

const problemOf = (changes: object, now = 0) => tableOf(changes).at(now)[0]?.name;

test('a run that was given up after a crash is a failure, and one that runs again is not', () => {
  const history = [{ outcome: 'crashed' }];
  expect(problemOf({ history, last: { end: 'crashed' } })).toBe('JOB_FAILING');
  expect(problemOf({ history, last: { end: 'done' } })).toBeUndefined();
});

test('a one-off job that lost its only node, or was given up after an interruption, is a problem', () => {
  expect(problemOf({ definition: ONCE, versions: [], runs: [RUNNING] })).toBe('JOB_NOT_RUNNING');
  expect(problemOf({ definition: ONCE, versions: [] })).toBeUndefined();
  const interrupted = { definition: ONCE, history: [{ outcome: 'interrupted' }] };
  expect(problemOf(interrupted)).toBe('JOB_FAILING');
  expect(problemOf({ ...interrupted, runs: [{ token: 0 }] })).toBeUndefined();
});

test.each<[string, object, number]>([
  ['30 seconds', {}, 30_000],
  ['twice its longest recent success', { history: [{ outcome: 'done', ms: 60_000 }] }, 120_000],
  ['its next due time', { definition: { cron: '0 * * * *', timeZone: 'UTC' } }, 3_600_000],
])('a run hangs only after %s', (_, changes, ms) => {
  const job = { ...changes, runs: [RUNNING] };
  expect([problemOf(job, ms - 1), problemOf(job, ms)]).toEqual([undefined, 'JOB_HUNG']);
});

test('the table is read once, however it changes, and its problems need no calendar', () => {
  const { problems, at, all, createCalendar } = tableOf({ versions: [] }, 100);
  for (const ms of [0, 5000, 10_000]) expect(at(ms)).toHaveLength(100);
  problems.tableChanged('0');
  problems.tableChanged('1', IDLE as never);
  expect(at(15_000)).toHaveLength(98);
  expect([all.mock.calls.length, createCalendar.mock.calls.length]).toEqual([1, 0]);
});
