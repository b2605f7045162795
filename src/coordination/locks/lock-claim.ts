// One request for a lock, on the requesting node: it joins the lock's replicated wait queue and renews its position.

import { type Clock, pause } from '../../base/clock.ts';
import { KontikiError, PASSING } from '../../base/errors.ts';
import { Claim, type Grantor, RENEWALS, RETRY_MS } from './claim.ts';
import { lostText } from './lock.ts';
import type { LockOrder, LockTable } from './lock-table.ts';

export interface ClaimHost {
  readonly clock: Clock;
  readonly table: LockTable;
  /** Proposes a lock command, and resolves to the request's fencing token. */
  order(order: LockOrder, timeoutMs: number): Promise<number>;
  /** Resolves to whether the lock request is still queued or granted. */
  renew(claim: LockClaim): Promise<boolean>;
  ended(id: string): void;
}

export class LockClaim {
  readonly name: string;
  readonly id: string;
  readonly ttlMs: number;
  readonly kept: Claim;
  /** The fencing token; 0 while the request is not in the wait queue. */
  token = 0;
  readonly #host: ClaimHost;
  #obstacle: unknown = null;
  #wake: () => void = () => {};

  constructor(host: ClaimHost, name: string, id: string, ttlMs: number) {
    this.#host = host;
    this.name = name;
    this.id = id;
    this.ttlMs = ttlMs;
    this.kept = new Claim(this.#grantor(), ttlMs);
  }

  /** The error that keeps the cluster from confirming this request; null while the request is confirmed. */
  get obstacle(): unknown {
    return this.#obstacle ?? (this.token === 0 ? unanswered() : null);
  }

  /** Wakes acquire(), because the request may have reached the head of the queue or its caller has given up. */
  nudge(): void {
    this.#wake();
  }

  fail(error: Error): void {
    this.kept.fail(error);
  }

  /** Resolves to true once the lock is held, or to false once `mayWait` says no. Rejects if the node has stopped. */
  async take(mayWait: () => boolean): Promise<boolean> {
    for (;;) {
      if (this.kept.error === null && this.token === 0) await this.#enter(mayWait);
      if (this.kept.error !== null) throw this.kept.error;
      if (this.#host.table.isHeldBy(this) && this.kept.hold()) return true;
      if (!mayWait()) return false;
      if (this.token !== 0) await this.#change();
    }
  }

  #grantor(): Grantor {
    return {
      clock: this.#host.clock,
      renew: () => this.#renew(),
      giveBack: () => this.#leave().then(() => this.#host.ended(this.id)),
      lostError: why => new KontikiError('LOCK_LOST', 'not-applied', lostText(this.name, why)),
      changed: () => this.#wake(),
    };
  }

  async #enter(mayWait: () => boolean): Promise<void> {
    const { name, id, ttlMs } = this;
    const asked = this.kept.moment;
    try {
      this.token = await this.#order({ do: 'claim', name, id, ttlMs });
      this.#obstacle = null;
      this.kept.granted(asked);
    } catch (error) {
      if (!isPassing(error) || !mayWait()) throw error;
      this.#obstacle = error;
      await pause(this.#host.clock, RETRY_MS);
    }
  }

  async #renew(): Promise<number> {
    try {
      if (!(await this.#host.renew(this))) this.token = 0;
      this.#obstacle = null;
      return this.token === 0 ? 0 : this.ttlMs;
    } catch (error) {
      // Report 'not-applied': the caller of lock() holds no lock, whether or not the renewal was applied.
      this.#obstacle = unanswered(error);
      throw error;
    }
  }

  /** Retries the release for one TTL, after which the request has expired anyway. */
  async #leave(): Promise<void> {
    const { clock } = this.#host;
    for (const until = clock.now() + this.ttlMs; clock.now() < until; ) {
      try {
        return void (await this.#order({ do: 'release', name: this.name, id: this.id }));
      } catch (error) {
        if (!isPassing(error)) return;
        await pause(clock, RETRY_MS);
      }
    }
  }

  #order(order: LockOrder): Promise<number> {
    return this.#host.order(order, this.ttlMs / RENEWALS);
  }

  #change(): Promise<void> {
    return new Promise(resolve => {
      this.#wake = resolve;
    });
  }
}

function isPassing(error: unknown): boolean {
  return error instanceof KontikiError && PASSING.has(error.code);
}

function unanswered(cause?: unknown): KontikiError {
  const text = 'the cluster did not answer in time. Check that a majority of the nodes runs.';
  return new KontikiError('TIMEOUT', 'not-applied', text, cause === undefined ? {} : { cause });
}
