// A lease's grace covers the step of the log's clock in which it was granted or renewed, however late that step
// was told. A leader knows which of its own steps were quick, and ends the leases of those with a short grace.

import type { View } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { endingAfter, GRACE_MS, type Lease, leaseOf, leasesFrom } from './lease-table.ts';

const SHORT_GRACE_MS = 250;
/** Beyond so many all steps are forgotten, and the leases until then have the whole grace. */
const SLOW_STEPS_MAX = 4096;

export class LeaseGrace {
  /** From this time of the log's clock on, this leader has told every step. */
  #knownFrom = Number.POSITIVE_INFINITY;
  /** Where the steps began that took longer than the short grace. */
  readonly #slow = new Set<number>();
  #next = EMPTY;

  /** `lagMs`: how far the clock, standing at `from`, was behind when the step was applied. */
  stepped({ from, lagMs }: { from: number; lagMs: number }): void {
    if (this.#slow.size === SLOW_STEPS_MAX) this.forget();
    // A slow first step may pass over times that the leader before has told: those must stay unknown.
    if (lagMs > SHORT_GRACE_MS) this.#slow.add(from);
    else this.#knownFrom = Math.min(this.#knownFrom, from);
  }

  forget(): void {
    this.#knownFrom = Number.POSITIVE_INFINITY;
    this.#slow.clear();
  }

  /** Looks at `max` leases at most, and at each only once: one that is passed over ends with its whole grace. */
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
