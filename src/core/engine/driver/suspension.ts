// Detects that the machine was suspended: a closed laptop, a paused or moved virtual machine. The monotonic clock
// stops meanwhile and the wall clock does not, so a lease has to check both.

import type { Clock } from '../../base/clock.ts';

/** Detects that the machine was suspended, by comparing the wall clock with the monotonic one. */
export class SuspensionDetector {
  readonly #clock: Clock;
  /** The two clocks may drift apart by this much in `windowMs`, because NTP adjusts the wall clock. */
  readonly #toleranceMs: number;
  readonly #windowMs: number;
  #offsetMs = 0;
  #since = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, toleranceMs: number, windowMs: number) {
    this.#clock = clock;
    this.#toleranceMs = toleranceMs;
    this.#windowMs = windowMs;
    this.noticed();
  }

  /** Whether the clocks have drifted apart; always false without a wall clock. */
  get isLikely(): boolean {
    return Math.abs(this.#readOffset() - this.#offsetMs) > this.#toleranceMs;
  }

  /** Like `isLikely`, but true only once for each suspension. */
  noticed(): boolean {
    const { isLikely } = this;
    const now = this.#clock.now();
    if (!isLikely && now - this.#since < this.#windowMs) return false;
    this.#since = now;
    this.#offsetMs = this.#readOffset();
    return isLikely;
  }

  #readOffset(): number {
    const now = this.#clock.now();
    return (this.#clock.wall?.() ?? now) - now;
  }
}
