// One simulation, from seed to result.

import { drawPlan } from './faults/swarm.ts';
import { hasInstanceFaults } from './instances/instances-run.ts';
import { simulateLibrary } from './library-run.ts';
import { runsServers } from './server/plan.ts';
import type { SimResult, SimulateOptions } from './types.ts';
import { workloadFor } from './workloads/stacks.ts';
import type { CreateWorkload } from './workloads/workload.ts';

/** Runs one seed. A violation does not reject the promise; it is part of the result. */
export function simulate(options: SimulateOptions): Promise<SimResult> {
  return simulateWorkload(options, workloadFor(options.stack ?? 'core'));
}

/**
 * Like simulate(), with the caller's workload and state machine. Plans with servers, instances, backup faults or a
 * single fault use their own workload.
 */
export async function simulateWorkload(
  options: SimulateOptions,
  createWorkload: CreateWorkload,
): Promise<SimResult> {
  const plan = drawPlan(options);
  if (hasInstanceFaults(plan) || !runsServers(plan))
    return simulateLibrary(options, createWorkload);
  // The server is most of the code, and other runs need none of it.
  const { ServerRun } = await import('./server/server-run.ts');
  return new ServerRun(options, plan).run();
}
