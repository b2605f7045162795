// Distributed cron jobs through the etcd API, with the same guarantees as node.schedule(). A schedule's state is one
// key. Only the process elected for the schedule changes it: that process finds the due times, and runs them in order.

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
import type { KeyValueCalls } from '../key-value-calls.ts';
import { op, when } from '../operations.ts';
import { warn } from '../options.ts';
import { pause } from '../pause.ts';
import type { ElectOptions } from './election.ts';
import type { Lock } from './lock.ts';
import { checked, invalid } from './lock-error.ts';

/** One run of a schedule, as passed to the scheduled function. */
export interface ScheduledRun {
  /** The same for every retry of this due time. Use it as an idempotency key. */
  readonly key: string;
  readonly due: Date;
  /** Starts at 1, and is higher when an earlier attempt was interrupted. */
  readonly attempt: number;
  /** The fencing token, larger than that of every process that ran the schedule before; see Lock. */
  readonly token: number;
  /** The run's lock. Use `when.held(run.lock)` to fence a transaction. */
  readonly lock: Lock;
  /** Aborted when the client is closed, the schedule is stopped in this process, or the run's lock is lost. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST if another process may have taken over the run, even right after a process pause. */
  check(): void;
}

export interface ScheduleOptions extends Omit<NodeOptions, 'onError'> {
  /** Called with the error that the function throws. Default: a process warning. */
  readonly onError?: (error: unknown, run: ScheduledRun) => void;
}

export interface ScheduleHost extends Pick<KeyValueCalls, 'get' | 'txn'> {
  elect<T>(
    name: string,
    run: (lock: Lock) => Promise<T>,
    options: ElectOptions,
  ): Promise<T | undefined>;
}

type Work = (run: ScheduledRun) => unknown;

const RETRY_MS = 500;
/** The longest sleep before checking the time again, because the wall clock may be adjusted meanwhile. */
const SLEEP_MS_MAX = 10_000;
/** The name under which ScheduleTable saves its state. That state is the value of the schedule's key. */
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
  const runAsLeader = (lock: Lock) =>
    new ScheduleRunner(host, { name, definition, options, work }, lock).run();
  const { ttlMs } = options;
  const wait = { signal: ended.signal, ...(ttlMs === undefined ? {} : { ttlMs }) };
  const serving = (async () => {
    while (!ended.signal.aborted) {
      const elected = host.elect(lockNameOf(encodeURIComponent(name)), runAsLeader, wait);
      // Undefined means that the schedule was stopped in this process, or the client was closed.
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

interface Registration {
  readonly name: string;
  readonly definition: Definition;
  readonly options: ScheduleOptions;
  readonly work: Work;
}

/** Runs a schedule from the election of this process until it loses the lock. */
class ScheduleRunner {
  readonly #host: ScheduleHost;
  readonly #registration: Registration;
  readonly #lock: Lock;
  readonly #key: string;
  readonly #calendar: Calendar;
  readonly #table = new ScheduleTable();
  /** Set when a fenced write has failed, so another process may own the schedule. */
  #hasLostLock = false;

  constructor(host: ScheduleHost, registration: Registration, lock: Lock) {
    const { cron, timeZone } = registration.definition;
    this.#host = host;
    this.#registration = registration;
    this.#lock = lock;
    this.#key = lockNameOf(encodeURIComponent(registration.name));
    this.#calendar = systemCalendar(cron, timeZone);
  }

  async run(): Promise<'over'> {
    const { name, definition } = this.#registration;
    const kept = await this.#host.get(this.#key);
    if (kept !== null) this.#table.load(new Map([[IMAGE, kept.value]]));
    this.#apply({ do: 'define', name, definition });
    while (!this.#lock.signal.aborted && !this.#hasLostLock) {
      if (this.#queueDueRuns() && !(await this.#save())) break;
      if (this.#schedule.runs.length === 0) await this.#untilNext();
      else await runNext(this.#runParts(), this.#lock, Number.POSITIVE_INFINITY);
    }
    return 'over';
  }

  get #schedule(): Readonly<Schedule> {
    return this.#table.get(this.#registration.name)!;
  }

  /** The next due time; Infinity when none is known. */
  get #next(): number {
    const { until } = this.#schedule;
    const next = until === null ? null : this.#calendar.next(until);
    return next ?? Number.POSITIVE_INFINITY;
  }

  /** Queues the due times that have passed. Returns whether the schedule has changed. */
  #queueDueRuns(): boolean {
    const schedule = this.#schedule;
    const now = Date.now();
    if (!isBehind(schedule, this.#next, now)) return false;
    return this.#apply(
      dueCommand(schedule, { name: this.#registration.name, term: 0, now }, this.#calendar),
    );
  }

  #runParts(): RunParts {
    const { name, options, work } = this.#registration;
    const { onError = warnOfFailure } = options;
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
      propose: command => this.#applyAndSave(command),
    };
  }

  async #applyAndSave(command: ScheduleCommand): Promise<boolean> {
    const counted = this.#apply(command);
    this.#hasLostLock ||= !(await this.#save());
    return counted && !this.#hasLostLock;
  }

  /** Saves the schedule's state under the lock. Returns false if the lock was lost. */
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

  #apply(command: ScheduleCommand): boolean {
    return this.#table.apply({ term: 0 }, command, () => true);
  }

  async #untilNext(): Promise<void> {
    const ms = Math.min(Math.max(this.#next - Date.now(), 0), SLEEP_MS_MAX);
    await pause(ms, this.#lock.signal);
  }
}

function warnOfFailure(error: unknown, { key }: ScheduledRun): void {
  warn(`the run ${key} failed: ${messageOf(error)}`);
}
