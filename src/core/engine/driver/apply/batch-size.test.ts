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

/** Returns the warnings after batches of one command, each given as its elapsed time and its CPU time. */
function warningsAfter(...batches: [ms: number, cpuMs: number][]): string[] {
  const warnings: string[] = [];
  let cpu = 0;
  const size = new BatchSize(LIMITS, (_level, text) => warnings.push(text), { cpu: () => cpu });
  for (const [ms, cpuMs] of batches) {
    size.begin();
    cpu += cpuMs;
    size.recordDuration(1, ms);
  }
  return warnings;
}

test('A command is not reported for the time in which the process waited for a CPU', () => {
  expect(warningsAfter([80, 1], [300, 1], [40, 2])).toEqual([]);
});

test('The second command that computes for long is reported, with its CPU time', () => {
  expect(warningsAfter([30, 30], [1, 1])).toEqual([]);
  expect(warningsAfter([30, 30], [1, 1], [90, 25], [30, 30])).toEqual([
    expect.stringMatching(/held the event loop for 25 ms/),
  ]);
});

test("The node's own slow commands shrink the batch, but are not blamed on apply()", () => {
  const warnings: string[] = [];
  const size = new BatchSize(LIMITS, (_level, text) => warnings.push(text));
  size.recordDuration(1, 30, true);
  expect([size.max, warnings]).toEqual([1, []]);
});
