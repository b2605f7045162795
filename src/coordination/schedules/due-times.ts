// The leader's side of schedules: it proposes which due times have passed by its wall clock. A proposal takes effect
// only in the leader's own term, and only once, so no due time is queued twice.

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

/** The calendar and next due time of a schedule, cached until its state changes because both are costly to compute. */
interface Sight {
  readonly from: number | null;
  readonly definition: Definition;
  readonly calendar: Calendar | null;
  readonly next: number;
  /** When, and in which term, this node proposed the due time. */
  term: number;
  toldAt: number;
}

/** The longest interval between scans, and so the longest delay before a new leader starts announcing due times. */
const LOOK_MS = 500;
/** The shortest interval between scans, however many entries change the table. */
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

  /** Schedules a scan because the table has changed. */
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

  /** Proposes all due times that have passed. Resolves to the wall-clock time at which the next scan is needed. */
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

  /** Proposes the schedule's due times, if any have passed. Returns when to check the schedule again. */
  #see(teller: TimeTeller, name: string, schedule: Readonly<Schedule>): number {
    const now = Math.floor(wallOf(this.#parts.clock));
    const sight = this.#sightOf(schedule);
    if (!isBehind(schedule, sight.next, now)) return sight.next;
    const { term } = teller;
    // The previous proposal may still be in flight.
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
