// Makes the order that advances a schedule as time passes. It is proposed by the leader, or by the client elected for
// the schedule.

import type { Calendar } from './calendar.ts';
import { hasLateRun, type Schedule, type ScheduleOrder, WAITING_MAX } from './schedule-table.ts';

/** A clock that is set back by more was wrong before: its schedules go on by the right one. */
const SET_BACK_MS = 3_600_000;

/** Whether the schedule changes by now: a time is due, a run is too late, or the schedule has no time yet. */
export function isBehind(schedule: Readonly<Schedule>, next: number, now: number): boolean {
  const { until } = schedule;
  const isNew = until === null || now < until - SET_BACK_MS;
  return next <= now || isNew || hasLateRun(schedule, now);
}

/** Brings the schedule up to now. */
export function dueOrder(
  { until, definition }: Readonly<Schedule>,
  { name, term, now }: { readonly name: string; readonly term: number; readonly now: number },
  calendar: Calendar | null,
): ScheduleOrder {
  const countMax = definition.missed === 'run-all' ? WAITING_MAX : 1;
  const times = until === null ? [] : (calendar?.newest(countMax, until, now) ?? []);
  return { do: 'due', name, term, from: until, until: now, times };
}
