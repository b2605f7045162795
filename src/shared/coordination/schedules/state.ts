// The replicated state of one schedule. It is stored as JSON in snapshots, and in the client's keys, so property names
// are a format. Times are milliseconds since 1970.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';

export interface Definition {
  readonly cron: string;
  readonly timeZone: string;
  /**
   * The policy for due times that pass while no run can start, because there is no quorum or the previous run is still
   * going. `run-once`: run only the latest. `skip`: the same, but not if it is more than a minute late. `run-all`: run
   * each in order, up to the latest hundred.
   */
  readonly missed: 'run-once' | 'skip' | 'run-all';
  /** The policy for a run whose node crashes or is partitioned: `run-again` on another node, or `skip`. */
  readonly crashed: 'run-again' | 'skip';
}

export type RunEnd = 'done' | 'failed' | 'crashed' | 'interrupted';

/** The outcome of one attempt. As a RunEnd, `timed-out` is `failed`, and `cancelled` is `interrupted`. */
export type RunOutcome = RunEnd | 'timed-out' | 'cancelled';

export interface Schedule {
  definition: Definition;
  isPaused: boolean;
  /** Due times up to this time are handled; null until a leader first checks the schedule. */
  until: number | null;
  /** Oldest first; only the first one may run. */
  runs: Run[];
  last: LastRun | null;
  /** The definitions that running nodes have registered, oldest first. The last one is in effect. */
  versions?: Version[];
  /** The node that executes the first run, or should. Each assignment is a new object. */
  assigned?: Assignment | null;
  /** The last attempts, oldest first. */
  history?: Attempt[];
  /** The due time of the latest run that runNow() has queued. */
  manualDue?: number;
  /** Present if upsert() has created the schedule, which then has no versions. */
  stored?: Stored;
}

export interface Stored {
  readonly handler: string;
  /** As jsonCodec encodes it. */
  readonly data?: string;
  readonly options?: RunOptions;
}

export interface RunOptions {
  readonly ttlMs?: number;
  readonly drainMs?: number;
  readonly timeoutMs?: number;
  readonly retries?: number;
  readonly retryDelayMs?: number;
  readonly retryDelayMaxMs?: number;
}

export interface Version {
  readonly definition: Definition;
  /** The earliest time at which a node registered this definition. */
  since: number;
  nodes: NodeId[];
}

export interface Assignment {
  readonly node: NodeId;
}

export interface Run {
  readonly due: number;
  /** The token of the lock under which the run executes; 0 while the run waits. */
  token: LogIndex;
  node: NodeId;
  /** The number of times that the run was started. */
  attempt: number;
  /** The tokens of the attempts whose nodes crashed or lost the lock during this run. */
  lost: readonly LogIndex[];
  /** The start of the latest attempt. */
  start?: RunStart;
  /** The last `take` command that began the run, so that a node which missed the answer can give it back. */
  taken?: { readonly request: string; readonly token: LogIndex };
  /** The number of attempts that failed and were granted a retry. */
  failures?: number;
  /** Present while the run waits for a retry. `at` is by the leader's clock, and null until the leader has set it. */
  retry?: { readonly inMs: number; readonly at: number | null };
  isManual?: true;
  isCancelled?: true;
}

export interface RunStart {
  readonly at: number;
  readonly host: string;
}

export interface LastRun {
  readonly due: number;
  readonly end: RunEnd;
  readonly node: NodeId;
  readonly error?: string;
}

/** An entry of a schedule's history. */
export interface Attempt extends Partial<RunStart> {
  readonly due: number;
  readonly attempt: number;
  readonly outcome: RunOutcome;
  readonly node: NodeId;
  readonly ms?: number;
  readonly error?: string;
  readonly isManual?: true;
}

/** The name of the lock that keeps the runs of a schedule from overlapping. */
export function lockNameOf(name: string): string {
  return `schedules/${name}`;
}

/** The idempotency key of a run. */
export function keyOf(name: string, due: number): string {
  return `${name}@${new Date(due).toISOString()}`;
}

/** Returns a new copy of a stored schedule's data. */
export function dataOf({ data }: Stored): unknown {
  return data === undefined ? undefined : jsonCodec.decode(utf8Of(data));
}

/** The first run, unless it waits for a retry. It may be in progress. */
export function currentRun(schedule: Readonly<Schedule> | undefined): Readonly<Run> | undefined {
  const run = schedule?.runs[0];
  return run?.retry === undefined ? run : undefined;
}

export function isSameDefinition(a: Definition, b: Definition): boolean {
  return (
    a.cron === b.cron &&
    a.timeZone === b.timeZone &&
    a.missed === b.missed &&
    a.crashed === b.crashed
  );
}
