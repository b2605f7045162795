// The interface for computing a schedule's due times. system-calendar.ts implements cron expressions and time zones.

/** The due times of a schedule, in milliseconds since 1970. */
export interface Calendar {
  /** The first due time after `after`, or null if there is none. */
  next(after: number): number | null;
  /** The newest due times after `from`, up to `until`, oldest first. */
  newest(countMax: number, from: number, until: number): number[];
}

/** Creates the calendar of a cron expression. Throws an Error that explains an invalid cron expression or time zone. */
export type CreateCalendar = (cron: string, timeZone: string) => Calendar;

/** The most due times to step forward through before searching backwards instead. The cache holds twice as many. */
const FORWARD_STEPS_MAX = 8;

/** Adds a cache to a calendar that many schedules share, so that `slow` computes each due time once. */
export function withCache(slow: Calendar): Calendar {
  return new CachedCalendar(slow);
}

/** A class, because there may be tens of thousands, and closures take more memory. */
class CachedCalendar implements Calendar {
  readonly #slow: Calendar;
  #known: readonly { readonly after: number; readonly time: number | null }[] = [];

  constructor(slow: Calendar) {
    this.#slow = slow;
  }

  next(after: number): number | null {
    const span = this.#known.find(
      one => one.after <= after && (one.time === null || after < one.time),
    );
    if (span !== undefined) return span.time;
    const time = this.#slow.next(after);
    this.#known = [{ after, time }].concat(this.#known.slice(0, 2 * FORWARD_STEPS_MAX - 1));
    return time;
  }

  newest(countMax: number, from: number, until: number): number[] {
    const times = timesBetween(after => this.next(after), from, until);
    return times?.slice(-countMax) ?? this.#slow.newest(countMax, from, until);
  }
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
