// The commands that change the schedule table. They are stored as JSON in the log, so property names are a format.

import type { LogIndex, NodeId, Term } from '../../../core/engine/raft/types.ts';
import type { Definition, RunEnd, RunOutcome, RunStart, Stored } from './state.ts';

export type ScheduleCommand =
  | { readonly do: 'define'; readonly name: string; readonly definition: Definition }
  | { readonly do: 'pause' | 'resume' | 'remove'; readonly name: string }
  | DueCommand
  | BeginCommand
  | EndCommand
  /**
   * Gives back a run that a node claimed but never started. Valid even if the node has lost its lock, as it usually has
   * by then.
   */
  | (RunFence & { readonly do: 'unbegun' })
  | { readonly do: 'runNow'; readonly name: string; readonly at: number }
  /** Cancels the first run; with `due`, only if it is that run. */
  | { readonly do: 'cancel'; readonly name: string; readonly due?: number }
  | RegisterCommand
  | (WorkerId & { readonly do: 'unregister'; readonly name: string })
  | WorkerCommand
  | UpsertCommand;

/** Creates or replaces a stored schedule. */
export interface UpsertCommand {
  readonly do: 'upsert';
  readonly name: string;
  readonly definition: Definition;
  readonly stored: Stored;
}

export const UPSERT_RESULTS = { stored: 1, nameTaken: 2, tooMany: 3, tooLarge: 4 } as const;

export type WorkerCommand =
  /** Asks all workers to answer. Ignored unless it is appended in `term`, and `round` is the table's current one. */
  | { readonly do: 'rollCall'; readonly term: Term; readonly round: number }
  | (WorkerId & { readonly do: 'present' | 'leave' })
  /** Replaces the list of a worker's handlers. */
  | (NewWorker & { readonly do: 'handle'; readonly handlers: readonly string[] });

/** A process that has registered functions. A node keeps its id across restarts, so each process draws a session. */
export interface WorkerId {
  readonly node: NodeId;
  readonly session: number;
}

export interface NewWorker extends WorkerId {
  readonly host: string;
  /** The worker's limit of concurrent runs; null if it has none. */
  readonly runsMax: number | null;
}

/** Records that a worker has a function for a schedule, and the definition in its code. */
export interface RegisterCommand extends NewWorker {
  readonly do: 'register';
  readonly name: string;
  readonly definition: Definition;
  /** The time of the call of schedule(). */
  readonly since: number;
  /** False when a worker repeats its registration, which must not bring back a removed schedule. */
  readonly creates: boolean;
}

/** Announces due times. Ignored unless the entry is appended in `term`, by the leader that proposed it. */
export interface DueCommand {
  readonly do: 'due';
  readonly name: string;
  readonly term: Term;
  /** The schedule's `until` as the leader saw it. The command is ignored if that value has changed since. */
  readonly from: number | null;
  readonly until: number;
  /** The newest due times between `from` and `until`, oldest first. */
  readonly times: readonly number[];
  /**
   * With `missed: 'skip'`, the newest due time waits for a run that has begun. An old entry without this field
   * drops that due time.
   */
  readonly waits?: true;
}

export interface RunFence {
  readonly name: string;
  readonly token: LogIndex;
}

/** Claims the next run under the lock with this token. Idempotent. */
export interface BeginCommand extends RunFence {
  readonly do: 'begin';
  readonly node: NodeId;
  /** Absent in old entries. */
  readonly start?: RunStart;
  /** The id of the lock request, if the same entry has claimed the lock (combined-commands.ts). */
  readonly request?: string;
}

export interface EndCommand extends RunFence {
  readonly do: 'end';
  /** Identifies the run: by the time this command is retried, the next run may be going under the same token. */
  readonly due: number;
  readonly end: RunEnd;
  readonly error?: string;
  /** Absent in old entries. */
  readonly report?: AttemptReport;
  /** The run ended under its lock, which may have expired since. Valid until another attempt begins. */
  readonly isLate?: true;
}

export interface AttemptReport {
  readonly attempt: number;
  readonly outcome: RunOutcome;
  readonly ms: number;
  /** Keeps a failed run for another attempt after this delay. */
  readonly retryInMs?: number;
}
