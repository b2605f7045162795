// Decides whether a lease helps its holder. A follower's lease makes each commit wait for that follower, so it asks for none
// that its reads would not use. Safety does not depend on this file.

import { LEASE_MS, type LeaseUse } from './lease-cell.ts';

/** A follower asks for leases for this long after a read that could use one. */
const WANTED_MS = 1000;
/** The full form renews its lease for this long after such a read. */
const RENEWED_MS = 180;
/** With a longer round trip, most of a lease is over when it arrives. */
const ROUND_TRIP_MS_MAX = LEASE_MS / 2;
/**
 * The number of leases in a row that may serve no read before the node pauses its requests. Leases go unused when the log
 * always has an unapplied end, for example.
 */
export const MISSES_MAX = 32;
const PAUSE_MS = 1000;

/** Decides from recent reads whether this node should ask for a lease, or renew one. */
export class LeaseDemand {
  #wantedAt = Number.NEGATIVE_INFINITY;
  #pausedUntil = Number.NEGATIVE_INFINITY;
  #misses = 0;
  #roundTripMs = 0;

  recordUse(use: LeaseUse, now: number): void {
    if (use === 'none') return;
    this.#wantedAt = now;
    this.#misses = use === 'missed' && now >= this.#pausedUntil ? this.#misses + 1 : 0;
    if (this.#misses > MISSES_MAX) this.#pausedUntil = now + PAUSE_MS;
  }

  /** Each read barrier is measured, also one that asks for no lease. */
  recordRoundTrip(ms: number): void {
    this.#roundTripMs = ms;
  }

  wantsLease(now: number): boolean {
    if (now < this.#pausedUntil || this.#roundTripMs > ROUND_TRIP_MS_MAX) return false;
    return now - this.#wantedAt < WANTED_MS;
  }

  wantsRenewal(now: number): boolean {
    return this.wantsLease(now) && now - this.#wantedAt < RENEWED_MS;
  }
}
