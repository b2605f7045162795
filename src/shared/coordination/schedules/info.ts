// The public views of a schedule and its history: plain data, copied out of the table.

import { wrongValue } from '../../../core/base/check-options.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { CreateCalendar } from './calendar.ts';
import {
  type Attempt,
  type Definition,
  dataOf,
  keyOf,
  type Run,
  type RunEnd,
  type RunOutcome,
  type Schedule,
} from './state.ts';

export interface ScheduleInfo extends Definition {
  readonly name: string;
  /** Only a stored schedule has `handler` and `data`. Its `name` is its id. */
  readonly handler?: string;
  readonly data?: unknown;
  readonly isPaused: boolean;
  /** The next due time; null while the schedule is paused, and after the date of a one-off schedule. */
  readonly next: Date | null;
  readonly running: {
    readonly key: string;
    readonly due: Date;
    readonly node: NodeId;
    readonly attempt: number;
    /** The `name` of the node. This and `startedAt` are null for a run that 0.3 or older has begun. */
    readonly host: string | null;
    readonly startedAt: Date | null;
  } | null;
  /** Runs that are due and still to be started, including one that waits for a retry. */
  readonly waiting: number;
  /** The failed run that waits for its next attempt, and the time of that attempt. */
  readonly retry: { readonly key: string; readonly due: Date; readonly at: Date } | null;
  /** The last run that has ended for good. A timeout counts as `failed`, and a cancellation as `interrupted`. */
  readonly last: {
    readonly due: Date;
    readonly node: NodeId;
    readonly end: RunEnd;
    /** The error that the function threw. */
    readonly error?: string;
  } | null;
  /**
   * The nodes that have a function for the schedule, each with the cron expression in its code.
   * Null only if that is not known.
   */
  readonly nodes: readonly ScheduleNode[] | null;
}

export interface ScheduleNode {
  readonly id: NodeId;
  readonly host: string;
  readonly cron: string;
  readonly timeZone: string;
}

/** Identifies a run. */
export interface RunInfo {
  readonly key: string;
  readonly due: Date;
}

/** One attempt of a run, in the history of its schedule. */
export interface RunRecord extends RunInfo {
  readonly attempt: number;
  readonly outcome: RunOutcome;
  /** Whether runNow() has queued the run. */
  readonly isManual: boolean;
  /** By the clock of the node that ran it. Null if the attempt was cancelled before it started. */
  readonly startedAt: Date | null;
  /** Null if the attempt never started, or its node crashed. */
  readonly durationMs: number | null;
  /** The id of the node that ran it, or 0. */
  readonly node: NodeId;
  /** The `name` of that node. */
  readonly host: string | null;
  /** The message of the error, if the attempt failed or timed out. */
  readonly error: string | null;
}

/** Describes a schedule for the user. `next` is left to withNext(), because calendars are slow. */
export function infoOf(
  name: string,
  { definition, isPaused, runs, last, stored }: Readonly<Schedule>,
  nodes: ScheduleInfo['nodes'],
  now: number,
): ScheduleInfo {
  const [run] = runs;
  const running = run === undefined || run.token === 0 ? null : runningOf(name, run);
  const retryAt = run?.retry && new Date(run.retry.at ?? now + run.retry.inMs);
  return {
    name,
    ...definition,
    ...(stored && { handler: stored.handler, data: dataOf(stored) }),
    isPaused,
    next: null,
    running,
    waiting: runs.length - (running === null ? 0 : 1),
    retry: retryAt ? { ...runInfoOf(name, run.due), at: retryAt } : null,
    last: last === null ? null : { ...last, due: new Date(last.due) },
    nodes,
  };
}

export function withNext<Info extends ScheduleInfo>(
  info: Info,
  calendar: CreateCalendar,
  now: number,
): Info {
  const next = info.isPaused ? null : calendar(info.cron, info.timeZone).next(now);
  return next === null ? info : { ...info, next: new Date(next) };
}

/** The due time in a run's key. Throws INVALID_OPTION if it is not a key of this schedule. */
export function dueOfKey(name: string, key: string): number {
  const prefix = `${name}@`;
  const isOwn = typeof key === 'string' && key.startsWith(prefix);
  const due = isOwn ? Date.parse(key.slice(prefix.length)) : Number.NaN;
  if (!Number.isNaN(due)) return due;
  throw wrongValue('key', key, `the key of a run of ${JSON.stringify(name)}`);
}

export function unknownScheduleMessage(name: string): string {
  return `there is no schedule ${JSON.stringify(name)}. Use list() to see the schedules.`;
}

export function runInfoOf(name: string, due: number): RunInfo {
  return { key: keyOf(name, due), due: new Date(due) };
}

/** The recorded attempts of a schedule, newest first. */
export function historyOf(name: string, { history = [] }: Readonly<Schedule>): RunRecord[] {
  return history.map(attempt => recordOf(name, attempt)).reverse();
}

function runningOf(name: string, { due, node, attempt, start }: Run): ScheduleInfo['running'] {
  const startedAt = start === undefined ? null : new Date(start.at);
  return { ...runInfoOf(name, due), node, attempt, host: start?.host ?? null, startedAt };
}

function recordOf(name: string, stored: Attempt): RunRecord {
  const { due, attempt, outcome, node, at } = stored;
  const { isManual = false, ms: durationMs = null, host = null, error = null } = stored;
  const startedAt = at === undefined ? null : new Date(at);
  const run = runInfoOf(name, due);
  return { ...run, attempt, outcome, isManual, startedAt, durationMs, node, host, error };
}
