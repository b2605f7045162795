// Six of nine instances stop while the processes are so slow that the cluster has no leader for some election timeouts.

import { expect, test } from 'vitest';
import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import { createPlatform } from '../../../src/verify/sim/instances/instances-run.ts';
import { simulate } from '../../../src/verify/sim/run.ts';

test.each([1, 2])('the leaving voters stay for the next election: seed %i', async seed => {
  const { plan } = await simulate({
    seed,
    plan: { ...NAMED_PLANS['instances']!('core'), durationMs: 0 },
  });
  const parts = { checkpoints: null, hasMesh: false, anyReplicaCount: false };
  const platform = createPlatform({ seed }, plan, parts);
  const all = platform.start(9);
  await platform.settle();
  await platform.audit();
  const { cluster } = all[0]!.node!;
  const leader = all.find(({ node }) => node!.isLeader)!;
  const followers = platform.voters.filter(pod => pod !== leader);
  const staying = [leader, ...all.filter(pod => !platform.voters.includes(pod)).slice(0, 2)];

  // At most two of the five voters run at a time, so nobody is elected.
  for (const pod of [leader, followers[0]!]) pod.pause(14_000, false);
  followers[1]!.pause(7000, false);
  for (const pod of all) if (!staying.includes(pod)) pod.stop();
  await platform.pass(6900);
  for (const pod of followers.slice(2)) pod.pause(7000, false);
  await platform.pass(15_000);
  await platform.settle();
  await platform.audit();
  expect(platform.parts.judge.violation).toBeNull();
  expect(platform.pods.map(({ node }) => node!.cluster)).toEqual([cluster, cluster, cluster]);
});
