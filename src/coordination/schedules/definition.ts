// What a program says of a schedule, checked before it is stored.

import { checkNames, checkTtl, invalid } from '../../base/check-options.ts';
import { type Clock, wallOf } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { TTL_MS } from '../locks/lock.ts';
import type { Fence } from '../locks/lock-table.ts';
import type { CreateCalendar } from './calendar.ts';
import type { Definition } from './schedule-table.ts';

export interface ScheduleOptions extends Partial<Definition> {
  /** `0 3 * * *`: five fields from minutes to weekdays, or six with seconds first. Also `@daily`. */
  readonly cron: string;
  /** `Europe/Berlin`. Default `UTC`, for machines may have zones of their own. */
  readonly timeZone?: string;
  /**
   * For due times at which no run can begin, because no majority is there or the run before goes on. `run-once`
   * (default): one run, for the newest of them. `run-all`: each, in order, the newest hundred. `skip`: none that is
   * more than a minute late.
   */
  readonly missed?: Definition['missed'];
  /**
   * For a run whose node dies or is cut off. `run-again` (default): another node has it after `ttlMs`, until three
   * nodes have died with it. `skip`: it is not repeated.
   */
  readonly crashed?: Definition['crashed'];
  /** When a node dies, another one has its run after `ttlMs` plus at most one second. Default 10,000. */
  readonly ttlMs?: number;
  /** What the function throws; into the node's log when left out, or as a warning of the process. */
  readonly onError?: (error: unknown, run: ScheduledRun) => void;
}

/** This process's part in a schedule. */
export interface ScheduleHandle extends AsyncDisposable {
  readonly name: string;
  /** No more runs begin here; one that goes on is told by its signal. Resolves when it has ended. */
  stop(): Promise<void>;
}

const NAME_LENGTH_MAX = 400;
const OPTIONS = ['cron', 'timeZone', 'missed', 'crashed', 'ttlMs', 'onError'];
const MISSED = ['run-once', 'skip', 'run-all'];
const CRASHED = ['run-again', 'skip'];

interface Surroundings {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly createCalendar: CreateCalendar;
}

/** Throws INVALID_OPTION for a schedule that there can not be. */
export function definitionOf(
  name: string,
  options: ScheduleOptions,
  surroundings: Surroundings,
): Definition {
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX) {
    throw invalid(`the name of a schedule is a text of 1 to ${NAME_LENGTH_MAX} characters.`);
  }
  if (typeof options?.cron !== 'string') {
    throw invalid("a schedule needs its times: { cron: '0 3 * * *' }.");
  }
  checkNames(options, OPTIONS);
  const { cron, timeZone = 'UTC', missed = 'run-once', crashed = 'run-again' } = options;
  const { ttlMs = TTL_MS } = options;
  checkTtl(ttlMs);
  checkOneOf('missed', missed, MISSED);
  checkOneOf('crashed', crashed, CRASHED);
  const definition = { cron, timeZone, missed, crashed };
  checkTimes(definition, surroundings);
  return definition;
}

function checkTimes(definition: Definition, { clock, createCalendar }: Surroundings): void {
  const { cron, timeZone } = definition;
  let next: number | null;
  try {
    next = createCalendar(cron, timeZone).next(wallOf(clock));
  } catch (error) {
    throw invalid(`${JSON.stringify(cron)} in ${timeZone} is no schedule: ${messageOf(error)}`);
  }
  if (next === null) throw invalid(`${JSON.stringify(cron)} in ${timeZone} is never due.`);
}

function checkOneOf(option: string, value: string, known: readonly string[]): void {
  if (known.includes(value)) return;
  throw invalid(`${option} is ${JSON.stringify(value)}, but must be one of ${known.join(', ')}.`);
}

/** One due time, as the function gets it that works for it. */
export interface ScheduledRun extends Fence {
  /** The same whenever this due time is run again: give it to whatever must not be done twice. */
  readonly key: string;
  readonly due: Date;
  /** 1, and more when the run was interrupted before. */
  readonly attempt: number;
  /** Larger than that of every former run; see Lock. `propose(command, { lock: run })` is bound to it. */
  readonly token: number;
  /**
   * Aborted when the node is closed, the schedule is stopped here, or the right to run ends: in time, as long as
   * the event loop runs. A function that rejects then is interrupted; the run goes on elsewhere.
   */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST when another node may have the run, also right after the process was paused. */
  check(): void;
}
