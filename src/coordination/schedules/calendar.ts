// The interface for computing a schedule's due times. system-calendar.ts implements cron expressions and time zones.

/** Times are milliseconds since 1970. */
export interface Calendar {
  /** The first due time after `after`, or null if there is none. */
  next(after: number): number | null;
  /** The newest due times after `from`, up to `until`, oldest first. */
  newest(countMax: number, from: number, until: number): number[];
}

/** Throws an Error that explains an invalid cron expression or time zone. */
export type CreateCalendar = (cron: string, timeZone: string) => Calendar;

/** The most due times to step forward through before searching backwards instead. The cache holds twice as many. */
const FORWARD_STEPS_MAX = 8;

/** Adds a cache to a calendar that many schedules share, so that `slow` computes each due time once. */
export function withCache(slow: Calendar): Calendar {
  const known: { readonly after: number; readonly time: number }[] = [];
  const next = (after: number): number | null => {
    const span = known.find(one => one.after <= after && after < one.time);
    if (span !== undefined) return span.time;
    const time = slow.next(after);
    if (time !== null && known.unshift({ after, time }) > 2 * FORWARD_STEPS_MAX) known.pop();
    return time;
  };
  const newest: Calendar['newest'] = (countMax, from, until) =>
    timesBetween(next, from, until)?.slice(-countMax) ?? slow.newest(countMax, from, until);
  return { next, newest };
}

/** Lists the due times in a range. Returns null if there are many, as after an outage. */
function timesBetween(next: Calendar['next'], from: number, until: number): number[] | null {
  const times: number[] = [];
  for (let time = next(from); time !== null && time <= until; time = next(time)) {
    if (times.length === FORWARD_STEPS_MAX || time <= (times.at(-1) ?? from)) return null;
    times.push(time);
  }
  return times;
}
