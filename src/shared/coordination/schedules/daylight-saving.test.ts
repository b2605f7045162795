import { equal } from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { inZone, type Times } from './daylight-saving.ts';

const HOUR_MS = 3_600_000;

function timesOf(sorted: readonly number[]): Times {
  return {
    after: time => sorted.find(one => one > time) ?? null,
    before: time => sorted.findLast(one => one < time) ?? null,
  };
}

test.each([
  ['Europe/Berlin', '2027-03-28T01:00Z', 1, 2],
  ['Europe/Berlin', '2027-10-31T01:00Z', 2, 1],
  ['America/New_York', '2027-03-14T07:00Z', -5, -4],
  ['America/New_York', '2027-11-07T06:00Z', -4, -5],
  ['Australia/Lord_Howe', '2027-04-03T15:00Z', 11, 10.5],
  ['Europe/London', '2027-03-28T01:00Z', 0, 1],
])(
  'in %s around %s, a set time is due when the wall clock first reaches it',
  (zone, date, hoursBefore, hoursAfter) => {
    const dice = new Dice(1);
    const changeAt = Date.parse(date);
    const old = hoursBefore * HOUR_MS;
    const next = hoursAfter * HOUR_MS;
    const momentOf = (set: number) =>
      set - old < changeAt ? set - old : Math.max(changeAt, set - next);
    const near = () =>
      changeAt + HOUR_MS * dice.pick([-24, -1, -0.5, 0, 0, 0.5, 1, 23, 24]) + dice.between(-1, 1);
    for (let round = 0; round < 60; round++) {
      const sets = [old, old, next, next].map(offset => near() + offset).sort((a, b) => a - b);
      const moments = sets.map(momentOf);
      const times = inZone(timesOf(sets), zone);
      const expected = timesOf(moments);
      for (const time of [near(), dice.pick(moments) + dice.between(-1, 1)]) {
        equal(times.after(time), expected.after(time));
        equal(times.before(time), expected.before(time));
      }
    }
  },
);

test('the schedules of a zone share one formatter', () => {
  inZone(timesOf([]), 'Europe/Oslo');
  const create = vi.spyOn(Intl, 'DateTimeFormat');
  inZone(timesOf([]), 'Europe/Oslo');
  expect(create).not.toHaveBeenCalled();
});
