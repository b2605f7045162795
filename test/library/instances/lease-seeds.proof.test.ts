// Random runs of the lease's episodes alone. The planted bugs of test/verify/mutants/lease-mutants.ts show that they can fail.

import { expect, test } from 'vitest';
import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import { failureReport } from '../../../src/verify/sim/report.ts';
import { simulate } from '../../../src/verify/sim/run.ts';

test('the lease keeps rejected, isolated and paused instances to one cluster', async () => {
  const classes = ['rejectedPort', 'isolatedReplicas', 'pausedHolder'] as const;
  const plan = { ...NAMED_PLANS['instances']!('core'), classes };
  for (let seed = 1; seed <= 100; seed++) {
    const result = await simulate({ seed, plan });
    expect(result.ok, failureReport(result)).toBe(true);
  }
}, 900_000);
