// All instances are told to stop just as their successor is created. Discovery lists the successor up to 300 ms later.

import { expect, test } from 'vitest';
import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import { createPlatform } from '../../../src/verify/sim/instances/instances-run.ts';
import { simulate } from '../../../src/verify/sim/run.ts';

test.each([1, 2, 3])('without a store, the last instance waits for it: seed %i', async seed => {
  const { plan } = await simulate({
    seed,
    plan: { ...NAMED_PLANS['instances']!('core'), durationMs: 0 },
  });
  const parts = { checkpoints: null, hasMesh: false, anyReplicaCount: true };
  const platform = createPlatform({ seed }, plan, parts);
  const old = platform.start(3);
  await platform.settle();
  await platform.audit();
  const { cluster } = old[0]!.node!;
  platform.listIdle(3000);
  for (const pod of old) pod.stop();
  await platform.pass(4000);
  await platform.settle();
  await platform.audit();
  expect(platform.parts.judge.violation).toBeNull();
  expect(platform.pods.map(({ node }) => node!.cluster)).toEqual([cluster]);
});
