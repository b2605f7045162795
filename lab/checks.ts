// All that `npm run lab` can run, in order: for each part its scenarios, and then its small cases.

import { CASE_SETS, type CaseSet } from './cases/index.ts';
import { SCENARIOS } from './scenarios/index.ts';
import { isOfService, type RaftScenario, type Scenario } from './scenarios/scenario.ts';

export type Check = Scenario | CaseSet;
export type StudentCheck = RaftScenario | CaseSet;

export const CHECKS: readonly Check[] = [...SCENARIOS, ...CASE_SETS].sort((a, b) =>
  a.part.localeCompare(b.part, 'en'),
);
/** The checks of a student's Raft without a service. */
export const STUDENT_CHECKS = CHECKS.filter((check): check is StudentCheck => !isOfService(check));

export function isScenario(check: Check): check is Scenario {
  return 'run' in check;
}
