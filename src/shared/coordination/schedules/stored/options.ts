// The calls for stored schedules, and the validation of their arguments. Embedded nodes and the client share them.

import { checkNames, invalid, wrongValue } from '../../../../core/base/check-options.ts';
import { wallOf } from '../../../../core/base/clock.ts';
import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import { jsonTextOf } from '../../../../core/base/json-codec.ts';
import { parseTime } from '../../../../core/base/time-text.ts';
import { utf8Of } from '../../../../core/base/utf8.ts';
import { checkMilliseconds } from '../ambiguous-times.ts';
import { UPSERT_RESULTS, type UpsertCommand } from '../commands.ts';
import {
  checkName,
  parseDefinition,
  parsePolicies,
  parseRunOptions,
  RUN_OPTIONS,
  type ScheduledRun,
  type ScheduleEnvironment,
  type ScheduleHandle,
  type ScheduleOptions,
} from '../definition.ts';
import type { RunParts } from '../run-parts.ts';
import type { Definition, RunOptions } from '../state.ts';
import { DATA_BYTES_MAX, STORED_MAX, TOTAL_BYTES_MAX } from './limits.ts';
import { oneOffExpression } from './one-off.ts';

/** A stored schedule. It needs exactly one of `cron`, `everyMs` and `at`. Its run options override the handler's. */
export interface UpsertOptions extends Partial<Omit<ScheduleOptions, 'onError'>> {
  /** The name that nodes pass to handle(). */
  readonly handler: string;
  /** Passed to each run as `run.data`: plain data, Map, Set, Date, BigInt or bytes, up to 16 KiB as JSON. */
  readonly data?: unknown;
  /** A fixed interval: a multiple of 1000, up to a year. Due times are its multiples since 1970. */
  readonly everyMs?: number;
  /** The time of a one-off job, as a Date, in milliseconds since 1970, or as an ISO string with an offset. A time that has passed is due at once. */
  readonly at?: Date | number | string;
}

/** The properties that a run of a stored schedule has in addition. */
export interface StoredRun<Data = unknown> {
  /** The id that was passed to upsert(). */
  readonly id: string;
  /** A copy of the schedule's `data` as of the start of this attempt. */
  readonly data: Data;
}

/** The defaults for the runs of a handler in this process. */
export interface HandlerOptions<Run = ScheduledRun & StoredRun>
  extends Pick<ScheduleOptions, keyof RunOptions> {
  /** Called with the error of each failed attempt. Default: the node's log, or a process warning. */
  readonly onError?: (error: unknown, run: Run) => void;
}

/** Schedules that are stored in the cluster, and outlive the process that created them. */
export interface StoredScheduleCalls<Run = ScheduledRun> {
  /**
   * Registers the function for all stored schedules that name this handler. Call it on every node at its start. Returns
   * synchronously, and throws for invalid arguments.
   */
  handle<Data = unknown>(
    name: string,
    run: (run: Run & StoredRun<Data>) => unknown,
  ): ScheduleHandle;
  handle<Data = unknown>(
    name: string,
    options: HandlerOptions<Run & StoredRun<Data>>,
    run: (run: Run & StoredRun<Data>) => unknown,
  ): ScheduleHandle;
  /**
   * Creates or replaces the stored schedule with this id, which any node with its handler runs. If its time is unchanged,
   * it keeps its due times. The id is its name in the other calls. Rejects with TOO_LARGE at a limit.
   */
  upsert(id: string, options: UpsertOptions): Promise<void>;
}

/** The validated arguments of handle(). */
export interface Handler extends Pick<RunParts, 'work' | 'onError'> {
  readonly handler: NonNullable<RunParts['handler']>;
}

const STORED_OPTIONS = RUN_OPTIONS.filter(name => name !== 'onError') as (keyof RunOptions)[];
const TIMES = ['cron', 'everyMs', 'at'] as const;
const OPTIONS = ['handler', 'data', ...TIMES, 'timeZone', 'missed', 'crashed', ...STORED_OPTIONS];
/** Without an offset, the time would depend on the zone of the process. PostgreSQL writes a space and `+01`. */
const AT_MAX = Date.UTC(10_000, 0);

/**
 * Validates the arguments of handle().
 * @param rest The function, or the options and the function.
 */
