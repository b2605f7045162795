// The number of commands that the state machine gets at once. A batch can't be interrupted, so a batch of slow commands
// would delay heartbeats and requests. The duration of the last batch sets the size of the next.

import type { Clock } from '../../../base/clock.ts';
import type { DriverEvents, DriverLimits } from '../driver-types.ts';

/** A batch that blocks the event loop for longer than this delays clients and peers noticeably. */
const BLOCKING_MS_MAX = 10;
/** The first batch is small, because the cost of the commands is not known yet. */
const FIRST_BATCH = 16;

/** Chooses the number of commands in the next batch from the duration of the last one. */
export class BatchSize {
  readonly #limits: DriverLimits;
  readonly #log: DriverEvents['log'];
  readonly #clock: Pick<Clock, 'cpu'>;
  /** CPU time costs a system call, so it is measured only between the first slow command and the warning. */
  #phase: 'quick' | 'measuring' | 'warned' = 'quick';
  #cpuAtBegin = 0;
  /** The maximum number of entries in the next batch. */
  max: number;

  constructor(limits: DriverLimits, log: DriverEvents['log'], clock: Pick<Clock, 'cpu'> = {}) {
    this.#clock = clock;
    this.#limits = limits;
    this.#log = log;
    this.max = Math.min(FIRST_BATCH, limits.applyEntriesMax);
  }

  /** Call it before each batch, and `recordDuration()` after it. */
  begin(): void {
    if (this.#phase === 'measuring') this.#cpuAtBegin = this.#clock.cpu?.() ?? 0;
  }

  recordDuration(commands: number, ms: number, isInternal = false): void {
    if (commands === 0) return;
    const { applyEntriesMax, applySliceMs } = this.#limits;
    if (ms <= BLOCKING_MS_MAX) {
      this.max = Math.min(2 * this.max, applyEntriesMax);
      return;
    }
    this.max = Math.max(1, Math.floor((commands * applySliceMs) / ms));
    if (ms > BLOCKING_MS_MAX * commands && !isInternal) this.#examineSlowBatch(commands, ms);
  }

  /** On a busy machine the elapsed time includes the wait for a CPU, which smaller commands would not shorten. */
  #examineSlowBatch(commands: number, ms: number): void {
    if (this.#phase === 'warned') return;
    const cpu = this.#clock.cpu?.();
    if (cpu !== undefined && this.#phase === 'quick') {
      this.#phase = 'measuring';
      return;
    }
    const workMs = cpu === undefined ? ms : Math.min(ms, cpu - this.#cpuAtBegin);
    if (workMs > BLOCKING_MS_MAX * commands) this.#warn(workMs / commands);
  }

  #warn(ms: number): void {
    this.#phase = 'warned';
    const text = `apply() held the event loop for ${Math.round(ms)} ms with one command`;
    const next =
      'a leader that is held for an election timeout is replaced. Make the commands smaller.';
    this.#log?.('warn', `${text}: no other work of this process was done meanwhile, and ${next}`);
  }
}
