// A clock for tests that advances only on request. Pending promises run between events, so asynchronous storage works
// in virtual time too.

import type { Clock, Timer } from '../../core/base/clock.ts';

interface Waiting {
  readonly at: number;
  readonly order: number;
  readonly fire: () => void;
}

/** Captured at load time, because a test may install fake timers. */
const endOfRealTurn = setImmediate;

export class VirtualClock implements Clock {
  /** settle() ends after this many idle turns. Real I/O and messages between threads need more than one. */
  protected readonly quietTurns: number = 3;
  #now: number;
  #suspendedMs = 0;
  #order = 0;
  #timers: Waiting[] = [];
  #turns: (() => void)[] = [];
  #pendingTasks = 0;
  readonly #afterPromises: (run: () => void) => void;

  /** @param afterPromises calls back once the promises of the code under test have run. */
  constructor(now = 0, afterPromises: (run: () => void) => void = run => void endOfRealTurn(run)) {
    this.#afterPromises = afterPromises;
    this.#now = now;
  }

  now(): number {
    return this.#now;
  }

  wall(): number {
    return this.#now + this.#suspendedMs;
  }

  after(delayMs: number, fire: () => void): Timer {
    const waiting = { at: this.#now + delayMs, order: this.#order++, fire };
    this.#timers.push(waiting);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter(timer => timer !== waiting);
      },
    };
  }

  endOfTurn(run: () => void): void {
    this.#turns.push(run);
  }

  /** Needs no settle(), because a test may await a result that takes no time. */
  task(run: () => void): void {
    this.#pendingTasks += 1;
    this.#afterPromises(() => {
      this.#pendingTasks -= 1;
      run();
    });
  }

  /** Advances time without firing timers, as when the event loop is blocked. */
  skip(ms: number): void {
    this.#now += ms;
  }

  /** Simulates a suspended machine: the wall clock advances, and the monotonic clock does not. */
  suspend(ms: number): void {
    this.#suspendedMs += ms;
  }

  /** Runs end-of-turn callbacks and promises until none are left. Time does not advance. */
  async settle(): Promise<void> {
    for (let quiet = 0, turns = 0; quiet < this.quietTurns; quiet++) {
      await new Promise<void>(this.#afterPromises);
      const due = this.#turns;
      this.#turns = [];
      for (const run of due) run();
      if (due.length > 0 || this.#pendingTasks > 0) quiet = -1;
      if (due.length > 0 && ++turns > 10_000)
        throw new Error(
          'end-of-turn callbacks keep scheduling more work, so the clock never settles',
        );
    }
  }

  /** Runs the pending end-of-turn callbacks once. */
  async turn(): Promise<void> {
    await new Promise<void>(this.#afterPromises);
    const due = this.#turns;
    this.#turns = [];
    for (const run of due) run();
  }

  /** Advances time, firing the timers in order. */
  async advance(ms: number): Promise<void> {
    const until = this.#now + ms;
    await this.settle();
    for (let next = this.#next(); next !== undefined && next.at <= until; next = this.#next()) {
      this.#timers.splice(this.#timers.indexOf(next), 1);
      this.#now = Math.max(this.#now, next.at);
      next.fire();
      await this.settle();
    }
    this.#now = until;
  }

  /** Advances time until the condition holds. Throws if that takes longer than `withinMs`. */
  async until(condition: () => boolean, withinMs = 20_000): Promise<void> {
    const end = this.#now + withinMs;
    await this.settle();
    while (!condition()) {
      if (this.#now >= end)
        throw new Error(`the condition was not met within ${withinMs} virtual ms: ${condition}`);
      await this.advance(5);
    }
  }

  #next(): Waiting | undefined {
    let next: Waiting | undefined;
    for (const timer of this.#timers) {
      const sooner = next === undefined || timer.at < next.at;
      if (sooner || (timer.at === next!.at && timer.order < next!.order)) next = timer;
    }
    return next;
  }
}

/** A generator of numbers that are uniform in [0, 1), with the same sequence for the same seed. */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x9e3779b9) >>> 0;
    let z = state;
    z = Math.imul(z ^ (z >>> 16), 0x21f0aaad);
    z = Math.imul(z ^ (z >>> 15), 0x735a2d97);
    return ((z ^ (z >>> 15)) >>> 0) / 2 ** 32;
  };
}
