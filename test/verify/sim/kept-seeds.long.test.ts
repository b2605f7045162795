import { expect, test } from 'vitest';
import { failureReport, simulate } from '../../../src/verify/sim/simulator.ts';
import { KEPT_SEEDS } from './seeds.ts';

for (const { why, broken, undo, ...options } of KEPT_SEEDS) {
  test(`seed ${options.seed} passes: ${why}`, { timeout: 300_000 }, async () => {
    const result = await simulate(options);
    expect(result.ok, failureReport(result)).toBe(true);
  });
}
