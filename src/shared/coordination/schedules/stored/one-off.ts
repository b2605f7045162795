// One-off jobs: stored schedules with `at`. A definition stores the time in place of a cron expression.

import type { Calendar } from '../calendar.ts';
import type { Schedule } from '../state.ts';

const PREFIX = '@at ';
/** The `until` of a one-off job whose run has not been queued. It is before every `at`, so a past time is still due. */
export const NOT_QUEUED = 0;

export function oneOffExpression(at: number): string {
  return PREFIX + new Date(at).toISOString();
}

export function isOneOff(expression: string): boolean {
  return expression.startsWith(PREFIX);
}

/** The time of a one-off job, or null for any other expression. */
export function oneOffTime(expression: string): number | null {
  return isOneOff(expression) ? Date.parse(expression.slice(PREFIX.length)) : null;
}

/** The calendar of a one-off job; null for any other expression. */
export function oneOffCalendar(expression: string): Calendar | null {
  const at = oneOffTime(expression);
  if (at === null) return null;
  return {
    next: after => (after < at ? at : null),
    newest: (_, from, until) => (from < at && at <= until ? [at] : []),
  };
}

/** The end of a one-off job; null until then, and for other schedules. A cancelled or skipped job has `finished`. */
export function oneOffEnd(schedule: Readonly<Schedule>): 'finished' | 'failed' | null {
  const { definition, until, runs, last, history } = schedule;
  if (until === NOT_QUEUED || runs.length > 0 || !isOneOff(definition.cron)) return null;
  const isAbandoned = last?.end === 'crashed' || history?.at(-1)?.outcome === 'interrupted';
  return last?.end === 'failed' || isAbandoned ? 'failed' : 'finished';
}
