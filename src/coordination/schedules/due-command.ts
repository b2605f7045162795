// Builds the command that advances a schedule as time passes. It is proposed by the leader, or by the client elected
// for the schedule.

import type { Calendar } from './calendar.ts';
import { hasLateRun, type Schedule, type ScheduleCommand, WAITING_MAX } from './schedule-table.ts';

/**
 * If the clock is set back by more than this, it is assumed to have been wrong, and schedules restart from the new
 * time.
 */
const SET_BACK_MS = 3_600_000;

/** Whether the schedule needs a `due` command: a due time has passed, a run is too late, or `until` must be reset. */
export function isBehind(schedule: Readonly<Schedule>, next: number, now: number): boolean {
  const { until } = schedule;
  const isNew = until === null || now < until - SET_BACK_MS;
  return next <= now || isNew || hasLateRun(schedule, now);
}

/** Returns the command that advances the schedule to `now`. */
export function dueCommand(
  { until, definition }: Readonly<Schedule>,
  { name, term, now }: { readonly name: string; readonly term: number; readonly now: number },
  calendar: Calendar | null,
): ScheduleCommand {
  const countMax = definition.missed === 'run-all' ? WAITING_MAX : 1;
  const times = until === null ? [] : (calendar?.newest(countMax, until, now) ?? []);
  return { do: 'due', name, term, from: until, until: now, times };
}
