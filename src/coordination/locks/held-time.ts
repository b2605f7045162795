// How long this process may count on what the cluster has granted it for a time: by its own clocks it is over before
// anybody else can have it.
//
// The time begins before the call that the cluster has confirmed last. The cluster counts it from when it has heard of
// that call, which is later, and by a clock that goes no faster.

import { type Clock, type Timer, wallOf } from '../../base/clock.ts';

/** Clocks of two machines differ by far less; the rest is the holder's, to stop what it does. */
const USABLE_PART = 0.9;

export interface Moment {
  readonly now: number;
  readonly wall: number;
}

export class HeldTime {
  readonly #clock: Clock;
  readonly #over: () => void;
  #ttlMs = 0;
  #since: Moment = { now: Number.NEGATIVE_INFINITY, wall: 0 };
  #timer: Timer | null = null;

  /** @param over called once the time is over, as long as somebody watches it. */
  constructor(clock: Clock, over: () => void) {
    this.#clock = clock;
    this.#over = over;
  }

  /** To be asked before a call, and given to begin() once that is confirmed. */
  get moment(): Moment {
    return { now: this.#clock.now(), wall: wallOf(this.#clock) };
  }

  begin(since: Moment, ttlMs: number): void {
    this.#since = since;
    this.#ttlMs = ttlMs;
  }

  get isOver(): boolean {
    return this.#leftMs <= 0;
  }

  /** Timers stop while the machine is suspended, and are late afterwards: isOver knows better. */
  watch(): void {
    this.#timer?.cancel();
    const leftMs = this.#leftMs;
    if (leftMs <= 0) this.#over();
    else this.#timer = this.#clock.after(leftMs, () => this.watch());
  }

  stopWatching(): void {
    this.#timer?.cancel();
  }

  get #leftMs(): number {
    const { now, wall } = this.moment;
    // The monotonic clock stops while the machine is suspended; the other one may be set back.
    const passedMs = Math.max(now - this.#since.now, wall - this.#since.wall);
    return this.#ttlMs * USABLE_PART - passedMs;
  }
}
