import { expect, test } from 'vitest';
import { failureReport, NAMED_PLANS, simulate } from '../simulator.ts';

test.each([
  [799, 'a repaired node is admitted before its new directory exists'],
  [923, 'a segment that was set aside before its name was durable does not reappear'],
  [817002667, 'a repaired learner that is about to be promoted belongs to the healed quorum'],
])('seed %i: %s', { timeout: 60_000 }, async seed => {
  const result = await simulate({ seed, stack: 'kv', plan: NAMED_PLANS['repair']!('kv') });
  expect(result.ok, failureReport(result)).toBe(true);
  expect(result.stats.marks['repaired']).toBeGreaterThan(0);
});
