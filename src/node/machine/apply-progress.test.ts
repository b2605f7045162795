import { expect, test } from 'vitest';
import { ApplyProgress, type IndexRange } from './apply-progress.ts';

/** Returns the writes of the last of three seconds, and checks that the file covers each command. */
function lastSecondAt(rate: number): IndexRange[] {
  let writes: IndexRange[] = [];
  let range: IndexRange = [0, 0];
  const write = (...written: IndexRange) => {
    range = written;
    writes.push(written);
  };
  const progress = new ApplyProgress({ read: () => range, write, close() {} }, () => {});
  for (let index = 1; index <= 3 * rate; index++) {
    if (index % rate === 1) {
      progress.clear();
      writes = [];
    }
    progress.applying(index, null);
    if (index < range[0] || index > range[1]) throw new Error(`${range} lacks ${index}`);
  }
  return writes;
}

test.each([
  [100, 7, 16],
  [3200, 32, 100],
  [40_000, 157, 256],
])('%i commands a second take %i writes for %i commands each', (rate, count, length) => {
  const lengths = lastSecondAt(rate).map(([first, last]) => last - first + 1);
  expect(lengths).toEqual(Array(count).fill(length));
});
