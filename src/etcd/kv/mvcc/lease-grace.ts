// Shortens the grace period of expiring leases. The full grace period covers the clock step in which a lease was
// granted or renewed, however late that step was applied. A leader knows which of its own steps were applied promptly,
// and expires the leases renewed during those steps after a short grace period.

import type { View } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { endingAfter, GRACE_MS, type Lease, leaseOf, leasesFrom } from './lease-table.ts';

const SHORT_GRACE_MS = 250;
/** At this many slow steps the record is cleared, and all leases renewed so far get the full grace period. */
const SLOW_STEPS_MAX = 4096;

export class LeaseGrace {
  /** The lease clock value from which this leader has proposed every step. */
  #knownFrom = Number.POSITIVE_INFINITY;
  /** The start times of the steps that took longer than the short grace period. */
  readonly #slow = new Set<number>();
  #next = EMPTY;

  /**
   * Records an applied clock step. `lagMs` is how far the clock, at `from`, was behind real time when it was applied.
   */
  stepped({ from, lagMs }: { from: number; lagMs: number }): void {
    if (this.#slow.size === SLOW_STEPS_MAX) this.forget();
    // A slow first step may span steps of the previous leader, so it does not start the known range.
    if (lagMs > SHORT_GRACE_MS) this.#slow.add(from);
    else this.#knownFrom = Math.min(this.#knownFrom, from);
  }

  forget(): void {
    this.#knownFrom = Number.POSITIVE_INFINITY;
    this.#slow.clear();
  }

  /**
   * Returns the leases that may expire early. Examines at most `max`, each only once; a skipped lease gets the full
   * grace period.
   */
  due(view: View, { clock, max }: { clock: number; max: number }): Lease[] {
    const until = clock + GRACE_MS - SHORT_GRACE_MS;
    const { ids, next } = leasesFrom(view, this.#next, max, until);
    this.#next = next ?? endingAfter(until);
    return ids.map(id => leaseOf(view, id)!).filter(lease => this.#wasQuick(lease));
  }

  #wasQuick({ expiresAt, ttl }: Lease): boolean {
    const renewedAt = expiresAt - GRACE_MS - ttl * 1000;
    return renewedAt >= this.#knownFrom && !this.#slow.has(renewedAt);
  }
}
