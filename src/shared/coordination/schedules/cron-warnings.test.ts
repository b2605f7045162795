// Times and zones as applications have them at hand.

import { expect, test } from 'vitest';
import { systemCalendar } from '../system-calendar.ts';
import { CronWarnings } from './cron-warnings.ts';
import { parseUpsert, type UpsertOptions } from './stored/options.ts';

const NOW = Date.UTC(2030, 0, 1);
const ENVIRONMENT = { clock: { now: () => NOW, wall: () => NOW }, createCalendar: systemCalendar };

function upsert(time: Partial<UpsertOptions>) {
  const warnings: string[] = [];
  const check = new CronWarnings({ ...ENVIRONMENT, warn: text => void warnings.push(text) });
  const { definition } = parseUpsert('job', { handler: 'mail', ...time }, ENVIRONMENT);
  for (let i = 0; i < 2; i++) check.check(definition);
  return { cron: definition.cron, warnings };
}

test.each([
  '2030-01-31T09:00:00.000Z',
  '2030-01-31t09:00z',
  '2030-01-31T10:00:00+01:00',
  '2030-01-31T03:30:00-0530',
  '2030-01-31 09:00:00.000123+00',
])('at: %j is 9:00 UTC', at => {
  expect(upsert({ at })).toEqual({ cron: '@at 2030-01-31T09:00:00.000Z', warnings: [] });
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
  [{ cron: '0 9 * * *', timeZone: 'est' }, '2030-01-01T14:00:00.000Z'],
  [{ cron: '0 9 * * *', timeZone: 'Etc/GMT+5' }, 'means UTC-5'],
  ...['UTC', 'GMT', 'CET', 'Etc/GMT', 'Europe/London', 'EST5EDT'].map(
    timeZone => [{ cron: '0 9 * * *', timeZone }, null] as const,
  ),
])('%j is accepted, with the warning %j', (time, warning) => {
  expect(upsert(time).warnings).toEqual(warning ? [expect.stringContaining(warning)] : []);
});

test.each([
  [
    'Etc/GMT+5',
    'means UTC-5. The next due times of "0 9 * * *": 1970-01-01T14:00:00.000Z, 1970-01-02T14:00:00.000Z, 1970-01-03T14:00:00.000Z. ',
  ],
  ['Etc/GMT-5', 'means UTC+5.'],
  ['Europe/Berlin', null],
])('the zone %s is explained once if it is ambiguous', (timeZone, text) => {
  const warnings: string[] = [];
  const clock = { now: () => 0, wall: () => 0 };
  const check = new CronWarnings({ ...ENVIRONMENT, clock, warn: line => warnings.push(line) });
  for (const _ of [1, 2]) check.check({ cron: '0 9 * * *', timeZone });
  expect(warnings).toEqual(text === null ? [] : [expect.stringContaining(text)]);
});
