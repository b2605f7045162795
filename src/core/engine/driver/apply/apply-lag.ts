// Measures how far the state machine lags behind the commits.

import type { LoopOptions } from '../driver-types.ts';
import type { Applier } from './applier.ts';

interface BacklogLimit {
  readonly backlogEntriesMax: number;
}

/** Measures how far the state machine lags behind the commit index. */
export class ApplyLag {
  /** The state machine is so far behind that results would come after their callers have timed out. */
  isLate = false;
  /** The entries that wait for the state machine, as a share of the limit at which backpressure starts. */
  backlogShare = 0;
  readonly #options: LoopOptions;
  readonly #applier: Applier;
  readonly #limit: BacklogLimit;

  constructor(options: LoopOptions, applier: Applier, limit: BacklogLimit) {
    this.#options = options;
    this.#applier = applier;
    this.#limit = limit;
  }

  measure(now: number): void {
    const { limits, raft, machine } = this.#options;
    // Refuse early: entries that arrived while the backlog was growing wait longer still, and should be answered in
    // time.
    const isElsewhere = machine.working !== undefined;
    this.isLate = !isElsewhere && this.#applier.lagMs(now) > limits.requestTimeoutMs / 4;
    const bytesMax = Math.min(limits.applyBacklogBytesMax, raft.heldBytesMax);
    const { backlog, backlogBytes } = this.#applier;
    this.backlogShare = Math.max(backlogBytes / bytesMax, backlog / this.#limit.backlogEntriesMax);
  }
}
