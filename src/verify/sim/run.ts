// Chooses the simulation that a plan asks for, and runs one seed of it.

import { CarelessRun, isCareless } from './careless/careless-run.ts';
import { ShopRun } from './careless/shop-run.ts';
import { DeclaredRun } from './declared/declared-run.ts';
import { hasInstanceFaults, pastFaultsOf } from './faults/plan-kinds.ts';
import { runsServers } from './faults/server-plan.ts';
import { drawPlan } from './faults/swarm.ts';
import { InstancesRun } from './instances/instances-run.ts';
import { simulateCluster, TRACE_MAX } from './library-run.ts';
import { PastRun } from './past/past-run.ts';
import { runSingleNodeFault } from './single/nodes.ts';
import { runSingleServiceFault } from './single/service.ts';
import { TraceRing } from './trace-ring.ts';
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
  if (hasInstanceFaults(plan)) {
    if (plan.singleFault) return runSingleServiceFault(options, plan);
    return plan.careless ? new ShopRun(options, plan).run() : new InstancesRun(options, plan).run();
  }
  if (runsServers(plan)) {
    // The server is most of the code, and other runs need none of it.
    const { ServerRun } = await import('./server/server-run.ts');
    return new ServerRun(options, plan).run();
  }
  if (isCareless(options, plan)) return new CarelessRun(options, plan).run();
  if (plan.declared) return new DeclaredRun(options, plan).run();
  if (pastFaultsOf(plan).length > 0)
    return new PastRun(options, plan, new TraceRing(options.traceMax ?? TRACE_MAX)).run();
  return plan.singleFault ? runSingleNodeFault(options) : simulateCluster(options, createWorkload);
}
