import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NumberSet } from './number-set.ts';

test('it holds what was added and nothing else, however many there are', async () => {
  const numbers = fc.array(fc.nat(2 ** 30), { maxLength: 3000 });
  await fc.assert(
    fc.property(numbers, numbers, (added, asked) => {
      const ours = new NumberSet();
      const theirs = new Set<number>();
      for (const value of [...added, 0]) {
        ours.add(value);
        theirs.add(value);
      }
      expect(ours.size).toBe(theirs.size);
      for (const value of [...asked, ...added]) expect(ours.has(value)).toBe(theirs.has(value));
    }),
    { numRuns: 50 },
  );
});
