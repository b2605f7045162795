// What a cluster grants a process for a time: a position in the wait queue of a lock, or a lease. The process renews it, and
// gives it up before the cluster can think that it has ended.

import type { Clock, Timer } from '../../base/clock.ts';
import { HeldTime, type Moment } from './held-time.ts';

/** Renewals within one time to live. */
export const RENEWALS = 3;
export const RETRY_MS = 50;

export interface Grantor {
  readonly clock: Clock;
  /** Resolves to the milliseconds that the claim has again, 0 when it has ended. */
  renew(ttlMs: number): Promise<number>;
  /** Ends the claim in the cluster. Never rejects. */
  giveBack(ttlMs: number): Promise<void>;
  lostError(why: string): Error;
  /** A renewal was answered, or the claim has failed. */
  changed?(): void;
}

export class Claim {
  readonly #grantor: Grantor;
  readonly #time: HeldTime;
  readonly #lost = new AbortController();
  #ttlMs: number;
  /** Work relies on the claim, so its end is a failure. Until then the process may ask for it again. */
  #isHeld = false;
  #error: Error | null = null;
  #released: Promise<void> | null = null;
  #renewal: Timer | null = null;

  constructor(grantor: Grantor, ttlMs: number) {
    this.#grantor = grantor;
    this.#ttlMs = ttlMs;
    this.#time = new HeldTime(grantor.clock, () => this.#expire());
  }

  /** To be read before the cluster is asked, and given to granted(). */
  get moment(): Moment {
    return this.#time.moment;
  }

  get error(): Error | null {
    return this.#error;
  }

  get signal(): AbortSignal {
    this.look();
    return this.#lost.signal;
  }

  granted(asked: Moment): void {
    this.#time.begin(asked, this.#ttlMs);
    this.#renewAfter(this.#ttlMs / RENEWALS);
  }

  /** Work begins to rely on the claim. False when its last grant is too old for that. */
  hold(): boolean {
    if (this.#time.isOver) return false;
    this.#isHeld = true;
    if (!this.#hasEnded) this.#time.watch();
    return true;
  }

  /** Asks the clock, since timers are late after the process or its machine was paused. */
  look(): void {
    if (this.#isHeld && !this.#hasEnded && this.#time.isOver) this.#expire();
  }

  check(): void {
    this.look();
    if (this.#error !== null) throw this.#error;
    if (this.#released !== null) throw this.#grantor.lostError('was released');
  }

  /** Tells the holder to stop. The cluster keeps the claim until it is released or its time is over. */
  fail(error: Error): void {
    if (this.#hasEnded) return;
    this.#error = error;
    this.#stopTimers();
    this.#lost.abort(error);
    this.#grantor.changed?.();
  }

  release(): Promise<void> {
    this.#stopTimers();
    this.#released ??= this.#grantor.giveBack(this.#ttlMs);
    return this.#released;
  }

  get #hasEnded(): boolean {
    return this.#error !== null || this.#released !== null;
  }

  #renewAfter(ms: number): void {
    this.#renewal?.cancel();
    if (!this.#hasEnded) this.#renewal = this.#grantor.clock.after(ms, () => this.#renew());
  }

  /** A later attempt may be answered in time; if none is, the clock ends the claim. */
  #renew(): void {
    const asked = this.moment;
    this.#grantor.renew(this.#ttlMs).then(
      ttlMs => this.#renewed(asked, ttlMs),
      () => this.#renewAfter(RETRY_MS),
    );
  }

  #renewed(asked: Moment, ttlMs: number): void {
    if (this.#hasEnded) return;
    if (ttlMs > 0) {
      this.#ttlMs = ttlMs;
      this.granted(asked);
      if (this.#isHeld) this.#time.watch();
    } else if (this.#isHeld) this.#expire();
    this.#grantor.changed?.();
  }

  #stopTimers(): void {
    this.#renewal?.cancel();
    this.#time.stopWatching();
  }

  #expire(): void {
    this.fail(this.#grantor.lostError(`was not renewed within ${this.#ttlMs} ms`));
  }
}
