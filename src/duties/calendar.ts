// When a schedule is due. The rules of calendars and time zones come from outside (system-calendar.ts).

/** Times are milliseconds since 1970. */
export interface Calendar {
  /** The first due time after this one; null: none ever comes. */
  next(after: number): number | null;
  /** The newest due times after `from`, up to `until`, oldest first. */
  newest(countMax: number, from: number, until: number): number[];
}

/** Throws an Error that says what is wrong with the expression or the zone. */
export type CreateCalendar = (cron: string, timeZone: string) => Calendar;
