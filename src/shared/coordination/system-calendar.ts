// Calendars from cron expressions, in any time zone. A job with a fixed time of day runs once even on the day of a
// daylight saving change: right after a skipped hour, and on the first pass through a repeated hour.

import { Cron } from 'croner';
import type { Calendar } from './schedules/calendar.ts';
import { withCache } from './schedules/calendar.ts';
import { portableCron } from './schedules/cron-syntax.ts';
import { inZone, type Times } from './schedules/daylight-saving.ts';
import { intervalCalendar, intervalOf } from './schedules/interval.ts';
import { oneOffCalendar } from './schedules/stored/one-off.ts';

/** A cache by expression and time zone, which is cleared when it exceeds its size. */
class Memo<T> {
  readonly #sizeMax: number;
  readonly #create: (cron: string, timeZone: string) => T;
  readonly #values = new Map<string, T>();

  constructor(sizeMax: number, create: (cron: string, timeZone: string) => T) {
    this.#sizeMax = sizeMax;
    this.#create = create;
  }

  get(cron: string, timeZone: string): T {
    const key = JSON.stringify([cron, timeZone]);
    const value = this.#values.get(key) ?? this.#create(cron, timeZone);
    if (this.#values.size > this.#sizeMax) this.#values.clear();
    this.#values.set(key, value);
    return value;
  }
}

/** Schedules with the same expression and zone share a calendar, which takes a few hundred bytes. */
const calendars = new Memo(50_000, (cron, timeZone) => {
  const portable = portableCron(cron);
  // Throws for an invalid expression.
  parsed.get(portable, timeZone);
  return withCache(new CronCalendar(portable, timeZone));
});

/** A parsed expression takes 85 kB, and parsing takes about 0.1 ms. So calendars do not keep theirs. */
const parsed = new Memo(16, (cron, timeZone): Times => {
  const isSet = timeZone !== 'UTC' && hasSetTimes(cron);
  return isSet ? inZone(timesOf(cron, 'UTC'), timeZone) : timesOf(cron, timeZone);
});

export function systemCalendar(cron: string, timeZone: string): Calendar {
  const everyMs = intervalOf(cron);
  if (everyMs !== null) return intervalCalendar(everyMs);
  return oneOffCalendar(cron) ?? calendars.get(cron, timeZone);
}

class CronCalendar implements Calendar {
  readonly #cron: string;
  readonly #timeZone: string;

  constructor(cron: string, timeZone: string) {
    this.#cron = cron;
    this.#timeZone = timeZone;
  }

  next(after: number): number | null {
    return parsed.get(this.#cron, this.#timeZone).after(after);
  }

  newest(countMax: number, from: number, until: number): number[] {
    const dates = parsed.get(this.#cron, this.#timeZone);
    const times: number[] = [];
    // Fetch one at a time: a hundred occurrences of a leap day span centuries, and would block the event loop.
    for (let before = until + 1; times.length < countMax; before = times.at(-1)!) {
      const time = dates.before(before);
      if (time === null || time <= from) break;
      times.push(time);
    }
    return times.reverse();
  }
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
