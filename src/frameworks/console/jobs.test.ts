import { expect, test } from 'vitest';
import { ScheduleRows } from './jobs.ts';

const due = new Date(0);

async function problemOf(changes: object, now = 0) {
  const idle = { name: 'job', isPaused: false, running: null, waiting: 0, next: null, last: null };
  const inspector = { clock: { now: () => now }, schedules: async () => [{ ...idle, ...changes }] };
  const [row] = await new ScheduleRows({ inspector } as never).fresh();
  return row!.problem?.name;
}

test('a run that was given up after a crash is a failure, and one that runs again is not', async () => {
  const history = [{ due, outcome: 'crashed' }];
  expect(await problemOf({ history, last: { due, end: 'crashed' } })).toBe('JOB_FAILING');
  expect(await problemOf({ history, last: { due, end: 'done' } })).toBeUndefined();
});

test('a one-off job that lost its only node, or was given up after an interruption, is a problem', async () => {
  const lost = { history: [], nodes: [], running: { due }, blocksFrom: null };
  expect(await problemOf(lost)).toBe('JOB_NOT_RUNNING');
  const history = [{ due, outcome: 'interrupted' }];
  expect(await problemOf({ history })).toBe('JOB_FAILING');
  expect(await problemOf({ history, waiting: 1 })).toBeUndefined();
});

test('a run that starts just before the next due time and takes as long as usual does not hang', async () => {
  const history = [{ due, outcome: 'done', durationMs: 60_000 }];
  const job = { history, running: { due, startedAt: due }, blocksFrom: 5000 };
  expect(await problemOf(job, 70_000)).toBeUndefined();
  expect(await problemOf(job, 130_000)).toBe('JOB_HUNG');
});
