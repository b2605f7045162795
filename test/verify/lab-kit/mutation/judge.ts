// Gives the result of the lab's default run for a mutant, in this process.

import { readFileSync } from 'node:fs';
import { transformSync } from 'esbuild';
import { type Check, isScenario, STUDENT_CHECKS } from '../../../../lab/checks.ts';
import { type Result, runService, runStudent } from '../../../../lab/run.ts';
import { SCENARIOS } from '../../../../lab/scenarios/index.ts';
import { isOfService } from '../../../../lab/scenarios/scenario.ts';
import { StudentModule } from '../../../../lab/student/student-module.ts';
import { FIXTURE } from '../student-bugs.ts';

/** Replaces the command's watchdog, which needs a thread and two seconds to end a loop. */
const LOOP_GUARD = `let rounds = 0;
const countRound = () => { if (++rounds > 1e6) throw new Error('endless loop'); };`;

/** Returns the name of a check that fails and the kind of its failure, or null. */
export type Judge = (source: string) => Promise<string | null>;

export function raftJudge(): Judge {
  const checks = [
    ...STUDENT_CHECKS.filter(isScenario),
    ...STUDENT_CHECKS.filter(one => !isScenario(one)),
  ];
  return judge(checks, (check, module) => runStudent(check, module, { seed: 1 }));
}

export function serviceJudge(): Judge {
  const raft = moduleOf(readFileSync(FIXTURE, 'utf8'));
  return judge(SCENARIOS.filter(isOfService), (scenario, service) =>
    runService(scenario, { raft, service }, { seed: 1 }),
  );
}

function judge<C extends Check>(
  all: readonly C[],
  run: (check: C, module: StudentModule) => Promise<Result>,
): Judge {
  // The order does not change the result. The scenario that failed last is likely to fail the next mutant too.
  let checks = all;
  return async source => {
    const module = moduleOf(source);
    for (const check of checks) {
      const { failure } = await run(check, module);
      if (failure === null) continue;
      if (isScenario(check)) checks = [check, ...checks.filter(other => other !== check)];
      return `${check.name} ${failure.kind} ${failure.cause?.kind ?? ''}`.trimEnd();
    }
    return null;
  };
}

function moduleOf(source: string): StudentModule {
  const guarded = `${LOOP_GUARD}\n${source.replaceAll('while (', 'while (countRound(), ')}`;
  const { code, map } = transformSync(guarded, {
    loader: 'ts',
    format: 'cjs',
    target: 'node26',
    sourcemap: true,
    banner: "'use strict';",
  });
  return new StudentModule({ file: 'mutant.ts', code, sourceMap: map });
}
