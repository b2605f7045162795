import { expect, test } from 'vitest';
import { LIMITS } from '../driver-types.ts';
import { BatchSize } from './batch-size.ts';

test('Batches of slow commands become small at once, and grow again with quick ones', () => {
  const told: string[] = [];
  const size = new BatchSize(LIMITS, (_level, text) => told.push(text));
  size.recordDuration(0, 0);
  expect(size.max).toBe(16);
  for (let i = 0; i < 10; i++) size.recordDuration(size.max, 1);
  expect(size.max).toBe(LIMITS.applyEntriesMax);
  size.recordDuration(128, 1536);
  expect(size.max).toBe(1);
  size.recordDuration(1, 12);
  expect([size.max, told.length]).toEqual([1, 1]);
  expect(told[0]).toMatch(/held the event loop for 12 ms with one command/);
  size.recordDuration(1, 0.1);
  expect(size.max).toBe(2);
});
