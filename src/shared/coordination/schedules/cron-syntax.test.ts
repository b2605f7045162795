import { Cron } from 'croner';
import { createTask, validate } from 'node-cron';
import { expect, onTestFinished, test, vi } from 'vitest';
import { generatedCrons } from '../../../../test/support/cron-expressions.ts';
import { systemCalendar } from '../system-calendar.ts';
import { ambiguityOf, portableCron } from './cron-syntax.ts';
import { parsePolicy } from './definition.ts';

const NOW = Date.parse('2026-03-04T10:07:20Z');
const SYSTEM = { clock: { now: () => NOW }, createCalendar: systemCalendar };
const stored = (cron: string) => parsePolicy('job', { cron }, SYSTEM).definition.cron;

test.each([
  ['0/15 * * * *', '0-59/15 * * * *'],
  ['0 0/5 * 1/1 * ?', '0 0-59/5 * 1-31/1 * ?'],
  ['0 9 * January-March Monday#2', '0 9 * Jan-Mar Mon#2'],
  ['0 22-2 * * FRI-MON', '0 22,23,0,1,2 * * 5,6,0,1'],
  ['0 22-4/3 1 nov-feb +Monday', '0 22,1,4 1 11,12,1,2 +Mon'],
  ['@weekdays', '0 0 * * 1-5'],
])('%s is stored as %s, which older releases read', (cron, expected) => {
  expect(stored(cron)).toBe(expected);
});

test.each([
  ['0/15 * * * ? *', 'EventBridge'],
  ['0 12 ? * MON *', 'EventBridge'],
  ['0 9 1-7 * Monday', 'node-cron'],
  ['0 25-2 * * *', 'not a valid schedule'],
  ['0 22-2/0 * * *', 'not a valid schedule'],
  ['*/90 * * * *', 'not a valid schedule'],
])('%s is refused', (cron, text) => expect(() => stored(cron)).toThrow(text));

test.each([
  ['0 12 * * ? *', /EventBridge/],
  ['0 9 1-7 * 1', /node-cron/],
  ['0 0 9 ? * 2', /Quartz/],
  ['0 9 1-7 * +1', null],
  ['0 0 9 ? * MON#2', null],
  ['Tue, 01 Jan 2030 09:00:00 GMT', null],
])('%s is stored as it is, unless it has the refusal %s', (cron, refusal) => {
  if (refusal === null) expect(stored(cron)).toBe(cron);
  else expect(() => stored(cron)).toThrow(refusal);
});

test('a generated expression that earlier releases accepted is not changed', () => {
  const accepted = generatedCrons(1000).filter(cron => {
    try {
      return new Cron(cron);
    } catch {
      return false;
    }
  });
  expect(accepted.length).toBeGreaterThan(100);
  expect(accepted.map(portableCron)).toEqual(accepted);
});

test('a generated expression is ambiguous, or has the due times that node-cron gives it', () => {
  vi.useFakeTimers({ toFake: ['Date'], now: NOW });
  onTestFinished(() => void vi.useRealTimers());
  const compared = generatedCrons(150).filter(cron => ambiguityOf(cron) === null && validate(cron));
  expect(compared.length).toBeGreaterThan(50);
  for (const cron of compared) {
    const task = createTask(cron, () => {}, { timezone: 'UTC' });
    const theirs = task.getNextRuns(4).map(Number);
    void task.destroy();
    const calendar = systemCalendar(cron, 'UTC');
    expect(
      [NOW, ...theirs.slice(0, -1)].map(time => calendar.next(time)),
      cron,
    ).toEqual(theirs);
  }
});

test.each([
  ['seconds', 0, 0, 59],
  ['minutes', 1, 0, 59],
  ['hours', 2, 0, 23],
  ['days', 3, 1, 31],
  ['months', 4, 1, 12],
  ['weekdays', 5, 0, 6],
])('a range of %s wraps around, and an invalid one is left as it is', (_, field, min, max) => {
  const values = Array.from({ length: max - min + 1 }, (_, i) => min + i);
  const rewritten = (item: string) =>
    portableCron(Array(6).fill('*').with(field, item).join(' ')).split(' ')[field];
  for (const from of [min + 1, max - 1, max])
    for (const to of [min, from - 1])
      for (const step of [1, 2, 5, values.length]) {
        const range = [...values.filter(n => n >= from), ...values.filter(n => n <= to)];
        expect(rewritten(`${from}-${to}/${step}`)).toBe(
          range.filter((_, i) => i % step === 0).join(),
        );
      }
  const kept = [
    `${max}-${max}`,
    `${max + 2}-${min}`,
    `${max}-${min - 1}`,
    `${max}-${min}/${values.length + 1}`,
  ];
  expect(kept.map(rewritten)).toEqual(kept);
});
