import { expect, test } from 'vitest';
import { drawPlan } from '../faults/swarm.ts';
import { ServerRun } from './server-run.ts';

test('the plan of a run of servers has only what the run can do', () => {
  const plan = { nodes: 7, electionTicks: 3, classes: ['resize', 'duplicate'] } as const;
  expect(drawPlan({ seed: 1, plan })).toMatchObject({
    nodes: 5,
    electionTicks: 5,
    classes: ['resize'],
  });
});

test('a run of servers counts its elections and its refused calls', async () => {
  const plan = { servers: true, nodes: 1, classes: [], durationMs: 1, operationsPerSecond: 10 };
  const options = { seed: 2, plan };
  const { stats } = await new ServerRun(options, drawPlan(options)).run();
  expect(stats.elections).toBe(1);
  expect(stats.failed).toBeGreaterThan(0);
  expect(stats.acknowledged + stats.failed + stats.unknown).toBe(stats.operations);
});
