// The one timer of an instance's core. Several parts ask for a tick, and the earliest time counts.

import type { Clock, Timer } from '../../../core/base/clock.ts';

export class NextTick {
  readonly #clock: Clock;
  readonly #tick: () => void;
  #next: { readonly at: number; readonly timer: Timer } | null = null;

  constructor(clock: Clock, tick: () => void) {
    this.#clock = clock;
    this.#tick = tick;
  }

  within(ms: number): void {
    const at = this.#clock.now() + ms;
    if (this.#next !== null && this.#next.at <= at) return;
    this.cancel();
    const timer = this.#clock.after(ms, () => {
      this.#next = null;
      this.#tick();
    });
    this.#next = { at, timer };
  }

  cancel(): void {
    this.#next?.timer.cancel();
  }
}
