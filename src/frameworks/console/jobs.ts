// The console's rows for schedules and locks.

import type { LockRequestRow, LockRow, RunRow, ScheduleRow } from '../../console/api.ts';
import type { LockInfo, LockRequestInfo } from '../../coordination/locks/lock-list.ts';
import type { ScheduleDetail } from '../../coordination/schedules/control.ts';
import type { RunRecord } from '../../coordination/schedules/info.ts';
import { makeProblem } from '../../health/problems.ts';
import type { Inspector } from '../../node/observed/inspector.ts';

const WAITERS_MAX = 20;

export class ScheduleRows {
  readonly #inspector: Inspector;

  constructor({ inspector }: { readonly inspector: Inspector }) {
    this.#inspector = inspector;
  }

  /** Schedules with a problem come first, so that a list that is cut off has them. */
  async fresh(): Promise<ScheduleRow[]> {
    const rows = (await this.#inspector.schedules()).map(scheduleRow);
    rows.sort((a, b) => +!a.problem - +!b.problem || (a.name < b.name ? -1 : 1));
    return rows;
  }
}

function scheduleRow(detail: ScheduleDetail): ScheduleRow {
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

/** Until its upgrade to 0.4 is finished, a cluster keeps only the last run. */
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
