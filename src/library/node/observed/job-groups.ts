// The problems of jobs in a cluster's report, which stays small however many jobs have one.

import type { JobProblem } from '../../../shared/coordination/schedules/job-problems.ts';
import { makeProblem } from '../../../shared/health/problems.ts';
import type { Problem } from '../../../shared/health/report.ts';

/** If more jobs have the same problem, they are reported as one group. */
const SINGLE_MAX = 10;
const EXAMPLES = 3;
const CONTEXT = { kind: 'library' } as const;

export function groupedProblems(all: readonly JobProblem[]): Problem[] {
  return (['JOB_HUNG', 'JOB_NOT_RUNNING', 'JOB_FAILING'] as const).flatMap(name => {
    const jobs = all.filter(one => one.name === name);
    if (jobs.length <= SINGLE_MAX) return jobs.map(job => makeProblem(CONTEXT, name, job));
    const names = jobs.slice(0, EXAMPLES).map(({ subject }) => JSON.stringify(subject));
    const first = jobs[0]!.detail && ` The first: ${jobs[0]!.detail}`;
    const detail = `${jobs.length} jobs, such as ${names.join(', ')}.${first}`;
    return makeProblem(CONTEXT, name, { detail, count: jobs.length });
  });
}
