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
  [2048, 128, 16],
  [6400, 128, 50],
  [40_000, 157, 256],
])('%i commands a second take %i writes for %i commands each', (rate, count, length) => {
  const lengths = lastSecondAt(rate).map(([first, last]) => last - first + 1);
  expect(lengths).toEqual(Array(count).fill(length));
});

test('the first warning after a crash joins the commands of one type', () => {
  const warnings: string[] = [];
  const file = { read: (): IndexRange => [10, 265], write() {}, close() {} };
  new ApplyProgress(file, text => warnings.push(text)).begin({ applied: 19, last: 99 }, index => ({
    command: { type: index === 50 ? 'b' : 'a' },
  }));
  expect(warnings).toEqual([
    expect.stringContaining(
      'at index 20 to 49 of the type "a", or index 50 of the type "b", or index 51 to 99 of the type "a".',
    ),
  ]);
});

test('the advice to skip is withdrawn once, after the last suspect has returned', async () => {
  const warnings: string[] = [];
  const file = { read: (): IndexRange => [1, 16], write() {}, close() {} };
  const progress = new ApplyProgress(file, text => warnings.push(text));
  progress.begin({ applied: 0, last: 2 }, () => ({ command: null }));
  for (const index of [1, 2, 3]) progress.applying(index, null);
  expect(warnings.splice(0).at(-1)).toContain('skipCommands: [2]');
  await null;
  expect(warnings).toEqual([expect.stringContaining('has another cause')]);
});
