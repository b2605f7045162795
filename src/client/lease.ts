// A lease that this process keeps alive: renewed in time, and given up here before its keys can be gone.

import type { Clock, Timer } from '../base/clock.ts';
import { HeldTime } from '../duties/held-time.ts';
import { LockError } from './lock-error.ts';

/** Kept alive until it is released or lost. */
export interface Lease extends AsyncDisposable {
  /** For the option `lease` of what shall live as long. */
  readonly id: bigint;
  /** Aborted before its keys can be gone, as long as the event loop runs; check() needs none. */
  readonly signal: AbortSignal;
  /** Throws LEASE_LOST when the time is over, also right after the process stood still. */
  check(): void;
  /** Deletes its keys. Never rejects: at worst they go when the time is over. */
  release(): Promise<void>;
}

/** What a lease needs of its client. */
export interface LeaseHost {
  readonly clock: Clock;
  /** Resolves to the seconds that the lease has again, 0 when it has ended. */
  renew(id: bigint, timeoutMs: number): Promise<number>;
  /** Tries for `withinMs` to end the lease. */
  revoke(id: bigint, withinMs: number): Promise<void>;
  ended(lease: HeldLease): void;
}

const RENEWALS = 3;
/** An answer may go with a leader: there is time for several attempts. */
const ATTEMPTS = 6;
const ATTEMPT_MS_MIN = 500;
const RETRY_MS = 50;

export class HeldLease implements Lease {
  readonly id: bigint;
  readonly #host: LeaseHost;
  readonly #lostError: (why: string) => LockError;
  readonly #lost = new AbortController();
  #ttlMs: number;
  readonly #time: HeldTime;
  #error: LockError | null = null;
  #released: Promise<void> | null = null;
  #renewal: Timer | null = null;

  /** To be made before the lease is asked for: its time begins. */
  constructor(
    host: LeaseHost,
    { id, ttlMs }: { readonly id: bigint; readonly ttlMs: number },
    lostError = leaseLost,
  ) {
    this.#host = host;
    this.id = id;
    this.#ttlMs = ttlMs;
    this.#lostError = lostError;
    this.#time = new HeldTime(host.clock, () => this.fail(this.#over()));
    this.#time.begin(this.#time.moment, ttlMs);
  }

  /** The lease was granted. False when that took too long to make use of it. */
  begin(): boolean {
    if (this.#time.isOver) return false;
    this.#time.watch();
    this.#renewAfter(this.#ttlMs / RENEWALS);
    return true;
  }

  /** Looks at the clock as well: it also knows when the process, or the machine, stood still. */
  get signal(): AbortSignal {
    this.#look();
    return this.#lost.signal;
  }

  check(): void {
    this.#look();
    if (this.#error !== null) throw this.#error;
    if (this.#released !== null) throw this.#lostError('was released');
  }

  /** Whoever relies on the lease must stop; it stays until it is released or its time is over. */
  fail(error: LockError): void {
    if (this.#error !== null || this.#released !== null) return;
    this.#error = error;
    this.#stopTimers();
    this.#lost.abort(error);
  }

  release(): Promise<void> {
    this.#released ??= this.#release();
    return this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #release(): Promise<void> {
    this.#stopTimers();
    await this.#host.revoke(this.id, this.#ttlMs);
    this.#host.ended(this);
  }

  async #renew(): Promise<void> {
    const asked = this.#time.moment;
    let seconds: number;
    try {
      seconds = await this.#host.renew(this.id, Math.max(ATTEMPT_MS_MIN, this.#ttlMs / ATTEMPTS));
    } catch {
      // Others may answer in time; if none does, the end comes by the clock.
      return this.#renewAfter(RETRY_MS);
    }
    if (this.#released !== null || this.#error !== null) return;
    if (seconds === 0) return this.fail(this.#over());
    this.#ttlMs = seconds * 1000;
    this.#time.begin(asked, this.#ttlMs);
    this.#renewAfter(this.#ttlMs / RENEWALS);
    this.#time.watch();
  }

  #renewAfter(ms: number): void {
    if (this.#released !== null || this.#error !== null) return;
    this.#renewal = this.#host.clock.after(ms, () => void this.#renew());
  }

  #look(): void {
    if (this.#error === null && this.#released === null && this.#time.isOver) {
      this.fail(this.#over());
    }
  }

  #stopTimers(): void {
    this.#renewal?.cancel();
    this.#time.stopWatching();
  }

  #over(): LockError {
    return this.#lostError(`was not renewed within ${this.#ttlMs} ms`);
  }
}

function leaseLost(why: string): LockError {
  const next = 'Its keys may be gone: take a new one, and put them again.';
  return new LockError('LEASE_LOST', `the lease ${why}. ${next}`);
}
