import { expect, test } from 'vitest';
import { canElect } from './liveness.ts';

test('the time for an election does not run for a failed node, a stopped node or a stalled disk', () => {
  expect(canElect({ state: 'running', persistOldestMs: 0 })).toBe(true);
  expect(canElect({ state: 'failed', persistOldestMs: 0 })).toBe(false);
  expect(canElect(undefined)).toBe(false);
  expect(canElect({ state: 'running', persistOldestMs: 500 })).toBe(false);
});
