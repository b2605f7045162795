// Fixed intervals. A definition stores one in place of a cron expression.

import type { Calendar } from './calendar.ts';

export function intervalExpression(everyMs: number): string {
  return `@every ${everyMs / 1000}s`;
}

/** The interval in milliseconds, or null for any other expression. */
export function intervalOf(expression: string): number | null {
  const match = /^@every ([1-9]\d{0,8})s$/.exec(expression);
  return match === null ? null : 1000 * Number(match[1]);
}

/**
 * The calendar of a fixed interval. Intervals count from 1970, so all nodes compute the same times, and a restart does not
 * shift them.
 */
export function intervalCalendar(everyMs: number): Calendar {
  const next = (after: number) => (Math.floor(after / everyMs) + 1) * everyMs;
  return {
    next,
    newest(countMax, from, until) {
      const times: number[] = [];
      let time = next(until) - everyMs;
      for (; time > from && times.length < countMax; time -= everyMs) times.push(time);
      return times.reverse();
    },
  };
}
