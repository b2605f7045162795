// Runs edited copies of the fixture in this process.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { STUDENT_CHECKS } from '../../../lab/checks.ts';
import type { Failure } from '../../../lab/cluster/failure.ts';
import { type Result, runStudent } from '../../../lab/run.ts';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';
import { isOfService, type RaftScenario } from '../../../lab/scenarios/scenario.ts';
import { compile } from '../../../lab/student/compile.ts';
import { StudentModule } from '../../../lab/student/student-module.ts';
import { describeFailure, WORDS } from '../../../lab/words/words.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { type Edit, editedFixture, type StudentBug } from './student-bugs.ts';

const RAFT_SCENARIOS = SCENARIOS.filter((one): one is RaftScenario => !isOfService(one));

export function scenarioNamed(name: string): RaftScenario {
  return RAFT_SCENARIOS.find(scenario => scenario.name === name)!;
}

export async function resultOf(name: string, edits: readonly Edit[]): Promise<Result> {
  const check = STUDENT_CHECKS.find(one => one.name === name)!;
  return runStudent(check, await moduleOf(edits), { seed: 1 });
}

export async function moduleOf(edits: readonly Edit[], file?: string): Promise<StudentModule> {
  const directory = temporaryDirectory();
  try {
    writeFileSync(join(directory, 'raft.ts'), editedFixture(edits, file));
    return new StudentModule(await compile('raft.ts', directory));
  } finally {
    removeDirectory(directory);
  }
}

export async function expectNamed({ edits, scenario, kind }: StudentBug): Promise<void> {
  const { failure } = await resultOf(scenario, edits);
  expect(failure?.kind).toBe(kind);
  for (const words of Object.values(WORDS)) {
    expect(describeFailure(words, failure!), 'each placeholder is filled').not.toMatch(/\{\w+\}/);
  }
}

/** Runs the checks with the seeds from 1 on, in the order of `npm run lab`. */
export async function firstFailure(
  edits: readonly Edit[],
  seeds: number,
  checks = STUDENT_CHECKS,
): Promise<(Failure & { readonly seed: number; readonly scenario: string }) | null> {
  const module = await moduleOf(edits);
  for (let seed = 1; seed <= seeds; seed++) {
    for (const scenario of checks) {
      const { failure } = await runStudent(scenario, module, { seed });
      if (failure !== null) return { ...failure, seed, scenario: scenario.name };
    }
  }
  return null;
}
