// Work at set times, with the promises of node.schedule() in the library. The state of a schedule is a key of the
// store. Only the process that is elected for it changes it: it says which times are due, and runs them one after the other.

import { messageOf } from '../../base/errors.ts';
import { systemClock } from '../../base/system-clock.ts';
import type { Calendar } from '../../coordination/schedules/calendar.ts';
import {
  type ScheduleOptions as NodeOptions,
  parseDefinition,
  type ScheduleHandle,
} from '../../coordination/schedules/definition.ts';
import { dueCommand, isBehind } from '../../coordination/schedules/due-command.ts';
import { type RunParts, runNext } from '../../coordination/schedules/run.ts';
import {
  type Definition,
  lockNameOf,
  type Schedule,
  type ScheduleCommand,
  ScheduleTable,
} from '../../coordination/schedules/schedule-table.ts';
import { systemCalendar } from '../../coordination/system-calendar.ts';
import type { EtcdClient } from '../client.ts';
import { op, when } from '../operations.ts';
import { warn } from '../options.ts';
import { pause } from '../pause.ts';
import type { Lock } from './lock.ts';
import { checked, invalid } from './lock-error.ts';

/** One due time, as the function gets it that works for it. */
export interface ScheduledRun {
  /** The same whenever this due time is run again: give it to whatever must not be done twice. */
  readonly key: string;
  readonly due: Date;
  /** 1, and more when the run was interrupted before. */
  readonly attempt: number;
  /** Larger than that of every process that had the schedule before; see Lock. */
  readonly token: number;
  /** For transactions: `when.held(run.lock)`. */
  readonly lock: Lock;
  /** Aborted when the client is closed, the schedule is stopped here, or the right to run ends. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST when another process may have the run, also right after this one was paused. */
  check(): void;
}

export interface ScheduleOptions extends Omit<NodeOptions, 'onError'> {
  /** What the function throws; a warning of the process when left out. */
  readonly onError?: (error: unknown, run: ScheduledRun) => void;
}

export type ScheduleHost = Pick<EtcdClient, 'get' | 'txn' | 'elect'>;

type Work = (run: ScheduledRun) => unknown;

const RETRY_MS = 500;
/** Clocks on walls may be set meanwhile. */
const LOOK_MS = 10_000;
/** Of the table in the value of a schedule's key. */
const IMAGE = 'schedules';

export function schedule(
  host: ScheduleHost,
  name: string,
  options: ScheduleOptions,
  work: Work,
): ScheduleHandle {
  if (typeof work !== 'function') throw invalid('a schedule needs a function to run.');
  const { onError: _, ...times } = options;
  const definition = checked(() =>
    parseDefinition(name, times, { clock: systemClock, createCalendar: systemCalendar }),
  );
  const ended = new AbortController();
  const turn = (lock: Lock) => new Turn(host, { name, definition, options, work }, lock).run();
  const { ttlMs } = options;
  const wait = { signal: ended.signal, ...(ttlMs === undefined ? {} : { ttlMs }) };
  const serving = (async () => {
    while (!ended.signal.aborted) {
      const elected = host.elect(lockNameOf(encodeURIComponent(name)), turn, wait);
      // Undefined: the schedule is stopped here, or the client is closed.
      if ((await elected.catch(() => 'failed')) === undefined) return;
      await pause(RETRY_MS);
    }
  })();
  const stop = async () => {
    ended.abort();
    await serving;
  };
  return { name, stop, [Symbol.asyncDispose]: stop };
}

interface Plan {
  readonly name: string;
  readonly definition: Definition;
  readonly options: ScheduleOptions;
  readonly work: Work;
}

/** From the election of this process to its end. */
class Turn {
  readonly #host: ScheduleHost;
  readonly #plan: Plan;
  readonly #lock: Lock;
  readonly #key: string;
  readonly #calendar: Calendar;
  readonly #table = new ScheduleTable();
  /** A write found that another process may have the schedule. */
  #isOusted = false;

  constructor(host: ScheduleHost, plan: Plan, lock: Lock) {
    const { cron, timeZone } = plan.definition;
    this.#host = host;
    this.#plan = plan;
    this.#lock = lock;
    this.#key = lockNameOf(encodeURIComponent(plan.name));
    this.#calendar = systemCalendar(cron, timeZone);
  }

  async run(): Promise<'over'> {
    const { name, definition } = this.#plan;
    const kept = await this.#host.get(this.#key);
    if (kept !== null) this.#table.load(new Map([[IMAGE, kept.value]]));
    this.#order({ do: 'define', name, definition });
    while (!this.#lock.signal.aborted && !this.#isOusted) {
      if (this.#lookAtClock() && !(await this.#save())) break;
      if (this.#schedule.runs.length === 0) await this.#untilNext();
      else await runNext(this.#runParts(), this.#lock, Number.POSITIVE_INFINITY);
    }
    return 'over';
  }

  get #schedule(): Readonly<Schedule> {
    return this.#table.get(this.#plan.name)!;
  }

  /** The next due time; Infinity when none is known. */
  get #next(): number {
    const { until } = this.#schedule;
    const next = until === null ? null : this.#calendar.next(until);
    return next ?? Number.POSITIVE_INFINITY;
  }

  /** Whether anything was due. */
  #lookAtClock(): boolean {
    const schedule = this.#schedule;
    const now = Date.now();
    if (!isBehind(schedule, this.#next, now)) return false;
    return this.#order(
      dueCommand(schedule, { name: this.#plan.name, term: 0, now }, this.#calendar),
    );
  }

  #runParts(): RunParts {
    const { name, options, work } = this.#plan;
    const { onError = warnOf } = options;
    const lock = this.#lock;
    return {
      name,
      node: 0,
      clock: systemClock,
      table: this.#table,
      warn,
      log: () => {},
      work: run => work(Object.assign(run, { lock })),
      failed: (error, run) => onError(error, Object.assign(run, { lock })),
      propose: order => this.#orderAndSave(order),
    };
  }

  async #orderAndSave(order: ScheduleCommand): Promise<boolean> {
    const counted = this.#order(order);
    this.#isOusted ||= !(await this.#save());
    return counted && !this.#isOusted;
  }

  /** False once another process may have the schedule: then nothing was written. */
  async #save(): Promise<boolean> {
    const names = new Map<string, Uint8Array>();
    this.#table.save(names);
    const compare = [when.held(this.#lock)];
    const success = [op.put(this.#key, names.get(IMAGE)!)];
    for (;;) {
      try {
        return (await this.#host.txn({ compare, success })).succeeded;
      } catch {
        if (this.#lock.signal.aborted) return false;
        await pause(RETRY_MS);
      }
    }
  }

  #order(order: ScheduleCommand): boolean {
    return this.#table.apply({ term: 0 }, order, () => true);
  }

  async #untilNext(): Promise<void> {
    const ms = Math.min(Math.max(this.#next - Date.now(), 0), LOOK_MS);
    await pause(ms, this.#lock.signal);
  }
}

function warnOf(error: unknown, { key }: ScheduledRun): void {
  warn(`the run ${key} failed: ${messageOf(error)}`);
}
