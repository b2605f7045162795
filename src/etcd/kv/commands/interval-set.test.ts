import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { type Interval, IntervalSet } from './interval-set.ts';

afterEach(() => vi.restoreAllMocks());

const interval = (from: number, to: number | null): Interval => ({
  from: Uint8Array.of(from >> 8, from),
  to: to === null ? null : Uint8Array.of(to >> 8, to),
});

test('a key is covered when one of the ranges holds it, however they came together', async () => {
  const number = fc.integer({ min: 0, max: 40 });
  const pair = fc.tuple(number, fc.option(number, { freq: 20 }));
  await fc.assert(
    fc.property(fc.array(fc.array(pair, { maxLength: 6 }), { maxLength: 12 }), groups => {
      const set = new IntervalSet([]);
      for (const group of groups)
        set.addAll(new IntervalSet(group.map(([a, b]) => interval(a, b))));
      const all = groups.flat();
      for (let key = 0; key <= 41; key++) {
        const isIn = all.some(([from, to]) => from <= key && (to === null || key < to));
        expect(set.covers(Uint8Array.of(0, key))).toBe(isIn);
      }
    }),
  );
});

test('ranges that are added one by one are sorted again only a few times each', () => {
  const count = 10_000;
  let sorted = 0;
  const { sort } = Array.prototype;
  vi.spyOn(Array.prototype, 'sort').mockImplementation(function (this: unknown[], order) {
    sorted += this.length;
    return sort.call(this, order);
  });
  const set = new IntervalSet([]);
  for (let i = 0; i < count; i++) set.addAll(new IntervalSet([interval(2 * i, 2 * i + 1)]));
  expect(sorted).toBeLessThan(count * 2 * Math.log2(count));
});
