// The metrics of each schedule, and the diagnostics events of runs. Counters describe this process. Most gauges come
// from the replicated table, so every node reports them, and a deployment does not reset them.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type {
  RunEnded,
  RunObserver,
  RunStarted,
} from '../../../shared/coordination/schedules/observer.ts';
import type { ScheduleTable } from '../../../shared/coordination/schedules/schedule-table.ts';
import type { Schedule } from '../../../shared/coordination/schedules/state.ts';
import { oneOffEnd } from '../../../shared/coordination/schedules/stored/one-off.ts';
import type { Channel, MeterParts } from './meter.ts';

/** The event published on `kontiki.run.start` when an attempt of a scheduled run starts on this node. */
export interface RunStartEvent extends RunStarted {
  readonly node: NodeId;
}

/** The event published on `kontiki.run.end` when it has ended. */
export interface RunEndEvent extends RunEnded {
  readonly node: NodeId;
}

interface Counters {
  runs: number;
  runsFailed: number;
  runSeconds: number;
  latenessSeconds: number;
  running: number;
}

interface Gauges {
  readonly lastSuccessTime: number;
  readonly lastRunFailed: number;
  readonly overdueSeconds: number;
  readonly isPaused: number;
  readonly lacksFunction: number;
}

/** The metrics of one schedule: docs/reference/metrics.md. */
export interface ScheduleMetrics extends Readonly<Counters>, Gauges {
  /** The schedule's name, or `handler:NAME` for all stored schedules of a handler; empty for the sum of those beyond the first hundred. */
  readonly schedule: string;
}

/** Bounds the number of time series. No schedule has an empty name. */
const NAMES_MAX = 100;
const OTHERS = '';
const HANDLER_PREFIX = 'handler:';
const NO_GAUGES: Gauges = {
  lastSuccessTime: 0,
  lastRunFailed: 0,
  overdueSeconds: 0,
  isPaused: 0,
  lacksFunction: 0,
};

export class ScheduleMeter implements RunObserver {
  readonly #id: NodeId;
  readonly #clock: Clock;
  readonly #table: ScheduleTable;
  readonly #starts: Channel;
  readonly #ends: Channel;
  readonly #counters = new Map<string, Counters>();
  /** The counters of the runs in progress, by key and attempt. */
  readonly #running = new Map<string, Counters>();
  /** The history is short, so a success is remembered after it has left it. */
  #lastSuccess = new Map<string, number>();

  constructor({ id, clock, channel }: MeterParts, table: ScheduleTable) {
    this.#id = id;
    this.#clock = clock;
    this.#table = table;
    this.#starts = channel('kontiki.run.start');
    this.#ends = channel('kontiki.run.end');
  }

