// A few seeds of each plan, at their full length. The nightly run has hundreds of each (scripts/proof/parts.mjs).

import { expect, test } from 'vitest';
import { NAMED_PLANS, type Stack, sweep, workloadFor } from '../../../src/verify/sim/index.ts';

/** The plan `any` leaves all settings to the seed. */
const RUNS: [seeds: number, plan: string, stack: Stack][] = [
  [20, 'any', 'core'],
  [4, 'any', 'kv'],
  [2, 'any', 'node'],
  [2, 'durable', 'node'],
  [2, 'careless', 'node'],
  [2, 'careless-instances', 'core'],
  [2, 'transactions', 'node'],
  [6, 'crashes', 'core'],
  [2, 'single-crash', 'core'],
  [6, 'yesterday', 'core'],
  [3, 'repair', 'kv'],
  [1, 'resize', 'core'],
  [2, 'declared', 'node'],
  [2, 'production', 'core'],
  [2, 'single-node', 'core'],
  [2, 'single-service', 'core'],
  [2, 'single-server', 'core'],
];

test.each(RUNS)(
  '%d seeds of the plan %s on the stack %s break no property',
  { timeout: 300_000 },
  async (last, name, stack) => {
    const plan = name === 'any' ? undefined : NAMED_PLANS[name]!(stack);
    const summary = await sweep({
      first: 1,
      last,
      stack,
      plan,
      createWorkload: workloadFor(stack),
    });
    expect(summary.failures).toEqual([]);
    expect(summary.seeds).toBe(last);
  },
);
