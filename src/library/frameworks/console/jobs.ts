// The console's rows for schedules and locks.

import type {
  JobPage,
  JobRow,
  LockRequestRow,
  LockRow,
  RunRow,
  ScheduleRow,
} from '../../../shared/console/api.ts';
import type { LockInfo, LockRequestInfo } from '../../../shared/coordination/locks/lock-list.ts';
import type { RunRecord } from '../../../shared/coordination/schedules/info.ts';
import type {
  ScheduleDetail,
  ScheduleQuery,
} from '../../../shared/coordination/schedules/search.ts';
import { makeProblem } from '../../../shared/health/problems.ts';
import type { Inspector } from '../../node/observed/inspector.ts';

const WAITERS_MAX = 20;
const PAGE_ROWS_MAX = 50;
/** A page with long names has fewer rows. */
const PAGE_BYTES_MAX = 100_000;
const DETAIL_LENGTH_MAX = 200;

export async function jobPage(
  inspector: Inspector,
  query: ScheduleQuery,
): Promise<Omit<JobPage, 'isStale' | 'now'>> {
  // One more schedule shows whether there is a next page.
  const { details, counts, offset } = await inspector.schedules().page(query, PAGE_ROWS_MAX + 1);
  const rows: JobRow[] = [];
  let bytes = 0;
  for (const detail of details) {
    if (rows.length === PAGE_ROWS_MAX || bytes >= PAGE_BYTES_MAX) break;
    const row = jobRow(scheduleRow(detail));
    rows.push(row);
    bytes += Buffer.byteLength(JSON.stringify(row));
  }
  return { rows, counts, offset, next: rows.length < details.length ? rows.at(-1)!.name : null };
}

function jobRow({ history, problem, ...rest }: ScheduleRow): JobRow {
  const isLong = problem !== null && problem.detail.length > DETAIL_LENGTH_MAX;
  return {
    ...rest,
    history: history.map(({ dueAt, startedAt, durationMs, outcome }) => ({
      dueAt,
      startedAt,
      durationMs,
      outcome,
    })),
    problem: isLong
      ? { ...problem, detail: `${problem.detail.slice(0, DETAIL_LENGTH_MAX)}…` }
      : problem,
  };
}

export function scheduleRow(detail: ScheduleDetail): ScheduleRow {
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
    problem:
      detail.problem && makeProblem({ kind: 'library' }, detail.problem.name, detail.problem),
  };
}

function runRow({ due, startedAt, node: _, ...rest }: RunRecord): RunRow {
  return { ...rest, dueAt: due.getTime(), startedAt: startedAt?.getTime() ?? null };
}

/** A schedule that last ran under 0.3 or older has no history, but its last run. */
function lastRunRows({ name, last }: ScheduleDetail): RunRow[] {
  if (last === null) return [];
  const { due, node, end: outcome, error = null } = last;
  const run = { key: `${name}@${due.toISOString()}`, dueAt: due.getTime(), attempt: 1 };
  const unknown = { isManual: false, startedAt: null, durationMs: null };
  return [{ ...run, ...unknown, outcome, error, host: `node ${node}` }];
}

export function lockRow({ name, kind, holder, waiters }: LockInfo): LockRow {
  const first = waiters.slice(0, WAITERS_MAX).map(requestRow);
  return { name, kind, holder: requestRow(holder), waiters: first, waiting: waiters.length };
}

function requestRow({ node, host, token, ageMs }: LockRequestInfo): LockRequestRow {
  return { owner: host ?? `node ${node}`, token, ageMs };
}
