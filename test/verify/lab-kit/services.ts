// Runs part 3 on edited copies of a service and a Raft in this process.

import type { Failure } from '../../../lab/cluster/failure.ts';
import { type Result, runService } from '../../../lab/run.ts';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';
import { isOfService } from '../../../lab/scenarios/scenario.ts';
import { SERVICE } from './service-bugs.ts';
import type { Edit } from './student-bugs.ts';
import { moduleOf } from './students.ts';

export const SERVICE_SCENARIOS = SCENARIOS.filter(isOfService);

interface Run {
  readonly file?: string;
  readonly edits?: readonly Edit[];
  readonly raftEdits?: readonly Edit[];
  /** All scenarios by default. */
  readonly names?: readonly string[];
  readonly firstSeed?: number;
  readonly seeds?: number;
  readonly record?: (failure: Failure) => string;
}

/** Returns the result of the first scenario that fails, or else of the last one. */
export async function serviceResult(
  run: Run,
): Promise<Result & { readonly scenario: string; readonly seed: number }> {
  const {
    file = SERVICE,
    edits = [],
    raftEdits = [],
    names,
    firstSeed = 1,
    seeds = 1,
    record,
  } = run;
  const modules = { raft: await moduleOf(raftEdits), service: await moduleOf(edits, file) };
  const scenarios =
    names?.map(name => SERVICE_SCENARIOS.find(one => one.name === name)!) ?? SERVICE_SCENARIOS;
  for (let seed = firstSeed; ; seed++) {
    for (const scenario of scenarios) {
      const result = await runService(scenario, modules, { seed, ...(record && { record }) });
      const isLast = seed === firstSeed + seeds - 1 && scenario === scenarios.at(-1);
      if (result.failure !== null || isLast) return { ...result, scenario: scenario.name, seed };
    }
  }
}

/** Returns the kinds of a failure and of its cause. */
export function namesOf(failure: Failure | null): string {
  return [failure?.kind, failure?.cause?.kind].join(' ').trim();
}
