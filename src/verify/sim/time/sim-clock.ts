// A node's clock, which drifts and sometimes jumps ahead. The driver may assume only that it never goes back.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { SimEvent } from './event-queue.ts';
import type { Process } from './process.ts';

class SimTimer implements Timer {
  readonly #event: SimEvent;

  constructor(event: SimEvent) {
    this.#event = event;
  }

  cancel(): void {
    this.#event.run = null;
  }
}

export class SimClock implements Clock {
  readonly #process: Process;
  /** Local time passes this much faster, in parts per million. */
  readonly #driftPpm: number;
  #stepMs = 0;
  /** The machine is suspended since then, in microseconds, and this clock with it. */
  #suspendedAt: number | null = null;

  constructor(process: Process, driftPpm: number) {
    this.#process = process;
    this.#driftPpm = driftPpm;
  }

  now(): number {
    const { now } = this.#process.world;
    this.#resume(now);
    return this.#at(this.#suspendedAt ?? now);
  }

  /** Wall-clock time, which continues while the machine is suspended. */
  wall(): number {
    return this.#process.world.now / 1000;
  }

  after(delayMs: number, fire: () => void): Timer {
    const { world } = this.#process;
    const us = Math.ceil((delayMs * 1e9) / (1e6 + this.#driftPpm));
    // Wait at least a microsecond. With fractional milliseconds a due timer may seem not quite due, and would otherwise
    // be set again forever without time passing.
    return new SimTimer(world.after(Math.max(us, 1), 'timer', this.#process, fire));
  }

  endOfTurn(run: () => void): void {
    this.#process.world.activity += 1;
    this.#process.endOfTurn(run);
  }

  /** A monotonic clock may jump ahead, never back. */
  step(ms: number): void {
    this.#stepMs += ms;
  }

  /** Stops the clock until the process, which the caller pauses now, resumes. */
  standStill(): void {
    const { now } = this.#process.world;
    this.#resume(now);
    this.#suspendedAt ??= now;
  }

  #resume(now: number): void {
    const { pausedUntil } = this.#process;
    if (this.#suspendedAt === null || pausedUntil > now) return;
    this.#stepMs -=
      this.#at(Math.max(pausedUntil, this.#suspendedAt)) - this.#at(this.#suspendedAt);
    this.#suspendedAt = null;
  }

  #at(us: number): number {
    return us / 1000 + (us / 1e9) * this.#driftPpm + this.#stepMs;
  }
}
