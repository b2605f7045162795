// The first seeds of each plan, at their full length. CI has a quarter, and at least one.
// The nightly run has hundreds of each (scripts/proof/parts.mjs).

import { expect, test } from 'vitest';
import { NAMED_PLANS, type Stack, sweep, workloadFor } from '../../../src/verify/sim/simulator.ts';
import { IS_PROOF } from '../../support/proof.ts';

/** The plan `any` leaves all settings to the seed. */
const RUNS: [seeds: number, plan: string, stack: Stack][] = [
  [12, 'any', 'core'],
  [2, 'any', 'kv'],
  [1, 'any', 'node'],
  [1, 'durable', 'node'],
  [1, 'careless', 'node'],
  [1, 'careless-instances', 'core'],
  [1, 'transactions', 'node'],
  [4, 'read-leases', 'node'],
  [3, 'crashes', 'core'],
  [1, 'single-crash', 'core'],
  [3, 'yesterday', 'core'],
  [2, 'repair', 'kv'],
  [3, 'reused-ids', 'core'],
  [1, 'resize', 'core'],
  [1, 'declared', 'node'],
  [1, 'production', 'core'],
  [1, 'single-node', 'core'],
  [1, 'single-service', 'core'],
  [1, 'single-server', 'core'],
];

test.each(RUNS)(
  'up to %d seeds of the plan %s break no property on the stack %s',
  { timeout: 300_000 },
  async (seeds, name, stack) => {
    const last = IS_PROOF ? seeds : Math.ceil(seeds / 4);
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
