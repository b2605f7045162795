// The definition of a hung run: it holds up a later due time, and takes far longer than its job usually does.

import type { CreateCalendar } from './calendar.ts';
import type { Schedule } from './state.ts';

export const HUNG_MS_MIN = 30_000;
/** A manual or late run may overlap the next due time although it takes as long as usual. */
const USUAL_FACTOR = 2;

/** The duration below which no run of the schedule counts as hung. */
export function longRunMs({ history = [] }: Readonly<Schedule>): number {
  const successes = history.map(({ outcome, ms = 0 }) => (outcome === 'done' ? ms : 0));
  return Math.max(HUNG_MS_MIN, USUAL_FACTOR * Math.max(0, ...successes));
}

/** The time from which a run that started at `startedAt` counts as hung. Null if there is no later due time. */
export function hungFrom(
  schedule: Readonly<Schedule>,
  startedAt: number,
  createCalendar: CreateCalendar,
): number | null {
  const { cron, timeZone } = schedule.definition;
  try {
    const next = createCalendar(cron, timeZone).next(startedAt);
    return next === null ? null : Math.max(next, startedAt + longRunMs(schedule));
  } catch {
    // A newer release has stored an expression that this one can't parse.
    return null;
  }
}
