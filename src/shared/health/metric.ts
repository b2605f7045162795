// The verdict as a Prometheus gauge with a series for each problem. The highest value is the verdict.

import { IMPACTS } from '../../core/base/member-status.ts';
import { kindsWith, PROBLEM_NAMES, type ProblemContext } from './problems.ts';
import type { Problem, ProblemName } from './report.ts';

export const HEALTH_METRIC = {
  name: 'kontiki_health',
  help: 'The impact of each problem: 0 absent, 1 warning, 2 degraded, 3 impaired, 4 unavailable.',
} as const;

/**
 * The level of each possible problem: 0 if it is absent, and otherwise higher with its impact.
 * @param problems The worst first.
 */
export function levelsOf(
  kind: ProblemContext['kind'],
  problems: readonly Problem[],
): [ProblemName, number][] {
  return PROBLEM_NAMES.filter(name => kindsWith(name).includes(kind)).map(name => {
    const worst = problems.find(one => one.name === name);
    return [name, worst === undefined ? 0 : 1 + IMPACTS.indexOf(worst.impact)];
  });
}
