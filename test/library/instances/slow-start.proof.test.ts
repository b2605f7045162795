// Fifty simulated instances start at once, and each blocks its event loop for up to half an election timeout.

import { expect, test } from 'vitest';
import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import { createPlatform } from '../../../src/verify/sim/instances/instances-run.ts';
import { simulate } from '../../../src/verify/sim/run.ts';

test.each([1, 2, 3, 4, 5])(
  'seed %i bootstraps one cluster, and reports no loss',
  async seed => {
    const { plan } = await simulate({
      seed,
      plan: { ...NAMED_PLANS['instances']!('core'), durationMs: 0 },
    });
    const errors: string[] = [];
    const logger = { error: (text: string) => void errors.push(text) };
    const busyMsMax = (plan.tickMs * plan.electionTicks) / 2;
    // With a journal, a renewal of this default lease lasts 3 s. Pauses without a break can use that up, so writes may wait.
    const platform = createPlatform({ seed }, plan, { busyMsMax, logger, leaseMs: 10_000 });
    const pods = platform.start(50);
    await platform.until('readiness', () => pods.every(({ isReady }) => isReady));
    const readyMs = platform.parts.world.nowMs;
    await platform.pass(20_000);
    await platform.until('a renewal of the lease', () =>
      pods.every(({ node }) =>
        node!.health().problems.every(({ name }) => name !== 'LEASE_EXPIRED'),
      ),
    );
    console.log(`seed ${seed}: all are ready after ${readyMs / 1000} simulated seconds`);
    expect(platform.parts.judge.violation).toBeNull();
    expect(new Set(pods.map(({ node }) => node!.cluster)).size).toBe(1);
    expect(errors.filter(text => !text.startsWith('problem LEASE_EXPIRED'))).toEqual([]);
  },
  600_000,
);
