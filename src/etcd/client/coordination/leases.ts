// The lease API's individual calls, and leases that this process keeps alive automatically.

import { randomBytes } from 'node:crypto';
import type { Clock } from '../../../core/base/clock.ts';
import { checkLockTimes, TTL_MS, WAIT_MS } from '../../../shared/coordination/locks/lock.ts';
import { OpenGrants } from '../../../shared/coordination/locks/open-grants.ts';
import type { HeaderOnlyResponse } from '../../api/common.ts';
import { etcdErrors } from '../../api/errors.ts';
import type { LeaseGrantResponse, LeaseTimeToLiveResponse } from '../../api/lease.ts';
import { ClientError } from '../client-error.ts';
import type { Caller, CallSettings } from '../rpc/caller.ts';
import { calls } from '../rpc/calls.ts';
import type { Sessions } from '../rpc/sessions.ts';
import { HeldLease, type Lease, type LeaseHost } from './lease.ts';
import { checked, invalid, type LockError, stopped } from './lock-error.ts';
import type { Renewals } from './renewals.ts';
import { Wait } from './wait.ts';

export interface LeaseOptions {
  /** How soon the lease's keys expire after this process has crashed or paused. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** How long to try to get the lease before rejecting. Default 30,000. */
  readonly waitMs?: number;
  /** Cancels the request. It does not release a lease that is already held. */
  readonly signal?: AbortSignal;
}

const ID_BYTES = 8;

interface LeasesParts {
  readonly caller: Caller;
  readonly sessions: Sessions;
  readonly renewals: Renewals;
  readonly clock: Clock;
}

export class Leases {
  readonly #caller: Caller;
  readonly #sessions: Sessions;
  readonly #clock: Clock;
  readonly #renewals: Renewals;
  readonly #held = new OpenGrants<bigint, HeldLease>();
  readonly #host: LeaseHost;
  readonly #closing = new AbortController();
  /** @internal Aborted by close(). */
  readonly closed: AbortSignal = this.#closing.signal;
  isClosed = false;

  constructor({ caller, sessions, renewals, clock }: LeasesParts) {
    this.#caller = caller;
    this.#sessions = sessions;
    this.#clock = clock;
    this.#renewals = renewals;
    this.#host = {
      clock,
      renew: (id, timeoutMs) => renewals.renew(id, timeoutMs),
      revoke: (id, withinMs) => this.#revokeWithin(id, withinMs),
      ended: id => this.#held.ended(id),
    };
  }

  /** Grants a lease without keeping it alive; client.lease() does both. The server may grant a longer TTL. */
  grant(
    seconds: number,
    { id = 0n, ...settings }: { readonly id?: bigint } & CallSettings = {},
  ): Promise<LeaseGrantResponse> {
    return this.#sessions.write(calls.grant, { id, ttl: seconds }, settings);
  }

  /** Ends a lease, and deletes its keys. */
  revoke(id: bigint, settings: CallSettings = {}): Promise<HeaderOnlyResponse> {
    return this.#caller.call(calls.revoke, { id }, settings);
  }

  /** The lease's remaining TTL in seconds, and its keys; null if there is no such lease. */
  async get(id: bigint, settings: CallSettings = {}): Promise<LeaseTimeToLiveResponse | null> {
    const lease = await this.#caller.call(calls.timeToLive, { id, keys: true }, settings);
    return lease.grantedTtl === 0 ? null : lease;
  }

  /** The ids of all leases, in order of expiry. */
  async list(settings: CallSettings = {}): Promise<bigint[]> {
    const { leases } = await this.#caller.call(calls.leases, {}, settings);
    return leases.map(({ id }) => id);
  }

  /** Renews a lease once. Resolves to its TTL in seconds, or to 0 if it has ended. */
  renew(id: bigint, settings: CallSettings = {}): Promise<number> {
    const wait = new Wait(this.#clock, settings.deadlineMs ?? WAIT_MS, settings.signal);
    const attempt = () => this.#renewals.renew(id, RENEW_MS);
    return wait.retry(attempt).finally(() => wait.end());
  }

  /** @internal A lease that is kept alive until it is released. */
  async hold(
    ttlMs: number,
    wait: Wait,
    lostError?: (why: string) => LockError,
  ): Promise<HeldLease> {
    for (;;) {
      if (this.isClosed) throw stopped();
      const id = freshId();
      const seconds = Math.ceil(ttlMs / 1000);
      const lease = new HeldLease(this.#host, { id, ttlMs: seconds * 1000 }, lostError);
      const asked = lease.timestamp;
      this.#held.set(id, lease);
      try {
        await wait.retry(settings => this.#grantOnce(id, seconds, settings));
      } catch (error) {
        // The grant may have succeeded even though its response was lost.
        void lease.release();
        throw error;
      }
      lease.granted(asked);
      if (lease.hold()) return lease;
      void lease.release();
    }
  }

  async lease(options: LeaseOptions): Promise<Lease> {
    const { ttlMs = TTL_MS, waitMs = WAIT_MS, signal } = options;
    checkTimes(ttlMs, waitMs);
    const wait = new Wait(this.#clock, waitMs, signal);
    try {
      return await this.hold(ttlMs, wait);
    } catch (error) {
      throw wait.errorForCaller('a lease', error);
    } finally {
      wait.end();
    }
  }

  /**
   * Aborts the signals of all holders. Resolves when they have released their leases, or after a short timeout. Returns
   * null if no lease is held.
   */
  close(): Promise<void> | null {
    this.isClosed = true;
    this.#closing.abort();
    this.#held.failAll(stopped());
    return this.#held.whenReleased(this.#clock);
  }

  /**
   * Grants a lease idempotently: the client chose the id, so "lease exists" means that an earlier attempt succeeded.
   */
  async #grantOnce(id: bigint, seconds: number, settings: CallSettings): Promise<void> {
    try {
      await this.#caller.call({ ...calls.grant, writes: false }, { id, ttl: seconds }, settings);
    } catch (error) {
      if (!isRefusal(error, etcdErrors.leaseExists.text)) throw error;
    }
  }

  async #revokeWithin(id: bigint, withinMs: number): Promise<void> {
    const wait = new Wait(this.#clock, withinMs);
    try {
      await wait.retry(settings =>
        this.#caller.call({ ...calls.revoke, writes: false }, { id }, settings),
      );
    } catch {
      // The lease has already ended, or will expire with its TTL.
    } finally {
      wait.end();
    }
  }
}

const RENEW_MS = 2000;

export function checkTimes(ttlMs: number, waitMs: number): void {
  checkNumber('ttlMs', ttlMs);
  checkNumber('waitMs', waitMs);
  checked(() => checkLockTimes(ttlMs, waitMs));
}

/** Rejects strings, such as values of environment variables, which `+` would concatenate instead of adding. */
function checkNumber(name: string, value: unknown): void {
  if (typeof value === 'number') return;
  throw invalid(`${name} is the ${typeof value} ${JSON.stringify(value)}, but must be a number.`);
}

export function isRefusal(error: unknown, text: string): boolean {
  return error instanceof ClientError && error.text === text;
}

/** A random positive 64-bit id. The chance of a collision is negligible. */
function freshId(): bigint {
  const id = randomBytes(ID_BYTES).readBigInt64BE() & 0x7fff_ffff_ffff_ffffn;
  return id === 0n ? 1n : id;
}