export function parseHandler(name: string, rest: readonly unknown[], drainMs?: number): Handler {
  checkName('a handler name', name);
  const [options = {}, work] = rest.length < 2 ? [{}, ...rest] : rest;
  if (typeof work !== 'function') throw invalid('a handler needs a function to run.');
  checkNames(options, RUN_OPTIONS);
  const { onError, ...defaults } = options as HandlerOptions<ScheduledRun>;
  if (onError !== undefined && typeof onError !== 'function')
    throw wrongValue('onError', onError, 'a function');
  parseRunOptions(defaults);
  return {
    work: work as Handler['work'],
    onError,
    handler: {
      name,
      policyOf: ({ definition, stored }) => ({
        definition,
        ...parseRunOptions({ ...defaults, ...stored?.options }, drainMs),
      }),
    },
  };
}

export function parseUpsert(
  name: string,
  given: UpsertOptions,
  environment: ScheduleEnvironment,
): UpsertCommand {
  checkName('the id of a schedule', name);
  checkNames(given, OPTIONS);
  checkName('handler', given.handler);
  const options = STORED_OPTIONS.flatMap(key =>
    given[key] === undefined ? [] : [[key, given[key]] as const],
  );
  // Every node reads these values, so they must be the same after JSON.
  for (const [key, value] of options)
    if (typeof value !== 'number') throw invalid(`${key} must be a number.`);
  parseRunOptions(given);
  const stored = {
    handler: given.handler,
    ...(given.data !== undefined && { data: encodeData(given.data) }),
    ...(options.length > 0 && { options: Object.fromEntries(options) as RunOptions }),
  };
  return { do: 'upsert', name, definition: definitionOf(given, environment), stored };
}

/** Throws unless the table has stored the schedule. */
export function checkUpsertResult(name: string, result: unknown): void {
  const id = JSON.stringify(name);
  if (result === UPSERT_RESULTS.nameTaken)
    throw invalid(
      `${id} is the name of a schedule that schedule() has registered. Choose another id, or delete that schedule with schedules.remove().`,
    );
  if (result === UPSERT_RESULTS.tooMany)
    throw tooLarge(
      `${id} can't be stored: the limit of ${STORED_MAX} stored schedules is reached. Remove some, or keep this work in a queue.`,
    );
  if (result === UPSERT_RESULTS.tooLarge)
    throw tooLarge(
      `${id} can't be stored: the stored schedules would exceed ${TOTAL_BYTES_MAX / 2 ** 20} MiB in total. Remove some, or give them less data.`,
    );
}

export function storedNameMessage(name: string): string {
  return `the function for the schedule ${JSON.stringify(name)} does not run, because upsert() has stored a schedule with that id. Choose another name, or remove the stored schedule and restart.`;
}

function definitionOf(given: UpsertOptions, environment: ScheduleEnvironment): Definition {
  const { at, cron, timeZone } = given;
  if (TIMES.filter(key => given[key] !== undefined).length !== 1)
    throw invalid('a stored schedule needs exactly one of cron, everyMs and at.');
  if (typeof cron === 'string' && cron.includes(':'))
    throw invalid('a stored schedule takes a date as at, not as cron: { at: new Date(...) }.');
  if (timeZone !== undefined && typeof timeZone !== 'string')
    throw wrongValue('timeZone', timeZone, 'a string');
  if (at === undefined) return parseDefinition(given, environment);
  if (timeZone !== undefined) throw invalid('a schedule with at takes no timeZone.');
  const time = timeOf(at);
  if (typeof time !== 'number' || !(time >= 1 && time < AT_MAX))
    throw invalid(
      'at must be a valid Date, milliseconds since 1970, or an ISO string with an offset such as 2030-01-31T09:00:00+01:00, after the start of 1970 and before the year 10000.',
    );
  checkMilliseconds(time, wallOf(environment.clock));
  return { cron: oneOffExpression(time), timeZone: 'UTC', ...parsePolicies(given) };
}

function timeOf(at: unknown): unknown {
  // A Date of another realm, as under Jest, is no instance of Date.
  if (Object.prototype.toString.call(at) === '[object Date]') return Number(at);
  return typeof at === 'string' ? parseTime(at) : at;
}

function encodeData(data: unknown): string {
  let text: string;
  try {
    text = jsonTextOf(data);
  } catch (error) {
    throw invalid(`the data of a schedule can't be stored: ${messageOf(error)}.`);
  }
  const bytes = utf8Of(text).length;
  if (bytes <= DATA_BYTES_MAX) return text;
  throw tooLarge(
    `the data of a schedule has ${bytes} bytes as JSON, and the limit is ${DATA_BYTES_MAX}. Keep it in your database, and pass its id.`,
  );
}

function tooLarge(text: string): KontikiError {
  return new KontikiError('TOO_LARGE', 'not-applied', text);
}
