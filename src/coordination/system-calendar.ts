// Calendars from cron expressions, in any time zone. A job with a fixed time of day runs once even on the day of a
// daylight saving change: right after a skipped hour, and on the first pass through a repeated hour.

import { Cron } from 'croner';
import type { Calendar } from './schedules/calendar.ts';
import { withCache } from './schedules/calendar.ts';
import { inZone, type Times } from './schedules/daylight-saving.ts';

/** Schedules with the same expression and zone share a calendar. The cache is cleared when it exceeds this size. */
const SHARED_MAX = 2000;
const shared = new Map<string, Calendar>();

export function systemCalendar(cron: string, timeZone: string): Calendar {
  const key = JSON.stringify([cron, timeZone]);
  const calendar = shared.get(key) ?? withCache(calendarOf(cron, timeZone));
  if (shared.size > SHARED_MAX) shared.clear();
  shared.set(key, calendar);
  return calendar;
}

function calendarOf(cron: string, timeZone: string): Calendar {
  const isSet = timeZone !== 'UTC' && hasSetTimes(cron);
  const dates = isSet ? inZone(timesOf(cron, 'UTC'), timeZone) : timesOf(cron, timeZone);
  return {
    next: dates.after,
    newest(countMax, from, until) {
      const times: number[] = [];
      // Fetch one at a time: a hundred occurrences of a leap day span centuries, and would block the event loop.
      for (let before = until + 1; times.length < countMax; before = times.at(-1)!) {
        const time = dates.before(before);
        if (time === null || time <= from) break;
        times.push(time);
      }
      return times.reverse();
    },
  };
}

/** Whether the hour and minute are fixed. With a wildcard in either, the expression is an interval in real time. */
function hasSetTimes(cron: string): boolean {
  const fields = cron.trim().split(/\s+/);
  const [minutes, hours] = fields.length > 5 ? fields.slice(1) : fields;
  return fields.length >= 5 && !/[*?]/.test(`${minutes}${hours}`);
}

function timesOf(cron: string, timezone: string): Times {
  // Avoid loading the time zone tables for UTC: they take 8 MB.
  const zone = timezone === 'UTC' ? { utcOffset: 0 } : { timezone };
  const dates = new Cron(cron, { ...zone, paused: true });
  return {
    after: time => dates.nextRun(new Date(time))?.getTime() ?? null,
    before: time => dates.previousRuns(1, new Date(time))[0]?.getTime() ?? null,
  };
}
