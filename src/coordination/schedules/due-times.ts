// A leader's part in schedules: it says which due times have passed by its clock on the wall. What it says
// counts only while it leads, and only once, so each due time is seen to by one leader.

import { type Clock, type Timer, wallOf } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Log } from '../../base/log.ts';
import { Pace } from '../../base/pace.ts';
import type { TimeTeller } from '../host.ts';
import type { Calendar, CreateCalendar } from './calendar.ts';
import { dueOrder, isBehind } from './due-order.ts';
import type { Definition, Schedule, ScheduleTable } from './schedule-table.ts';

export interface DueParts {
  readonly clock: Clock;
  readonly table: ScheduleTable;
  readonly createCalendar: CreateCalendar;
  readonly log: Log;
}

/** The calendar and next due time of a schedule, kept until its state changes: both are costly to find. */
interface Sight {
  readonly from: number | null;
  readonly definition: Definition;
  readonly calendar: Calendar | null;
  readonly next: number;
  /** When, and in which term, this node proposed the due time. */
  term: number;
  toldAt: number;
}

/** A node that begins to lead notices within this time. */
const LOOK_MS = 500;
/** The table is walked no more often than this, however many entries change it. */
const LOOK_MS_MIN = 20;
export const CALENDARS_A_TURN = 128;

export class DueTimes {
  readonly #parts: DueParts;
  readonly #unreadable = new Set<string>();
  readonly #sights = new WeakMap<Readonly<Schedule>, Sight>();
  #teller: TimeTeller | null = null;
  #next: { readonly at: number; readonly timer: Timer } | null = null;
  #isWalking = false;

  constructor(parts: DueParts) {
    this.#parts = parts;
  }

  begin(teller: TimeTeller): void {
    this.#teller = teller;
    this.lookSoon();
  }

  stop(): void {
    this.#next?.timer.cancel();
    this.#teller = null;
  }

  /** The table has changed. */
  lookSoon(): void {
    this.#lookWithin(LOOK_MS_MIN);
  }

  #lookWithin(ms: number): void {
    const { clock, table } = this.#parts;
    const at = clock.now() + ms;
    if (this.#teller === null || table.isEmpty || (this.#next !== null && this.#next.at <= at))
      return;
    this.#next?.timer.cancel();
    this.#next = { at, timer: clock.after(ms, () => void this.#look()) };
  }

  async #look(): Promise<void> {
    this.#next = null;
    if (this.#isWalking) return this.lookSoon();
    this.#isWalking = true;
    const inMs = (await this.#walk()) - wallOf(this.#parts.clock);
    this.#isWalking = false;
    this.#lookWithin(Math.min(Math.max(inMs, LOOK_MS_MIN), LOOK_MS));
  }

  /** Tells what is due. Resolves to the time on the wall at which there is more to tell. */
  async #walk(): Promise<number> {
    const { clock, table } = this.#parts;
    const pace = new Pace(clock, CALENDARS_A_TURN);
    let soonest = Number.POSITIVE_INFINITY;
    for (const [name, schedule] of table.all()) {
      if (this.#teller?.isLeader !== true) break;
      if (!schedule.isPaused) soonest = Math.min(soonest, this.#see(this.#teller, name, schedule));
      if (pace.isDue) await pace.turn();
    }
    return soonest;
  }

  /** @returns when to look at this schedule again. */
  #see(teller: TimeTeller, name: string, schedule: Readonly<Schedule>): number {
    const now = Math.floor(wallOf(this.#parts.clock));
    const sight = this.#sightOf(schedule);
    if (!isBehind(schedule, sight.next, now)) return sight.next;
    const { term } = teller;
    // The entry may still be on its way through the log.
    if (sight.term === term && Math.abs(now - sight.toldAt) < LOOK_MS) return now;
    Object.assign(sight, { term, toldAt: now });
    teller.tell({
      kind: 'schedule',
      order: dueOrder(schedule, { name, term, now }, sight.calendar),
    });
    return now;
  }

  #sightOf(schedule: Readonly<Schedule>): Sight {
    const { until, definition } = schedule;
    const known = this.#sights.get(schedule);
    if (known !== undefined && known.from === until && known.definition === definition) {
      return known;
    }
    const calendar = known?.definition === definition ? known.calendar : this.#calendarOf(schedule);
    const next = until === null ? null : (calendar?.next(until) ?? null);
    const sight = { from: until, definition, calendar, next: next ?? Number.POSITIVE_INFINITY };
    const fresh = { ...sight, term: 0, toldAt: 0 };
    this.#sights.set(schedule, fresh);
    return fresh;
  }

  /** Null when this node can't parse the schedule, which a node with a newer release has stored. */
  #calendarOf({ definition: { cron, timeZone } }: Readonly<Schedule>): Calendar | null {
    const key = `${timeZone} ${cron}`;
    try {
      return this.#unreadable.has(key) ? null : this.#parts.createCalendar(cron, timeZone);
    } catch (error) {
      const text = `a schedule can't be read here, and is never due while this node leads`;
      this.#parts.log('error', `${text}: ${messageOf(error)}`);
      this.#unreadable.add(key);
      return null;
    }
  }
}
