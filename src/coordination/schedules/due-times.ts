// The leader's side of schedules: it proposes which due times have passed by its wall clock. A proposal takes effect
// only in the leader's own term, and only once, so no due time is queued twice.

import { type Clock, type Timer, wallOf } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Log } from '../../base/log.ts';
import { Pace } from '../../base/pace.ts';
import type { LeaderProposer } from '../host.ts';
import type { Calendar, CreateCalendar } from './calendar.ts';
import { dueCommand, isBehind, wakeTime } from './due-command.ts';
import { RollCalls } from './roll-calls.ts';
import { hasLateRun } from './run-queue.ts';
import type { ScheduleTable } from './schedule-table.ts';
import type { Definition, Schedule } from './state.ts';

export interface DueParts {
  readonly clock: Clock;
  readonly table: ScheduleTable;
  readonly createCalendar: CreateCalendar;
  readonly log: Log;
  /** Whether the commands and fields of cluster format 6 may be used. */
  hasFormat6(): boolean;
}

/** The calendar and next due time of a schedule, cached until its state changes because both are costly to compute. */
interface ScheduleCache {
  readonly from: number | null;
  readonly definition: Definition;
  readonly calendar: Calendar | null;
  readonly next: number;
  /** When, and in which term, this node proposed the due time. */
  term: number;
  proposedAt: number;
}

/** The longest interval between scans, and so the longest delay before a new leader starts announcing due times. */
const SCAN_MS_MAX = 500;
/** The shortest interval between scans, however many entries change the table. */
const SCAN_MS_MIN = 20;
export const CALENDARS_PER_TURN = 128;

export class DueTimeAnnouncer {
  readonly #parts: DueParts;
  readonly #rollCalls: RollCalls;
  readonly #unreadable = new Set<string>();
  readonly #caches = new WeakMap<Readonly<Schedule>, ScheduleCache>();
  #leader: LeaderProposer | null = null;
  #next: { readonly at: number; readonly timer: Timer } | null = null;
  #isScanning = false;
  /** The span of wall-clock time in which a scan would find nothing. Null once the table has changed. */
  #idle: { readonly from: number; until: number } | null = null;

  constructor(parts: DueParts) {
    this.#parts = parts;
    this.#rollCalls = new RollCalls(parts.table);
  }

  begin(leader: LeaderProposer): void {
    this.#leader = leader;
    this.scanSoon();
  }

  stop(): void {
    this.#next?.timer.cancel();
    this.#leader = null;
  }

  /** Schedules a scan because the table has changed. */
  scanSoon(): void {
    this.#idle = null;
    this.#scanWithin(SCAN_MS_MIN);
  }

  #scanWithin(ms: number): void {
    const { clock, table } = this.#parts;
    const at = clock.now() + ms;
    if (this.#leader === null || table.isEmpty || (this.#next !== null && this.#next.at <= at))
      return;
    this.#next?.timer.cancel();
    this.#next = { at, timer: clock.after(ms, () => void this.#scan()) };
  }

  async #scan(): Promise<void> {
    this.#next = null;
    if (this.#isScanning) return this.scanSoon();
    this.#isScanning = true;
    const inMs = (await this.#checkAll()) - wallOf(this.#parts.clock);
    this.#isScanning = false;
    this.#scanWithin(Math.min(Math.max(inMs, SCAN_MS_MIN), SCAN_MS_MAX));
  }

  /** Proposes all due times that have passed. Resolves to the wall-clock time at which the next scan is needed. */
  async #checkAll(): Promise<number> {
    const { clock, table } = this.#parts;
    const pace = new Pace(clock, CALENDARS_PER_TURN);
    let soonest = Number.POSITIVE_INFINITY;
    if (this.#leader?.isLeader !== true) return soonest;
    this.#rollCalls.check(this.#leader, clock.now());
    const now = wallOf(clock);
    if (this.#idle !== null && this.#idle.from <= now && now < this.#idle.until)
      return this.#idle.until;
    const idle = { from: now, until: now };
    this.#idle = idle;
    for (const [name, schedule] of table.all()) {
      if (this.#leader?.isLeader !== true) return soonest;
      if (!schedule.isPaused)
        soonest = Math.min(soonest, this.#check(this.#leader, name, schedule));
      // A waiting run becomes late without a change of the table.
      if (hasLateRun(schedule, Number.POSITIVE_INFINITY)) this.#idle = null;
      if (pace.isDue) await pace.turn();
    }
    idle.until = soonest;
    return soonest;
  }

  /** Proposes the schedule's due times, if any have passed. Returns when to check the schedule again. */
  #check(leader: LeaderProposer, name: string, schedule: Readonly<Schedule>): number {
    const now = Math.floor(wallOf(this.#parts.clock));
    const cached = this.#cacheOf(schedule);
    if (!isBehind(schedule, cached.next, now)) return wakeTime(schedule, cached.next);
    const { term } = leader;
    // The previous proposal may still be in flight.
    if (cached.term === term && Math.abs(now - cached.proposedAt) < SCAN_MS_MAX) return now;
    Object.assign(cached, { term, proposedAt: now });
    leader.propose({
      kind: 'schedule',
      order: dueCommand(schedule, { name, term, now }, cached.calendar, this.#parts.hasFormat6()),
    });
    return now;
  }

  #cacheOf(schedule: Readonly<Schedule>): ScheduleCache {
    const { until, definition } = schedule;
    const known = this.#caches.get(schedule);
    if (known !== undefined && known.from === until && known.definition === definition) {
      return known;
    }
    const calendar = known?.definition === definition ? known.calendar : this.#calendarOf(schedule);
    const next = until === null ? null : (calendar?.next(until) ?? null);
    const fresh = {
      from: until,
      definition,
      calendar,
      next: next ?? Number.POSITIVE_INFINITY,
      term: 0,
      proposedAt: 0,
    };
    this.#caches.set(schedule, fresh);
    return fresh;
  }

  /** Null when this node can't parse the schedule, which a node with a newer release has stored. */
  #calendarOf({ definition: { cron, timeZone } }: Readonly<Schedule>): Calendar | null {
    const key = `${timeZone} ${cron}`;
    try {
      return this.#unreadable.has(key) ? null : this.#parts.createCalendar(cron, timeZone);
    } catch (error) {
      this.#parts.log(
        'error',
        `this node can't parse a schedule, so the schedule will not run while this node is the leader: ${messageOf(error)}`,
      );
      this.#unreadable.add(key);
      return null;
    }
  }
}
