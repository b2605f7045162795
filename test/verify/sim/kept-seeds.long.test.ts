import { expect, test } from 'vitest';
import { failureReport, simulate } from '../../../src/verify/sim/simulator.ts';
import { sampledInCi } from '../../support/proof.ts';
import { KEPT_SEEDS } from './seeds.ts';

// A seed without `undo` has no proven link to its bug, and most of them are long.
for (const { why, broken, undo, ...options } of sampledInCi(KEPT_SEEDS, seed => 'undo' in seed)) {
  test(`seed ${options.seed} passes: ${why}`, { timeout: 300_000 }, async () => {
    const result = await simulate(options);
    expect(result.ok, failureReport(result)).toBe(true);
  });
}
