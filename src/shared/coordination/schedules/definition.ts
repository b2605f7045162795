// The options of a schedule, and their validation before it is stored.

import { checkNames, checkNumber, checkTtl, invalid } from '../../../core/base/check-options.ts';
import { type Clock, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { TTL_MS } from '../locks/lock.ts';
import type { Fence } from '../locks/lock-table.ts';
import { checkUnambiguous } from './ambiguous-times.ts';
import type { CreateCalendar } from './calendar.ts';
import { ambiguityOf, portableCron } from './cron-syntax.ts';
import { intervalExpression } from './interval.ts';
import type { Definition, RunOptions } from './state.ts';
import { isOneOff } from './stored/one-off.ts';

export interface ScheduleOptions extends Partial<Definition> {
  /**
   * `0 3 * * *`: five fields from minutes to weekdays, or six with seconds first. Also `@daily`, or a date such as
   * `2030-01-01T09:00:00` for a single run.
   */
  readonly cron: string;
  /** For example `Europe/Berlin`. Default `UTC`, because hosts may differ in their local time zones. */
  readonly timeZone?: string;
  /**
   * The policy for due times that are missed because there is no quorum or the previous run is still going. `run-once`
   * (default): run once, for the latest missed time. `run-all`: run each in order, up to the latest hundred. `skip`:
   * as `run-once`, but not if the run would start more than a minute late.
   */
  readonly missed?: Definition['missed'];
  /**
   * The policy for a run whose node crashes or is partitioned. `run-again` (default): another node retries it after
   * `ttlMs`, until three nodes have crashed during it. `skip`: the run is not retried.
   */
  readonly crashed?: Definition['crashed'];
  /** If a node crashes, another node takes over its run after `ttlMs` plus at most one second. Default 10,000. */
  readonly ttlMs?: number;
  /**
   * How long close() and stop() wait for a run in progress before they abort its signal. With this option, even 0, a run
   * that returns after its signal was aborted counts as interrupted. Default: the node's `drainMs`. Without either,
   * there is no wait, and such a run counts as done.
   */
  readonly drainMs?: number;
  /** After this time an attempt's signal is aborted, the attempt fails, and the schedule continues. Default: no limit. */
  readonly timeoutMs?: number;
  /** How often a run that throws or times out is tried again, with the same `run.key`. Default 0. */
  readonly retries?: number;
  /** The delay before the first retry. It doubles with each further retry. Default 1000. */
  readonly retryDelayMs?: number;
  /** The longest delay before a retry. Default 3,600,000, or `retryDelayMs` if that is more. */
  readonly retryDelayMaxMs?: number;
  /** Called with the error of each failed attempt. Default: the node's log, or a process warning. */
  readonly onError?: (error: unknown, run: ScheduledRun) => void;
}

/** The options of a schedule with a fixed interval in place of `cron`. */
export interface IntervalOptions extends Omit<ScheduleOptions, 'cron' | 'timeZone'> {
  /** A fixed interval in place of `cron`: a multiple of 1000, up to a year. Due times are its multiples since 1970. */
  readonly everyMs: number;
}

/** This process's registration for a schedule or a handler. */
export interface ScheduleHandle extends AsyncDisposable {
  readonly name: string;
  /**
   * Starts no more runs in this process, and aborts the signal of a run in progress after `drainMs`. Resolves when that
   * run has ended or, if `drainMs` is set, when its function has ignored the signal for a second.
   */
  stop(): Promise<void>;
}

export function handleOf(name: string, stop: () => Promise<void>): ScheduleHandle {
  return { name, stop, [Symbol.asyncDispose]: stop };
}

/** The validated options. Only `definition` is replicated; the rest applies to the runs in this process. */
export interface RunPolicy {
  readonly definition: Definition;
  readonly ttlMs: number;
  readonly drainMs: number | null;
  readonly timeoutMs: number | null;
  readonly retries: number;
  readonly retryDelayMs: number;
  readonly retryDelayMaxMs: number;
}

const NAME_LENGTH_MAX = 400;
const RETRY_DELAY_MS = 1000;
const RETRY_DELAY_MS_MAX = 3_600_000;
const INTERVAL_MS_MAX = 366 * 86_400_000;
/** The options that are not replicated. */
export const RUN_OPTIONS: readonly string[] = Object.keys({
  ttlMs: true,
  drainMs: true,
  timeoutMs: true,
  retries: true,
  retryDelayMs: true,
  retryDelayMaxMs: true,
  onError: true,
} satisfies Record<Exclude<keyof ScheduleOptions, keyof Definition>, true>);
const OPTIONS = ['cron', 'everyMs', 'timeZone', 'missed', 'crashed', ...RUN_OPTIONS];
const MISSED = ['run-once', 'skip', 'run-all'];
const CRASHED = ['run-again', 'skip'];

export interface ScheduleEnvironment {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly createCalendar: CreateCalendar;
  /** The default of the option `drainMs`. */
  readonly drainMs?: number | undefined;
}

/** Expands the short form of the options, which is a cron expression. */
export function optionsOf<Options>(
  given: string | Options,
): Options | { readonly cron: string; readonly onError?: never } {
  return typeof given === 'string' ? { cron: given } : given;
}

/** Validates the options. Throws INVALID_OPTION for an invalid schedule. */
export function parsePolicy(
  name: string,
  options: Partial<ScheduleOptions & IntervalOptions>,
  surroundings: ScheduleEnvironment,
): RunPolicy {
  checkName('a schedule name', name);
  // A missing time is the more helpful error, so it comes before that of unknown options.
  expressionOf(options ?? {});
  checkNames(options, OPTIONS);
  const definition = parseDefinition(options, surroundings);
  return { definition, ...parseRunOptions(options, surroundings.drainMs) };
}

export function checkName(what: string, name: string): void {
  if (typeof name !== 'string' || name === '' || name.length > NAME_LENGTH_MAX)
    throw invalid(`${what} must be a string of 1 to ${NAME_LENGTH_MAX} characters.`);
}

export function parseDefinition(
  options: Partial<ScheduleOptions & IntervalOptions>,
  surroundings: ScheduleEnvironment,
): Definition {
  const { timeZone = 'UTC' } = options;
  const { missed, crashed } = parsePolicies(options);
  return {
    cron: checkedCron(expressionOf(options), timeZone, surroundings),
    timeZone,
    missed,
    crashed,
  };
}

export function parsePolicies(
  options: Partial<Definition>,
): Pick<Definition, 'missed' | 'crashed'> {
  const { missed = 'run-once', crashed = 'run-again' } = options;
  checkOneOf('missed', missed, MISSED);
  checkOneOf('crashed', crashed, CRASHED);
  return { missed, crashed };
}

export function parseRunOptions(
  options: RunOptions,
  defaultDrainMs?: number,
): Omit<RunPolicy, 'definition'> {
  const { ttlMs = TTL_MS, drainMs = defaultDrainMs ?? null, timeoutMs = null } = options;
  checkTtl(ttlMs);
  if (drainMs !== null) checkDuration('drainMs', drainMs, 0);
  if (timeoutMs !== null) checkDuration('timeoutMs', timeoutMs, 1);
  return { ttlMs, drainMs, timeoutMs, ...parseRetries(options) };
}

/** The delay before the retry that follows this many earlier retries. */
export function retryDelayMs(policy: RunPolicy, retries: number): number {
  // The exponent is capped because 0 times Infinity is NaN.
  const doubled = policy.retryDelayMs * 2 ** Math.min(retries, 64);
  return Math.ceil(Math.min(doubled, policy.retryDelayMaxMs));
}

function parseRetries(
  options: Partial<ScheduleOptions>,
): Pick<RunPolicy, 'retries' | 'retryDelayMs' | 'retryDelayMaxMs'> {
  const { retries = 0, retryDelayMs = RETRY_DELAY_MS } = options;
  const isCount = Number.isSafeInteger(retries) && retries >= 0;
  checkNumber('retries', retries, isCount, 'a whole number, 0 or more');
  checkDuration('retryDelayMs', retryDelayMs, 0);
  const { retryDelayMaxMs = Math.max(RETRY_DELAY_MS_MAX, retryDelayMs) } = options;
  checkDuration('retryDelayMaxMs', retryDelayMaxMs, 0);
  return { retries, retryDelayMs, retryDelayMaxMs };
}

export function checkDuration(option: string, ms: number, min: number): void {
  const isInRange = typeof ms === 'number' && ms >= min && ms < 2 ** 31;
  checkNumber(option, ms, isInRange, `at least ${min}, and less than 2^31`);
}

function expressionOf({
  cron,
  everyMs,
  timeZone,
}: Partial<ScheduleOptions & IntervalOptions>): string {
  if (everyMs === undefined) {
    if (typeof cron === 'string' && !isOneOff(cron)) return cron;
    throw invalid(
      "a schedule needs a cron expression or an interval: { cron: '0 3 * * *' } or { everyMs: 90_000 }.",
    );
  }
  if (cron !== undefined || timeZone !== undefined)
    throw invalid('a schedule with everyMs takes neither cron nor timeZone.');
  // Due times are whole seconds, so that their keys differ from those of manual runs.
  const isValid =
    Number.isInteger(everyMs) && everyMs > 0 && everyMs <= INTERVAL_MS_MAX && everyMs % 1000 === 0;
  checkNumber('everyMs', everyMs, isValid, 'a multiple of 1000, from a second to a year');
  return intervalExpression(everyMs);
}

/** Returns the expression as it is stored: in the calendar's own syntax. */
function checkedCron(
  cron: string,
  timeZone: string,
  { clock, createCalendar }: ScheduleEnvironment,
): string {
  let next: number | null;
  try {
    const calendar = createCalendar(cron, timeZone);
    // A date that has passed is valid: the program that had it run once still starts.
    next = calendar.next(wallOf(clock)) ?? calendar.next(0);
  } catch (error) {
    throw invalid(
      `${JSON.stringify(cron)} in ${timeZone} is not a valid schedule: ${messageOf(error)} ${ambiguityOf(cron) ?? ''}`.trimEnd(),
    );
  }
  if (next === null) throw invalid(`${JSON.stringify(cron)} in ${timeZone} is never due.`);
  checkUnambiguous(cron, timeZone);
  return portableCron(cron);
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
  /** Starts at 1, and is higher when an earlier attempt failed or was interrupted. */
  readonly attempt: number;
  /** The fencing token, larger than that of every earlier run; see Lock. `propose(command, { lock: run })` uses it. */
  readonly token: number;
  /**
   * Aborted when the run times out or is cancelled, when its lock is lost, and `drainMs` after the node is closed or the
   * schedule is stopped in this process. The abort comes in time provided the event loop runs.
   */
  readonly signal: AbortSignal;
  /**
   * Throws LOCK_LOST if another node may have taken over the run, even right after a process pause. Also throws after a
   * timeout or a cancellation.
   */
  check(): void;
}
