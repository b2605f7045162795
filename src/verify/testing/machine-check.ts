// Tests a user's state machine under all the faults that the simulator can inject.

import { checkNames } from '../../core/base/check-options.ts';
import {
  isDurable,
  notInMemoryError,
} from '../../library/node/interfaces/durable-state-machine.ts';
import type { AnyStateMachine } from '../../library/node/interfaces/state-machine.ts';
import { failureReport } from '../sim/report.ts';
import type { Plan } from '../sim/types.ts';
import { type OwnMachine, simulateMachine } from '../sim/workloads/own-machine.ts';
import { writeFailureTrace } from './failed-run.ts';
import { callingFile, commandFor, seedsOf } from './seeds.ts';

export interface CheckOptions {
  /** How many runs, each with faults and commands of its own. Default 50. */
  readonly seeds?: number;
  /** Overrides parts of the plan that each seed would generate; see kontiki/sim. */
  readonly plan?: Partial<Plan>;
}

/**
 * Tests a state machine in simulated clusters that crash, lose messages and restart from snapshots. Rejects if replicas
 * diverge, if a snapshot is incomplete, or if clients see results that `model` does not explain. The error message
 * gives the faults, the last steps, the command that reproduces the seed, and a file that shows the run in the
 * playground.
 */
export async function checkMachine<M extends AnyStateMachine>(
  machine: OwnMachine<M>,
  options: CheckOptions = {},
): Promise<void> {
  checkNames(options, ['seeds', 'plan']);
  const { seeds = 50, plan = {} } = options;
  if (isDurable(machine.create())) throw notInMemoryError();
  const file = callingFile();
  const command = (seed: number) => commandFor(seed, file);
  for (const seed of seedsOf(seeds)) {
    const result = await simulateMachine(machine, { seed, plan });
    if (result.ok) continue;
    const trace = await writeFailureTrace(options => simulateMachine(machine, options), {
      seed,
      plan,
    });
    throw new Error(failureReport(result, { command, trace }));
  }
}
