// Times and zones as applications have them at hand.

import { expect, test } from 'vitest';
import { systemCalendar } from '../system-calendar.ts';
import { parseUpsert, type UpsertOptions } from './stored/options.ts';

const NOW = Date.UTC(2030, 0, 1);
const ENVIRONMENT = { clock: { now: () => NOW, wall: () => NOW }, createCalendar: systemCalendar };

function upsert(time: Partial<UpsertOptions>) {
  return parseUpsert('job', { handler: 'mail', ...time }, ENVIRONMENT).definition.cron;
}

test.each([
  '2030-01-31T09:00:00.000Z',
  '2030-01-31t09:00z',
  '2030-01-31T10:00:00+01:00',
  '2030-01-31T03:30:00-0530',
  '2030-01-31 09:00:00.000123+00',
])('at: %j is 9:00 UTC', at => {
  expect(upsert({ at })).toBe('@at 2030-01-31T09:00:00.000Z');
});

test.each([
  '2030-01-31T09:00:00',
  '2030-01-31',
  '2030-02-30T09:00:00Z',
  '2030-13-01T09:00:00Z',
  '2030-01-31T25:00:00Z',
  '1896080400000',
  'tomorrow',
  '',
])('at: %j is refused', at => {
  expect(() => upsert({ at })).toThrow('ISO string with an offset');
});

test.each<readonly [Partial<UpsertOptions>, string | null]>([
  [{ at: NOW / 1000 + 3600 }, 'multiply it by 1000 to get 2030-01-01T01:00:00.000Z'],
  [{ at: new Date(NOW / 1000) }, 'Unix seconds'],
  [{ at: 3_600_000 }, 'Date.now() + delay'],
  [{ at: NOW - 365 * 86_400_000 }, null],
  [{ cron: '0 9 * * *', timeZone: 'BST' }, 'means Asia/Dhaka'],
  [{ cron: '0 9 * * *', timeZone: 'est' }, 'is ambiguous'],
  [{ cron: '0 9 * * *', timeZone: 'Etc/GMT-5' }, 'means UTC+5.'],
  [{ at: 1 }, null],
  [{ at: Date.UTC(1999, 0) }, null],
  [{ cron: '0 9 * * *', timeZone: 'Etc/GMT+5' }, 'means UTC-5'],
  ...['UTC', 'GMT', 'CET', 'Etc/GMT', 'Europe/London', 'EST5EDT', '-05:00'].map(
    timeZone => [{ cron: '0 9 * * *', timeZone }, null] as const,
  ),
])('%j has the refusal %j', (time, refusal) => {
  if (refusal === null) expect(() => upsert(time)).not.toThrow();
  else expect(() => upsert(time)).toThrow(refusal);
});
