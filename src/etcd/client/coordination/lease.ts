// A lease that this process keeps alive. If renewals fail, it counts as lost here before its keys can expire.

import type { Clock } from '../../../core/base/clock.ts';
import { RenewedGrant } from '../../../shared/coordination/locks/renewed-grant.ts';
import { LockError } from './lock-error.ts';

/** An etcd lease, which is kept alive until it is released or lost. */
export interface Lease extends AsyncDisposable {
  /** Pass this as the `lease` option to attach a key to the lease. */
  readonly id: bigint;
  /** Aborted before the keys can expire, provided the event loop runs. check() works even if it didn't. */
  readonly signal: AbortSignal;
  /** Throws LEASE_LOST once the TTL has expired, also right after the process was paused. */
  check(): void;
  /** Revokes the lease, which deletes its keys. Never rejects: at worst the keys expire with the TTL. */
  release(): Promise<void>;
}

/** The client operations that a lease needs. */
export interface LeaseHost {
  readonly clock: Clock;
  /** Resolves to the renewed TTL in seconds, or 0 if the lease has ended. */
  renew(id: bigint, timeoutMs: number): Promise<number>;
  /** Revokes the lease, retrying for up to `withinMs`. */
  revoke(id: bigint, withinMs: number): Promise<void>;
  ended(id: bigint): void;
}

/** A response may be lost when a leader fails, so leave time for several attempts. */
const ATTEMPTS = 6;
const ATTEMPT_MS_MIN = 500;
export class HeldLease extends RenewedGrant implements Lease {
  readonly id: bigint;

  constructor(
    host: LeaseHost,
    { id, ttlMs }: { readonly id: bigint; readonly ttlMs: number },
    lostError = leaseLost,
  ) {
    const renew = async (ms: number) =>
      1000 * (await host.renew(id, Math.max(ATTEMPT_MS_MIN, ms / ATTEMPTS)));
    const release = (ms: number) => host.revoke(id, ms).then(() => host.ended(id));
    super({ clock: host.clock, renew, release, lostError }, ttlMs);
    this.id = id;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

function leaseLost(why: string): LockError {
  return new LockError(
    'LEASE_LOST',
    `the lease ${why}. Its keys may have expired: get a new lease, and put them again.`,
  );
}
