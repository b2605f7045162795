// Random runs of instances with clients. The planted bugs of test/verify/mutants/client-role-mutants.ts show that they can fail.

import { expect, test } from 'vitest';
import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import { failureReport } from '../../../src/verify/sim/report.ts';
import { simulate } from '../../../src/verify/sim/run.ts';

test('clients keep the guarantees of locks, writes and maps through all platform events', async () => {
  const plan = NAMED_PLANS['clients']!('core');
  for (let seed = 1; seed <= 100; seed++) {
    const result = await simulate({ seed, plan });
    expect(result.ok, failureReport(result)).toBe(true);
  }
}, 900_000);