  started(run: RunStarted): void {
    const counters = this.#counters.get(this.#labelOf(seriesOf(run)))!;
    this.#running.set(`${run.attempt} ${run.key}`, counters);
    counters.running += 1;
    if (this.#starts.hasSubscribers) this.#starts.publish({ node: this.#id, ...run });
  }

  ended(run: RunEnded): void {
    const id = `${run.attempt} ${run.key}`;
    const counters = this.#running.get(id) ?? this.#counters.get(this.#labelOf(seriesOf(run)))!;
    this.#running.delete(id);
    counters.running -= 1;
    counters.runs += 1;
    counters.runSeconds += run.durationMs / 1000;
    counters.latenessSeconds += Math.max(0, run.startedAt.getTime() - run.due.getTime()) / 1000;
    if (run.outcome === 'failed' || run.outcome === 'timed-out') counters.runsFailed += 1;
    // A one-off job leaves no history in the table.
    if (run.handler !== undefined && run.outcome === 'done')
      this.#lastSuccess.set(seriesOf(run), wallOf(this.#clock) / 1000);
    if (this.#ends.hasSubscribers) this.#ends.publish({ node: this.#id, ...run });
  }

  metrics(): ScheduleMetrics[] {
    const remembered = this.#lastSuccess;
    this.#lastSuccess = new Map();
    const series = this.#series();
    for (const [name, { running }] of this.#counters)
      if (name !== OTHERS && running === 0 && !series.has(name)) this.#counters.delete(name);
    const gauges = new Map<string, Gauges>();
    for (const [name, found] of series) {
      const lastSuccessTime = Math.max(remembered.get(name) ?? 0, found.lastSuccessTime);
      this.#lastSuccess.set(name, lastSuccessTime);
      const own = { ...found, lastSuccessTime };
      const label = this.#labelOf(name);
      gauges.set(label, worstOf(own, gauges.get(label) ?? own));
    }
    return [...gauges].map(([schedule, own]) => ({
      schedule,
      ...this.#counters.get(schedule)!,
      ...own,
    }));
  }

  /** The gauges of each registered schedule, and of each handler for all its stored schedules. */
  #series(): Map<string, Gauges> {
    const { stored, workers } = this.#table;
    const series = new Map<string, Gauges>();
    for (const [name, schedule] of this.#table.registered())
      series.set(name, this.#gaugesOf(schedule));
    const handlers = new Map<string, Gauges>();
    for (const schedule of stored.all.values()) {
      const { handler } = schedule.stored!;
      const own = this.#gaugesOf(schedule);
      handlers.set(handler, handlerGauges(own, handlers.get(handler) ?? own));
    }
    for (const handler of [...workers.handlers.keys(), ...handlers.keys()])
      series.set(HANDLER_PREFIX + handler, handlers.get(handler) ?? NO_GAUGES);
    return series;
  }

  #gaugesOf(schedule: Readonly<Schedule>): Gauges {
    const { runs, last, isPaused } = schedule;
    const next = runs[0];
    const isOpen = next !== undefined && (!isPaused || next.token !== 0);
    return {
      lastSuccessTime: lastSuccessOf(schedule),
      lastRunFailed: Number(
        last?.end === 'failed' || last?.end === 'crashed' || oneOffEnd(schedule) === 'failed',
      ),
      overdueSeconds: isOpen ? Math.max(0, wallOf(this.#clock) - next.due) / 1000 : 0,
      isPaused: Number(isPaused),
      lacksFunction: Number(
        next !== undefined && this.#table.workers.nodesFor(schedule).length === 0,
      ),
    };
  }

  #labelOf(name: string): string {
    const named = this.#counters.size - Number(this.#counters.has(OTHERS));
    const label = this.#counters.has(name) || named < NAMES_MAX ? name : OTHERS;
    const none = { runs: 0, runsFailed: 0, runSeconds: 0, latenessSeconds: 0, running: 0 };
    if (!this.#counters.has(label)) this.#counters.set(label, none);
    return label;
  }
}

function seriesOf({ name, handler }: RunStarted): string {
  return handler === undefined ? name : HANDLER_PREFIX + handler;
}

/** A handler has the latest success of its schedules, and is paused only if all of them are. */
function handlerGauges(a: Gauges, b: Gauges): Gauges {
  const lastSuccessTime = Math.max(a.lastSuccessTime, b.lastSuccessTime);
  return { ...worstOf(a, b), lastSuccessTime, isPaused: Math.min(a.isPaused, b.isPaused) };
}

/** In seconds since 1970. A run that was recorded before cluster format 5 has only its due time. */
function lastSuccessOf({ history = [], last }: Readonly<Schedule>): number {
  const done = history.findLast(({ outcome }) => outcome === 'done');
  if (done !== undefined) return ((done.at ?? done.due) + (done.ms ?? 0)) / 1000;
  return last?.end === 'done' ? last.due / 1000 : 0;
}

function worstOf(a: Gauges, b: Gauges): Gauges {
  return {
    lastSuccessTime: Math.min(a.lastSuccessTime, b.lastSuccessTime),
    lastRunFailed: Math.max(a.lastRunFailed, b.lastRunFailed),
    overdueSeconds: Math.max(a.overdueSeconds, b.overdueSeconds),
    isPaused: Math.max(a.isPaused, b.isPaused),
    lacksFunction: Math.max(a.lacksFunction, b.lacksFunction),
  };
}
