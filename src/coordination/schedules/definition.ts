// The options of a schedule, and their validation before it is stored.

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
  /** For example `Europe/Berlin`. Default `UTC`, because hosts may differ in their local time zones. */
  readonly timeZone?: string;
  /**
   * The policy for due times that are missed because there is no quorum or the previous run is still going. `run-once`
   * (default): run once, for the latest missed time. `run-all`: run each in order, up to the latest hundred. `skip`:
   * skip any run that is more than a minute late.
   */
  readonly missed?: Definition['missed'];
  /**
   * The policy for a run whose node crashes or is partitioned. `run-again` (default): another node retries it after
   * `ttlMs`, until three nodes have crashed during it. `skip`: the run is not retried.
   */
  readonly crashed?: Definition['crashed'];
  /** If a node crashes, another node takes over its run after `ttlMs` plus at most one second. Default 10,000. */
  readonly ttlMs?: number;
  /** Called with the error that the function throws. Default: the node's log, or a process warning. */
  readonly onError?: (error: unknown, run: ScheduledRun) => void;
}

/** This process's registration for a schedule. */
export interface ScheduleHandle extends AsyncDisposable {
  readonly name: string;
  /** Starts no more runs in this process, and aborts the signal of a run in progress. Resolves when that has ended. */
  stop(): Promise<void>;
}

const NAME_LENGTH_MAX = 400;
const OPTIONS = ['cron', 'timeZone', 'missed', 'crashed', 'ttlMs', 'onError'];
const MISSED = ['run-once', 'skip', 'run-all'];
const CRASHED = ['run-again', 'skip'];

interface ScheduleEnvironment {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly createCalendar: CreateCalendar;
}

/** Validates the options. Throws INVALID_OPTION for an invalid schedule. */
export function parseDefinition(
  name: string,
  options: ScheduleOptions,
  surroundings: ScheduleEnvironment,
): Definition {
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX) {
    throw invalid(`a schedule name must be a string of 1 to ${NAME_LENGTH_MAX} characters.`);
  }
  if (typeof options?.cron !== 'string') {
    throw invalid("a schedule needs a cron expression: { cron: '0 3 * * *' }.");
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

function checkTimes(definition: Definition, { clock, createCalendar }: ScheduleEnvironment): void {
  const { cron, timeZone } = definition;
  let next: number | null;
  try {
    next = createCalendar(cron, timeZone).next(wallOf(clock));
  } catch (error) {
    throw invalid(
      `${JSON.stringify(cron)} in ${timeZone} is not a valid schedule: ${messageOf(error)}`,
    );
  }
  if (next === null) throw invalid(`${JSON.stringify(cron)} in ${timeZone} is never due.`);
}

function checkOneOf(option: string, value: string, known: readonly string[]): void {
  if (known.includes(value)) return;
  throw invalid(`${option} is ${JSON.stringify(value)}, but must be one of ${known.join(', ')}.`);
}

/** One run of a schedule, as passed to the scheduled function. */
export interface ScheduledRun extends Fence {
  /** The same for every retry of this due time. Use it as an idempotency key. */
  readonly key: string;
  readonly due: Date;
  /** Starts at 1, and is higher when an earlier attempt was interrupted. */
  readonly attempt: number;
  /** The fencing token, larger than that of every earlier run; see Lock. `propose(command, { lock: run })` uses it. */
  readonly token: number;
  /**
   * Aborted when the node is closed, the schedule is stopped in this process, or the run's lock is lost. The abort
   * comes in time provided the event loop runs. If the function then rejects, the run counts as interrupted and
   * continues on another node.
   */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST if another node may have taken over the run, even right after a process pause. */
  check(): void;
}
