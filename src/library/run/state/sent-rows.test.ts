import { expect, test } from 'vitest';
import { SentRows } from './sent-rows.ts';

test('a row is a copy of its last bytes, whatever their length', () => {
  const rows = new SentRows();
  const buffer = Uint8Array.of(1, 2, 3);
  for (const length of [3, 3, 2]) {
    rows.add([[7, buffer.fill(length + buffer[0]!).subarray(0, length)]]);
    const expected = buffer.slice(0, length);
    buffer[1] = 0;
    expect(rows.get(7)).toEqual(expected);
  }
});

test('beyond 8 MiB it forgets the rows that were written longest ago', () => {
  const rows = new SentRows();
  const bytes = new Uint8Array(2 ** 21 - 256);
  const keptAfter = (...numbers: number[]) => {
    rows.add(numbers.map(number => [number, bytes]));
    return [1, 2, 3, 4, 5, 6].filter(number => rows.get(number) !== undefined);
  };
  expect(keptAfter(1, 2, 3, 4, 1)).toEqual([1, 2, 3, 4]);
  expect(keptAfter(5)).toEqual([1, 3, 4, 5]);
  rows.add([[9, new Uint8Array()]]);
  expect(keptAfter()).toEqual([1, 4, 5]);
  rows.clear();
  expect(keptAfter(2, 3, 4, 6)).toEqual([2, 3, 4, 6]);
});
