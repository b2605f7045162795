// One request for a lock, on the requesting node: it joins the lock's replicated wait queue and renews its position.
//
// A node whose disk hangs, or that receives nothing, can still send commands. If it kept repeating claims and renewals,
// its request would stay at the head of the queue without ever learning of it. So after a timeout a waiter sends
// probes, which renew nothing, until one is answered.

import { type Clock, pause } from '../../../core/base/clock.ts';
import { KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import { lockLostMessage } from './lock.ts';
import {
  CLOCK_STEP_MS_MAX,
  type LockClaim,
  type LockCommand,
  type LockTable,
} from './lock-table.ts';
import { type Grantor, RENEWALS_PER_TTL, RETRY_MS, RenewedGrant } from './renewed-grant.ts';

export type Renewable = Pick<LockRequest, 'name' | 'id' | 'token' | 'ttlMs'>;

export interface LockRequestHost {
  /** Whether the node's last claim or renewal has timed out. Its requests set this, and a new one then begins with a probe. */
  hasTimedOut?: boolean;
  /** Null if a lock with this TTL may be granted now. */
  readonly delay?: ((ttlMs: number) => LockDelay | null) | undefined;
  readonly clock: Clock;
  readonly table: LockTable;
  /** Undefined while the cluster's format can't store the name. */
  nodeName?(): string | undefined;
  /** Proposes a lock command, and resolves to the request's fencing token. */
  propose(command: LockCommand, timeoutMs: number): Promise<number>;
  /** Resolves to whether the lock request is still queued or granted. */
  renew(request: Renewable): Promise<boolean>;
  /** As in Grantor. */
  isUncontested?(name: string): boolean;
  /** Called when a release begins. */
  releasing?(): void;
  ended(id: string): void;
}

/** Proposes a command that claims a lock among other things. Resolves to the token, or to 0 if the lock was not free. */
export type ProposeClaim = (claim: LockClaim, timeoutMs: number) => Promise<number>;

/**
 * A claim that has timed out is probably in the log of an overloaded cluster. Retries at a fixed rate would keep the
 * cluster overloaded, so each timeout doubles the next one, up to this factor.
 */
const BACKOFF_MAX = 16;
/** A probe is the renewal of a request that does not exist. */
const NO_REQUEST = { id: '', token: 0 };

export class LockRequest {
  readonly name: string;
  readonly id: string;
  readonly ttlMs: number;
  readonly grant: RenewedGrant;
  /** The fencing token; 0 while the request is not in the wait queue. */
  token = 0;
  readonly #host: LockRequestHost;
  #lastError: unknown = null;
  #backoff = 1;
  #mustProbe: boolean;
  #delay: LockDelay | null = null;
  #wake: () => void = () => {};

  constructor(host: LockRequestHost, name: string, id: string, ttlMs: number) {
    this.#host = host;
    this.name = name;
    this.id = id;
    this.ttlMs = ttlMs;
    this.#mustProbe = host.hasTimedOut === true;
    this.grant = new RenewedGrant(this.#grantor(), ttlMs);
  }

  /** The error that keeps the cluster from confirming this request; null while the request is confirmed. */
  get lastError(): unknown {
    return this.#lastError ?? (this.token === 0 ? timeoutError() : (this.#delay?.error() ?? null));
  }

  /** Wakes acquire(), because the request may have reached the head of the queue or its caller has given up. */
  wake(): void {
    this.#wake();
  }

  fail(error: Error): void {
    this.grant.fail(error);
  }

  /** Resolves to true once the lock is held, or to false once `mayWait` says no. Rejects if the node has stopped. */
  async acquire(mayWait: () => boolean): Promise<boolean> {
    const { clock, table, delay } = this.#host;
    let delayedAt: number | undefined;
    for (;;) {
      if (this.grant.error === null && this.token === 0) await this.#enqueue(mayWait);
      if (this.grant.error !== null) throw this.grant.error;
      const isFirst = table.isHeldBy(this);
      this.#delay = (isFirst && delay?.(this.ttlMs)) || null;
      if (this.#delay !== null) {
        delayedAt ??= clock.now();
        if (!mayWait() && clock.now() - delayedAt >= this.#delay.graceMs) return false;
        const timer = clock.after(this.#delay.ms, () => this.#wake());
        await this.#nextChange().finally(() => timer.cancel());
        continue;
      }
      if (isFirst && this.grant.hold()) return true;
      if (!mayWait()) return false;
      if (this.token !== 0) await this.#nextChange();
    }
  }

  /** Asks for the lock without waiting for another holder. The grant fails unless the lock is held afterwards. */
  async take(propose: ProposeClaim, mayRetry: () => boolean): Promise<void> {
    const { table, delay } = this.#host;
    try {
      do await this.#enqueue(mayRetry, propose);
      while (this.#lastError !== null);
      if (table.isHeldBy(this) && !delay?.(this.ttlMs) && this.grant.hold()) return;
      this.fail(this.#lostError('was not granted'));
    } catch (error) {
      this.fail(error as Error);
    }
  }

  /** Ends the request, because a command that releases it was just proposed. Its promise never rejects. */
  releasedBy(proposed: Promise<unknown>): void {
    void this.grant.release(proposed.then(() => this.#host.ended(this.id)));
  }

  #lostError(why: string): KontikiError {
    return new KontikiError('LOCK_LOST', 'not-applied', lockLostMessage(this.name, why));
  }

  #grantor(): Grantor {
    return {
      clock: this.#host.clock,
      renew: () => this.#renew(),
      release: () => {
        this.#host.releasing?.();
        return this.#dequeue().then(() => this.#host.ended(this.id));
      },
      isUncontested: () => this.#host.isUncontested?.(this.name) === true,
      lostError: why => this.#lostError(why),
      changed: () => this.#wake(),
    };
  }

  async #enqueue(
    mayWait: () => boolean,
    propose: ProposeClaim = this.#host.propose,
  ): Promise<void> {
    const timeoutMs = this.#backoff * this.#timeoutMs;
    try {
      if (this.#mustProbe) {
        await this.#host.propose({ do: 'renew', name: this.name, id: NO_REQUEST.id }, timeoutMs);
        this.#checkTurn();
      }
      const asked = this.grant.timestamp;
      this.token = await propose(this.#claim(), timeoutMs);
      this.#answered();
      // Only the backoff has kept such a late answer from being a timeout.
      this.#mustProbe = this.#backoff > 1 && this.#host.clock.now() - asked.now > this.#timeoutMs;
      this.#backoff = 1;
      this.grant.granted(asked);
    } catch (error) {
      this.#recordTimeout(error);
      if (!isTransient(error) || !mayWait()) throw error;
      this.#lastError = error;
      if (error.code === 'TIMEOUT') this.#backoff = Math.min(2 * this.#backoff, BACKOFF_MAX);
      await pause(this.#host.clock, RETRY_MS);
    }
  }

  #claim(): LockClaim {
    const { name, id, ttlMs } = this;
    const host = this.#host.nodeName?.();
    return host === undefined
      ? { do: 'claim', name, id, ttlMs }
      : { do: 'claim', name, id, ttlMs, host };
  }

  async #renew(): Promise<number> {
    try {
      if (this.#mustProbe && !this.grant.isHeld) {
        await this.#host.renew({ ...NO_REQUEST, name: this.name, ttlMs: this.ttlMs });
        this.#checkTurn();
      }
      if (!(await this.#host.renew(this))) this.token = 0;
      this.#answered();
      return this.token === 0 ? 0 : this.ttlMs;
    } catch (error) {
      this.#recordTimeout(error);
      // Report 'not-applied': the caller of lock() holds no lock, whether or not the renewal was applied.
      this.#lastError = timeoutError(error);
      throw error;
    }
  }

  #answered(): void {
    this.#lastError = null;
    this.#mustProbe = false;
    this.#host.hasTimedOut = false;
  }

  #recordTimeout(error: unknown): void {
    if (!isTransient(error) || error.code !== 'TIMEOUT') return;
    this.#mustProbe = true;
    this.#host.hasTimedOut = true;
  }

  /**
   * Called after a probe; throws if the request has ended. A request that has already kept others waiting ends here, because
   * its next renewal may time out too. lock() then joins the queue again.
   */
  #checkTurn(): void {
    const { clock, queues } = this.#host.table;
    const [first, second] = queues.get(this.name) ?? [];
    const isUnused = first?.id === this.id && !this.grant.isHeld && this.#delay === null;
    if (isUnused && second !== undefined && clock - (first.since ?? clock) > CLOCK_STEP_MS_MAX)
      this.fail(this.#lostError('was not confirmed in time'));
    if (this.grant.error !== null) throw this.grant.error;
  }

  /** Retries the release for one TTL, after which the request has expired anyway. */
  async #dequeue(): Promise<void> {
    const { clock } = this.#host;
    for (const until = clock.now() + this.ttlMs; clock.now() < until;) {
      try {
        const { name, id } = this;
        return void (await this.#host.propose({ do: 'release', name, id }, this.#timeoutMs));
      } catch (error) {
        if (!isTransient(error)) return;
        await pause(clock, RETRY_MS);
      }
    }
  }

  get #timeoutMs(): number {
    return this.ttlMs / RENEWALS_PER_TTL;
  }

  #nextChange(): Promise<void> {
    return new Promise(resolve => {
      this.#wake = resolve;
    });
  }
}

function isTransient(error: unknown): error is KontikiError {
  return error instanceof KontikiError && TRANSIENT_CODES.has(error.code);
}

function timeoutError(cause?: unknown): KontikiError {
  const text =
    'the cluster did not answer in time. Check that a majority of the nodes are running.';
  return new KontikiError('TIMEOUT', 'not-applied', text, cause === undefined ? {} : { cause });
}
