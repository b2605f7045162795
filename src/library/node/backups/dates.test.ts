import { expect, test } from 'vitest';
import type { Lineage } from '../../../core/members/lineage.ts';
import { misdatedBackups } from './dates.ts';

const DAY = 86_400_000;
const backup = (day: number, cluster = 1, lineage: Lineage | null = null) => ({
  id: `${day}`,
  position: 0,
  time: day * DAY,
  cluster,
  lineage,
});
const misdated = (...backups: ReturnType<typeof backup>[]) =>
  [...misdatedBackups(backups, 10 * DAY).keys()].map(({ id }) => Number(id));

test.each([
  ['right clocks', [1, 2, 3], []],
  ['clocks that differ by seconds', [1, 2, 1.9999, 3], []],
  ['a clock that is behind for two backups', [5, 6, 2, 3, 7], [2, 3]],
  ['a date in the future', [1, 400, 2, 3], [400]],
  ['a date that was ahead and has passed', [1, 4, 2, 3, 5, 6], [2, 3]],
])('the misdated backups with %s', (_, days, expected) => {
  expect(misdated(...days.map(day => backup(day)))).toEqual(expected);
});

test("a predecessor's dates count, and those of a neighbour do not", () => {
  const lineage = { predecessors: [{ cluster: 1 }] } as unknown as Lineage;
  expect(misdated(backup(5), backup(2, 2), backup(3, 3, lineage))).toEqual([3]);
});
