// Calendars from cron expressions, in any time zone. Each day has a run that is set for a time of day, also
// when clocks are changed: at the first moment after the hour that is left out, and once in the hour that comes
// twice.

import { Cron } from 'croner';
import type { Calendar } from './schedules/calendar.ts';
import { remembering } from './schedules/calendar.ts';
import { inZone, type Times } from './schedules/set-times.ts';

/** Schedules with the same times share a calendar. Beyond this many expressions the sharing begins again. */
const SHARED_MAX = 2000;
const shared = new Map<string, Calendar>();

export function systemCalendar(cron: string, timeZone: string): Calendar {
  const key = JSON.stringify([cron, timeZone]);
  const calendar = shared.get(key) ?? remembering(calendarOf(cron, timeZone));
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
      // One by one: a hundred times of a leap day go back for centuries, and hold the event loop.
      for (let before = until + 1; times.length < countMax; before = times.at(-1)!) {
        const time = dates.before(before);
        if (time === null || time <= from) break;
        times.push(time);
      }
      return times.reverse();
    },
  };
}

/** With a star in the minutes or the hours an expression means "so often", and follows real time. */
function hasSetTimes(cron: string): boolean {
  const fields = cron.trim().split(/\s+/);
  const [minutes, hours] = fields.length > 5 ? fields.slice(1) : fields;
  return fields.length >= 5 && !/[*?]/.test(`${minutes}${hours}`);
}

function timesOf(cron: string, timezone: string): Times {
  // The tables of time zones take 8 MB once they are touched.
  const zone = timezone === 'UTC' ? { utcOffset: 0 } : { timezone };
  const dates = new Cron(cron, { ...zone, paused: true });
  return {
    after: time => dates.nextRun(new Date(time))?.getTime() ?? null,
    before: time => dates.previousRuns(1, new Date(time))[0]?.getTime() ?? null,
  };
}
