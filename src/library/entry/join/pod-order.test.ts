import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { warnOfPodOrder } from './pod-order.ts';

const POD = { KUBERNETES_SERVICE_HOST: '10.0.0.1' };

test.each([
  ['a pod that waits for its peers', POD, {}, 1],
  ['a pod that joins in time', POD, { isReady: true }, 0],
  ['a pod that has its peers, and waits for its bucket', POD, { peersConnected: 2 }, 0],
  ['a pod that has closed its node', POD, { isLive: false }, 0],
  ['a process outside Kubernetes', {}, {}, 0],
])('the advice on podManagementPolicy for %s', async (_, variables, later, count) => {
  const clock = new VirtualClock();
  const health = { isLive: true, isReady: false, problem: null, peersConnected: 0 };
  const node = { closed: new Promise<void>(() => {}), health: () => health, metrics: () => health };
  const warnings: string[] = [];
  void warnOfPodOrder(node, variables, clock, text => warnings.push(text));
  await clock.advance(29_000);
  expect(warnings).toEqual([]);
  Object.assign(health, later);
  await clock.advance(120_000);
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining('Policy: Parallel')));
});
