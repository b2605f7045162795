import { expect, test } from 'vitest';
import { ScheduleRows } from './jobs.ts';

async function problemAfter(outcome: string, lastEnd: string) {
  const due = new Date(0);
  const detail = {
    name: 'job',
    isPaused: false,
    running: null,
    waiting: 0,
    next: null,
    last: { due, end: lastEnd },
    history: [{ due, outcome, error: null }],
  };
  const inspector = { clock: { now: () => 0 }, schedules: async () => [detail] };
  const [row] = await new ScheduleRows({ inspector } as never).fresh();
  return row!.problem?.name;
}

test('a run that was given up after a crash is a failure, and one that runs again is not', async () => {
  expect(await problemAfter('crashed', 'crashed')).toBe('JOB_FAILING');
  expect(await problemAfter('crashed', 'done')).toBeUndefined();
});
