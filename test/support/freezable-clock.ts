// The event loop of one node in virtual time. While it is frozen, its timers and turns wait, as in a stopped process.

import type { Clock, Timer } from '../../src/core/base/clock.ts';
import type { VirtualClock } from './virtual-clock.ts';

export class FreezableClock implements Clock {
  readonly #clock: VirtualClock;
  /** Null unless it is frozen. */
  #held: (() => void)[] | null = null;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get isFrozen(): boolean {
    return this.#held !== null;
  }

  readonly now = (): number => this.#clock.now();
  readonly wall = (): number => this.#clock.wall();
  readonly endOfTurn = (run: () => void): void => this.#clock.endOfTurn(() => this.whenAwake(run));
  readonly task = (run: () => void): void => this.#clock.task(() => this.whenAwake(run));

  readonly after = (delayMs: number, fire: () => void): Timer => {
    let isCancelled = false;
    const timer = this.#clock.after(delayMs, () => this.whenAwake(() => isCancelled || fire()));
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  };

  /** Without `ms`, until resume(). */
  freeze(ms?: number): void {
    if (this.#held !== null) return;
    this.#held = [];
    if (ms !== undefined) this.#clock.after(ms, () => this.resume());
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const run of held) run();
  }

  whenAwake(run: () => void): void {
    if (this.#held === null) run();
    else this.#held.push(run);
  }
}
