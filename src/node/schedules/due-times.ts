// A leader's part in schedules: it says which due times have passed by its clock on the wall. What it says
// counts only while it leads, and only once, so each due time is seen to by one leader.

import { type Clock, type Timer, wallOf } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Calendar, CreateCalendar } from '../../duties/calendar.ts';
import { dueOrder, isBehind } from '../../duties/due-order.ts';
import type { Definition, Schedule, ScheduleTable } from '../../duties/schedule-table.ts';
import { type DriverEvents, NOBODY } from '../../replica/driver/driver-types.ts';
import type { TimeTeller } from '../calls/locks.ts';
import { noteData } from '../machine/notes.ts';

export interface DueParts {
  readonly clock: Clock;
  readonly table: ScheduleTable;
  readonly createCalendar: CreateCalendar;
  readonly log: NonNullable<DriverEvents['log']>;
}

/** What follows from the state of a schedule, so that it is found once. */
interface Sight {
  readonly from: number | null;
  readonly definition: Definition;
  readonly calendar: Calendar | null;
  readonly next: number;
  /** When, and in which term, this node told the others of it. */
  term: number;
  toldAt: number;
}

/** A node that begins to lead notices within this time. Costs nothing but a look at the table. */
const LOOK_MS = 500;
const LOOK_MS_MIN = 20;

export class DueTimes {
  readonly #parts: DueParts;
  readonly #calendars = new Map<string, Calendar | null>();
  readonly #sights = new Map<string, Sight>();
  #driver: TimeTeller | null = null;
  #timer: Timer | null = null;

  constructor(parts: DueParts) {
    this.#parts = parts;
  }

  begin(driver: TimeTeller): void {
    this.#driver = driver;
    this.look();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#driver = null;
  }

  look(): void {
    this.#timer?.cancel();
    const driver = this.#driver;
    const { clock, table } = this.#parts;
    if (driver === null || table.isEmpty) return;
    let nextInMs = LOOK_MS;
    if (driver.isLeader) {
      const now = Math.floor(wallOf(clock));
      for (const [name, schedule] of table.all()) {
        nextInMs = Math.min(nextInMs, this.#see(driver, name, schedule, now));
      }
    }
    this.#timer = clock.after(Math.max(nextInMs, LOOK_MS_MIN), () => this.look());
  }

  /** @returns how long it is to the next look. */
  #see(driver: TimeTeller, name: string, schedule: Readonly<Schedule>, now: number): number {
    if (schedule.isPaused) return LOOK_MS;
    const sight = this.#sightOf(name, schedule);
    if (!isBehind(schedule, sight.next, now)) return sight.next - now;
    const { term } = driver;
    // What was told may take its time in the log.
    if (sight.term === term && now < sight.toldAt + LOOK_MS) return LOOK_MS_MIN;
    Object.assign(sight, { term, toldAt: now });
    const order = dueOrder(schedule, { name, term, now }, sight.calendar);
    driver.propose(noteData({ kind: 'schedule', order }), NOBODY);
    return LOOK_MS_MIN;
  }

  #sightOf(name: string, schedule: Readonly<Schedule>): Sight {
    const { until, definition } = schedule;
    const known = this.#sights.get(name);
    if (known !== undefined && known.from === until && known.definition === definition) {
      return known;
    }
    const calendar = this.#calendarOf(schedule);
    const next = until === null ? null : (calendar?.next(until) ?? null);
    const sight = { from: until, definition, calendar, next: next ?? Number.POSITIVE_INFINITY };
    const fresh = { ...sight, term: 0, toldAt: 0 };
    this.#sights.set(name, fresh);
    return fresh;
  }

  /** Null when this node can't read it: its library is older than that of the node which could. */
  #calendarOf({ definition: { cron, timeZone } }: Readonly<Schedule>): Calendar | null {
    const key = `${timeZone} ${cron}`;
    let calendar = this.#calendars.get(key);
    if (calendar !== undefined) return calendar;
    calendar = null;
    try {
      calendar = this.#parts.createCalendar(cron, timeZone);
    } catch (error) {
      const text = `a schedule can't be read here, and is never due while this node leads`;
      this.#parts.log('error', `${text}: ${messageOf(error)}`);
    }
    this.#calendars.set(key, calendar);
    return calendar;
  }
}
