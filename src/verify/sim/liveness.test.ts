import { expect, test } from 'vitest';
import { canElect } from './liveness.ts';
import { simulateWorkload } from './run.ts';
import { workloadFor } from './workloads/stacks.ts';
import type { Surroundings } from './workloads/workload.ts';

test('the time for an election does not run for a failed node, a stopped node or a stalled disk', () => {
  expect(canElect({ state: 'running', persistOldestMs: 0 })).toBe(true);
  expect(canElect({ state: 'failed', persistOldestMs: 0 })).toBe(false);
  expect(canElect(undefined)).toBe(false);
  expect(canElect({ state: 'running', persistOldestMs: 500 })).toBe(false);
});

test.each([
  [30, undefined],
  [0, 'A-40'],
])(
  'watchers that need 40 s, of a workload that asks for %d s more, break %s',
  async (more, broken) => {
    const plan = { nodes: 1, durationMs: 100, tickMs: 20, electionTicks: 6, classes: [] };
    const { violation } = await simulateWorkload({ seed: 1, plan }, parts => {
      let world: Surroundings['world'] | null = null;
      let since: number | null = null;
      return Object.assign(workloadFor('core')(parts), {
        begin: (surroundings: Surroundings) => void (world = surroundings.world),
        caughtUp: () => world!.nowMs - (since ??= world!.nowMs) >= 40_000,
        catchUpUs: () => 1e6 * more,
      });
    });
    expect(violation?.property).toBe(broken);
  },
);
