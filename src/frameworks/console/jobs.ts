// The console's rows for schedules and locks, and the problems of jobs.

import { wallOf } from '../../base/clock.ts';
import type { LockRequestRow, LockRow, Problem, RunRow, ScheduleRow } from '../../console/api.ts';
import { makeProblem } from '../../console/problems.ts';
import type { LockInfo, LockRequestInfo } from '../../coordination/locks/lock-list.ts';
import type { ScheduleDetail } from '../../coordination/schedules/control.ts';
import type { RunRecord } from '../../coordination/schedules/info.ts';
import type { Inspector } from '../../node/observed/inspector.ts';

const WAITERS_MAX = 20;
/** A run that ends just after its next due time is not reported. */
const HUNG_GRACE_MS = 1000;
/** A run hangs only after this multiple of the longest recent success. */
const HUNG_FACTOR = 2;
/** The rows are computed again for the problems at most this often. */
const REFRESH_MS = 1000;

export class ScheduleRows {
  /** As of the last call of fresh(). */
  problems: readonly Problem[] = [];
  readonly #inspector: Inspector;
  #computedAt = Number.NEGATIVE_INFINITY;

  constructor({ inspector }: { readonly inspector: Inspector }) {
    this.#inspector = inspector;
  }

  /** Schedules with a problem come first, so that a list that is cut off has them. */
  async fresh(): Promise<ScheduleRow[]> {
    const { clock } = this.#inspector;
    this.#computedAt = clock.now();
    const now = wallOf(clock);
    const rows = (await this.#inspector.schedules()).map(detail => scheduleRow(detail, now));
    rows.sort((a, b) => +!a.problem - +!b.problem || (a.name < b.name ? -1 : 1));
    this.problems = problemsOf(rows);
    return rows;
  }

  async refreshProblems(): Promise<void> {
    if (this.#inspector.clock.now() - this.#computedAt >= REFRESH_MS) await this.fresh();
  }
}

/** One stored schedule stands for all of its handler that have the same problem. */
function problemsOf(rows: readonly ScheduleRow[]): Problem[] {
  const problems = new Map<string, Problem>();
  for (const { name, handler, problem } of rows) {
    if (problem === null) continue;
    const key = handler === undefined ? `schedule ${name}` : `${problem.name} ${handler}`;
    if (!problems.has(key)) problems.set(key, problem);
  }
  return [...problems.values()];
}

function scheduleRow(detail: ScheduleDetail, now: number): ScheduleRow {
  const { name, cron, timeZone, isPaused, next, running, waiting, retry, history } = detail;
  return {
    name,
    ...(detail.handler !== undefined && { handler: detail.handler }),
    cron,
    timeZone,
    isPaused,
    nextAt: next?.getTime() ?? null,
    running: running && {
      key: running.key,
      attempt: running.attempt,
      host: running.host ?? `node ${running.node}`,
      startedAt: running.startedAt?.getTime() ?? null,
    },
    waiting,
    retryAt: retry?.at.getTime() ?? null,
    history: history.length > 0 ? history.map(runRow) : lastRunRows(detail),
    problem: isPaused ? null : problemOf(detail, now),
  };
}

function runRow({ due, startedAt, node: _, ...rest }: RunRecord): RunRow {
  return { ...rest, dueAt: due.getTime(), startedAt: startedAt?.getTime() ?? null };
}

/** Until its upgrade to 0.4 is finished, a cluster keeps only the last run. */
function lastRunRows({ name, last }: ScheduleDetail): RunRow[] {
  if (last === null) return [];
  const { due, node, end: outcome, error = null } = last;
  const run = { key: `${name}@${due.toISOString()}`, dueAt: due.getTime(), attempt: 1 };
  const unknown = { isManual: false, startedAt: null, durationMs: null };
  return [{ ...run, ...unknown, outcome, error, host: `node ${node}` }];
}

function problemOf(detail: ScheduleDetail, now: number): Problem | null {
  const { name: subject, running, blocksFrom, nodes, next, waiting, history, last } = detail;
  const problem = (name: Problem['name'], text: string, run = '') =>
    makeProblem({ kind: 'library' }, name, { subject, detail: text, run });
  if (running !== null && blocksFrom !== null && now > blocksFrom + HUNG_GRACE_MS) {
    const since = running.startedAt ?? running.due;
    // A manual or late run may overlap the next due time although it takes as long as usual.
    const usualMs = Math.max(
      0,
      ...history.map(run => (run.outcome === 'done' && run.durationMs) || 0),
    );
    if (now - since.getTime() > HUNG_FACTOR * usualMs)
      return problem('JOB_HUNG', `It has been running since ${since.toISOString()}.`, running.key);
  }
  const hasWorkLeft = next !== null || waiting > 0 || running !== null;
  if (nodes?.length === 0 && hasWorkLeft)
    return problem(
      'JOB_NOT_RUNNING',
      detail.handler ? `Its handler is ${JSON.stringify(detail.handler)}.` : '',
    );
  const { outcome = last?.end, error = last?.error } = history[0] ?? {};
  // The attempt after a crash is recorded only when it ends; `last` says whether there is one.
  if (outcome === 'crashed' && last?.end === 'crashed' && running === null)
    return problem('JOB_FAILING', 'Its node was lost during the run, which is not run again.');
  if (outcome === 'interrupted' && !hasWorkLeft)
    return problem('JOB_FAILING', 'Its last run was interrupted, and is not run again.');
  const hasFailed = outcome === 'failed' || outcome === 'timed-out';
  return hasFailed ? problem('JOB_FAILING', error ?? '') : null;
}

export function lockRow({ name, kind, holder, waiters }: LockInfo): LockRow {
  const first = waiters.slice(0, WAITERS_MAX).map(requestRow);
  return { name, kind, holder: requestRow(holder), waiters: first, waiting: waiters.length };
}

function requestRow({ node, host, token, ageMs }: LockRequestInfo): LockRequestRow {
  return { owner: host ?? `node ${node}`, token, ageMs };
}
