// The number of commands that the state machine gets at once. A batch can't be interrupted, so a batch of slow commands
// would delay heartbeats and requests. The duration of the last batch sets the size of the next.

import type { DriverEvents, DriverLimits } from '../driver-types.ts';

/** A batch that blocks the event loop for longer than this delays clients and peers noticeably. */
const BLOCKING_MS_MAX = 10;
/** The first batch is small, because the cost of the commands is not known yet. */
const FIRST_BATCH = 16;

export class BatchSize {
  readonly #limits: DriverLimits;
  readonly #log: DriverEvents['log'];
  #hasWarned = false;
  /** The maximum number of entries in the next batch. */
  max: number;

  constructor(limits: DriverLimits, log: DriverEvents['log']) {
    this.#limits = limits;
    this.#log = log;
    this.max = Math.min(FIRST_BATCH, limits.applyEntriesMax);
  }

  recordDuration(commands: number, ms: number): void {
    if (commands === 0) return;
    const { applyEntriesMax, applySliceMs } = this.#limits;
    if (ms <= BLOCKING_MS_MAX) {
      this.max = Math.min(2 * this.max, applyEntriesMax);
      return;
    }
    this.max = Math.max(1, Math.floor((commands * applySliceMs) / ms));
    if (ms > BLOCKING_MS_MAX * commands) this.#warn(ms / commands);
  }

  #warn(ms: number): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `apply() held the event loop for ${Math.round(ms)} ms with one command`;
    const next =
      'a leader that is held for an election timeout is replaced. Make the commands smaller.';
    this.#log?.('warn', `${text}: no other work of this process was done meanwhile, and ${next}`);
  }
}
