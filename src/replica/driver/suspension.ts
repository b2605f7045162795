// A machine that is suspended (a closed laptop, a virtual machine that is paused, copied or moved) stands
// still with its monotonic clock: to its processes no time has passed. The clock on the wall knows better,
// once the machine goes on. What counts on others for a while, a lease, must ask both.

import type { Clock } from '../../base/clock.ts';

export class Suspension {
  readonly #clock: Clock;
  /** The clocks may go apart by this much in `windowMs`: clocks on walls are set, a little at a time. */
  readonly #toleranceMs: number;
  readonly #windowMs: number;
  #apartMs = 0;
  #since = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, toleranceMs: number, windowMs: number) {
    this.#clock = clock;
    this.#toleranceMs = toleranceMs;
    this.#windowMs = windowMs;
    this.noticed();
  }

  /** The clocks have gone apart; never so when there is only one. */
  get isLikely(): boolean {
    return Math.abs(this.#readApart() - this.#apartMs) > this.#toleranceMs;
  }

  /** As `isLikely`, once for each time that it happened. */
  noticed(): boolean {
    const { isLikely } = this;
    const now = this.#clock.now();
    if (!isLikely && now - this.#since < this.#windowMs) return false;
    this.#since = now;
    this.#apartMs = this.#readApart();
    return isLikely;
  }

  #readApart(): number {
    const now = this.#clock.now();
    return (this.#clock.wall?.() ?? now) - now;
  }
}
