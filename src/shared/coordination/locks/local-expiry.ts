// Tracks how long this process may rely on a time-limited grant. By the local clocks, the grant expires before the
// cluster can give it to anyone else.
//
// The local TTL starts just before the last confirmed request was sent. The cluster starts counting when it receives
// that request, which is later, and its clock runs no faster.

import { type Clock, type Timer, wallOf } from '../../../core/base/clock.ts';

/** The usable fraction of the TTL. Clock drift is far below the remaining 10%, which lets the holder stop its work. */
const USABLE_TTL_FRACTION = 0.9;
/** Rounding can leave a rest so small that a timer for it would never advance a virtual clock. */
const TIMER_MS_MIN = 0.001;

export interface Timestamp {
  readonly now: number;
  readonly wall: number;
}

export class LocalExpiry {
  readonly #clock: Clock;
  readonly #over: () => void;
  #ttlMs = 0;
  #since: Timestamp = { now: Number.NEGATIVE_INFINITY, wall: 0 };
  #timer: Timer | null = null;

  /** @param over Called on expiry, provided watch() was called. */
  constructor(clock: Clock, over: () => void) {
    this.#clock = clock;
    this.#over = over;
  }

  /** The current time. Read it before sending a request, and pass it to begin() once the request is confirmed. */
  get timestamp(): Timestamp {
    return { now: this.#clock.now(), wall: wallOf(this.#clock) };
  }

  begin(since: Timestamp, ttlMs: number): void {
    this.#since = since;
    this.#ttlMs = ttlMs;
  }

  get isOver(): boolean {
    return this.#leftMs <= 0;
  }

  /** Starts the expiry timer. Timers fire late after the machine was suspended, so `isOver` is more reliable. */
  watch(): void {
    this.#timer?.cancel();
    const leftMs = this.#leftMs;
    if (leftMs <= 0) this.#over();
    else this.#timer = this.#clock.after(Math.max(leftMs, TIMER_MS_MIN), () => this.watch());
  }

  stopWatching(): void {
    this.#timer?.cancel();
  }

  get #leftMs(): number {
    const { now, wall } = this.timestamp;
    // The monotonic clock stops while the machine is suspended, and the wall clock may be set back. So use both.
    const passedMs = Math.max(now - this.#since.now, wall - this.#since.wall);
    return this.#ttlMs * USABLE_TTL_FRACTION - passedMs;
  }
}
