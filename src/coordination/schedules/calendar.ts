// When a schedule is due. The rules of calendars and time zones come from outside (coordination/system-calendar.ts).

/** Times are milliseconds since 1970. */
export interface Calendar {
  /** The first due time after this one; null: none ever comes. */
  next(after: number): number | null;
  /** The newest due times after `from`, up to `until`, oldest first. */
  newest(countMax: number, from: number, until: number): number[];
}

/** Throws an Error that says what is wrong with the expression or the zone. */
export type CreateCalendar = (cron: string, timeZone: string) => Calendar;

/** Due times that a calendar remembers, and steps forward through before it searches backwards. */
const REMEMBERED_MAX = 8;

/** A calendar for many schedules with the same times: `slow` is asked once for each due time. */
export function remembering(slow: Calendar): Calendar {
  const known: { readonly after: number; readonly time: number }[] = [];
  const next = (after: number): number | null => {
    const span = known.find(one => one.after <= after && after < one.time);
    if (span !== undefined) return span.time;
    const time = slow.next(after);
    if (time !== null && known.unshift({ after, time }) > 2 * REMEMBERED_MAX) known.pop();
    return time;
  };
  const newest: Calendar['newest'] = (countMax, from, until) =>
    fewBetween(next, from, until)?.slice(-countMax) ?? slow.newest(countMax, from, until);
  return { next, newest };
}

/** Null when there are many, as after an outage. */
function fewBetween(next: Calendar['next'], from: number, until: number): number[] | null {
  const times: number[] = [];
  for (let time = next(from); time !== null && time <= until; time = next(time)) {
    if (times.length === REMEMBERED_MAX || time <= (times.at(-1) ?? from)) return null;
    times.push(time);
  }
  return times;
}
