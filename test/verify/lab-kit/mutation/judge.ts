// Gives the result of the lab's default run for a mutant, in this process.

import { transformSync } from 'esbuild';
import { isScenario, STUDENT_CHECKS } from '../../../../lab/checks.ts';
import { runStudent } from '../../../../lab/run.ts';
import { StudentModule } from '../../../../lab/student/student-module.ts';

/** Replaces the command's watchdog, which needs a thread and two seconds to end a loop. */
const LOOP_GUARD = `let rounds = 0;
const countRound = () => { if (++rounds > 1e6) throw new Error('endless loop'); };`;

/** The order does not change the result. The scenario that failed last is likely to fail the next mutant too. */
let checks = [
  ...STUDENT_CHECKS.filter(isScenario),
  ...STUDENT_CHECKS.filter(one => !isScenario(one)),
];

/** Returns the name of a check that fails and the kind of its failure, or null. */
export async function failureOf(source: string): Promise<string | null> {
  const guarded = `${LOOP_GUARD}\n${source.replaceAll('while (', 'while (countRound(), ')}`;
  const { code, map } = transformSync(guarded, {
    loader: 'ts',
    format: 'cjs',
    target: 'node26',
    sourcemap: true,
    banner: "'use strict';",
  });
  const module = new StudentModule({ file: 'mutant.ts', code, sourceMap: map });
  for (const check of checks) {
    const { failure } = await runStudent(check, module, { seed: 1 });
    if (failure === null) continue;
    if (isScenario(check)) checks = [check, ...checks.filter(other => other !== check)];
    return `${check.name} ${failure.kind}`;
  }
  return null;
}
