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

/** Starts a process on the file, with commands at the indexes 1 to 3. */
function restart(disk: { range: IndexRange }) {
  const warnings: string[] = [];
  const write = (...range: IndexRange) => void (disk.range = range);
  const file = { read: () => disk.range, write, close() {} };
  const progress = new ApplyProgress(file, text => warnings.push(text));
  progress.begin({ applied: 0, last: 3 }, () => ({ command: null }));
  const apply = (...indexes: number[]): void => {
    for (const index of indexes) progress.applying(index, null);
  };
  return { warnings, apply };
}

test('the start after one crash logs nothing', async () => {
  const { warnings, apply } = restart({ range: [1, 16] });
  apply(1, 2, 3);
  await null;
  expect(warnings).toEqual([]);
});

test.each([
  ['before it applies a command', []],
  ['after the commands have returned', [1, 2, 3]],
])('a second crash %s accuses no command', async (_, indexes) => {
  const disk = { range: [1, 16] as IndexRange };
  restart(disk).apply(...indexes);
  await null;
  expect(restart(disk).warnings).toEqual([]);
});

test('the start after a second crash within a command advises to skip that command', () => {
  const disk = { range: [1, 16] as IndexRange };
  restart(disk).apply(1, 2);
  expect(restart(disk).warnings).toEqual([expect.stringContaining('skipCommands: [2]')]);
});

test('the advice to skip is withdrawn once the command has returned', async () => {
  const { warnings, apply } = restart({ range: [2, 2] });
  apply(1, 2, 3);
  await null;
  expect(warnings.slice(1)).toEqual([expect.stringContaining('none of them has hung')]);
});

test("an instance's first line after a crash joins the commands of one type", () => {
  const warnings: string[] = [];
  const progress = new ApplyProgress([10, 265], text => warnings.push(text));
  progress.begin({ applied: 19, last: 99 }, index => ({
    command: { type: index === 50 ? 'b' : 'a' },
  }));
  expect(warnings).toEqual([
    expect.stringContaining(
      'index 20 to 49 of the type "a", index 50 of the type "b", index 51 to 99 of the type "a".',
    ),
  ]);
});
