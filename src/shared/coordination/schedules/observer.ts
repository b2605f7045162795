// The events of the runs in this process, for metrics and diagnostics.

import type { RunOutcome } from './state.ts';

export interface RunStarted {
  /** The name of the schedule. */
  readonly name: string;
  /** Present for a stored schedule. */
  readonly handler?: string;
  readonly key: string;
  readonly due: Date;
  readonly attempt: number;
  readonly startedAt: Date;
}

export interface RunEnded extends RunStarted {
  readonly durationMs: number;
  readonly outcome: Exclude<RunOutcome, 'crashed'>;
  /** What the function threw, or the error of the timeout. Set if the outcome is `failed` or `timed-out`. */
  readonly error?: unknown;
}

/**
 * An observer of the runs of schedules. Each started() is followed by one ended(), unless the function never returns. The
 * methods must not throw.
 */
export interface RunObserver {
  started(run: RunStarted): void;
  ended(run: RunEnded): void;
}
