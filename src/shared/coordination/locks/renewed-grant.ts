// A time-limited grant from the cluster: a position in a lock's wait queue, or a lease. The process renews the grant,
// and treats it as lost before the cluster can expire it.

import { type Clock, contextOf, type InContext, type Timer } from '../../../core/base/clock.ts';
import { LocalExpiry, type Timestamp } from './local-expiry.ts';

/** The number of renewals per TTL. */
export const RENEWALS_PER_TTL = 3;
export const RETRY_MS = 50;
/** As a fraction of the TTL. A renewal that starts at this age of the grant still has half the TTL to succeed. */
const RENEWAL_AGE_MAX = 0.4;

export interface Grantor {
  readonly clock: Clock;
  /** Renews the grant. Resolves to the new TTL in milliseconds, or to 0 if the grant has expired. */
  renew(ttlMs: number): Promise<number>;
  /** Releases the grant in the cluster. Never rejects. */
  release(ttlMs: number): Promise<void>;
  lostError(why: string): Error;
  /** While true, only the cluster's answer ends the grant. That is safe if no other process can be granted it. */
  isUncontested?(): boolean;
  /** Called when a renewal was answered or the grant has failed. */
  changed?(): void;
}

export class RenewedGrant {
  readonly #grantor: Grantor;
  readonly #time: LocalExpiry;
  readonly #lost = new AbortController();
  /** The holder's context, for the listeners of the signal. */
  readonly #inContext: InContext;
  #ttlMs: number;
  /** Whether work relies on the grant, which makes its expiry a failure. Until then it can be requested again. */
  #isHeld = false;
  #heldSince = 0;
  #error: Error | null = null;
  #released: Promise<void> | null = null;
  #renewal: Timer | null = null;
  #onFailure: (() => void) | null = null;

  constructor(grantor: Grantor, ttlMs: number) {
    this.#grantor = grantor;
    this.#inContext = contextOf(grantor.clock);
    this.#ttlMs = ttlMs;
    this.#time = new LocalExpiry(grantor.clock, () => this.#timeIsOver());
  }

  /** The current time. Read it before sending the request, and pass it to granted(). */
  get timestamp(): Timestamp {
    return this.#time.timestamp;
  }

  get error(): Error | null {
    return this.#error;
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** The time at which work began to rely on the grant. */
  get heldSince(): number {
    return this.#heldSince;
  }

  /** Whether the grant is held, and neither lost nor released. */
  get isInUse(): boolean {
    return this.#isHeld && !this.#hasEnded;
  }

  get signal(): AbortSignal {
    this.checkExpiry();
    return this.#lost.signal;
  }

  granted(asked: Timestamp): void {
    this.#time.begin(asked, this.#ttlMs);
    // The time of a slow answer counts against the TTL.
    const leftMs = RENEWAL_AGE_MAX * this.#ttlMs - (this.#grantor.clock.now() - asked.now);
    this.#renewAfter(Math.min(this.#ttlMs / RENEWALS_PER_TTL, Math.max(RETRY_MS, leftMs)));
  }

  /** Marks the grant as in use. Returns false if its last confirmation is too old to rely on. */
  hold(): boolean {
    if (this.#time.isOver) return false;
    this.#isHeld = true;
    this.#heldSince = this.#grantor.clock.now();
    if (!this.#hasEnded) this.#time.watch();
    return true;
  }

  /** Checks for expiry by reading the clock, because timers fire late after a pause of the process or its machine. */
  checkExpiry(): void {
    if (this.#isHeld && !this.#hasEnded && this.#time.isOver) this.#timeIsOver();
  }

  check(): void {
    this.checkExpiry();
    if (this.#error !== null) throw this.#error;
    if (this.#released !== null) throw this.#grantor.lostError('was released');
  }

  /** Calls one listener when the grant fails, or at once if it has failed. Much cheaper than a listener of `signal`. */
  whenFailed(listener: () => void): void {
    if (this.#error === null) this.#onFailure = listener;
    else listener();
  }

  /** Aborts the holder's signal. The cluster keeps the grant until it is released or expires. */
  fail(error: Error): void {
    if (this.#hasEnded) return;
    this.#error = error;
    this.#stopTimers();
    this.#onFailure?.();
    this.#inContext(() => this.#lost.abort(error));
    this.#grantor.changed?.();
  }

  /** @param instead A release that is already in flight. It never rejects. */
  release(instead?: Promise<void>): Promise<void> {
    this.#stopTimers();
    this.#released ??= instead ?? this.#grantor.release(this.#ttlMs);
    return this.#released;
  }

  get #hasEnded(): boolean {
    return this.#error !== null || this.#released !== null;
  }

  #renewAfter(ms: number): void {
    this.#renewal?.cancel();
    if (!this.#hasEnded) this.#renewal = this.#grantor.clock.after(ms, () => this.#renew());
  }

  /** Retries after a failure. If no attempt succeeds in time, the grant expires by the local clock. */
  #renew(): void {
    const asked = this.timestamp;
    this.#grantor.renew(this.#ttlMs).then(
      ttlMs => this.#renewed(asked, ttlMs),
      () => this.#renewAfter(RETRY_MS),
    );
  }

  #renewed(asked: Timestamp, ttlMs: number): void {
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

  #timeIsOver(): void {
    if (!this.#grantor.isUncontested?.()) this.#expire();
  }

  #expire(): void {
    this.fail(this.#grantor.lostError(`was not renewed within ${this.#ttlMs} ms`));
  }
}
