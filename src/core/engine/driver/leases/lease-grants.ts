// The leader's side of read leases for one term: the leases that it has granted, and the limit that they set to its commits.
// read-leases.ts has the rules that are cited here.

import type { LeaseView } from '../../raft/extensions/lease-view.ts';
import type { LogIndex, NodeId, Term } from '../../raft/types.ts';
import { LEASE_MS } from './lease-cell.ts';

/** A holder that delays a commit for this long gets no lease for PENALTY_MS, so a slow node rarely slows the writes. */
const DELAY_MS_MAX = LEASE_MS / 2;
const PENALTY_MS = 1000;

interface Holder {
  readonly until: number;
  /** The oldest commit that waits for this holder. */
  delay: { readonly index: LogIndex; readonly since: number } | null;
}

export interface Limit {
  readonly index: LogIndex;
  /** The time at which the index may rise without any input; Infinity if no commit waits. */
  readonly until: number;
}

/** The leases that a leader has granted in one term, and the limit that they set to its commits. */
export class LeaseGrants {
  readonly term: Term;
  readonly #view: LeaseView;
  readonly #earlierLeasesEnd: number;
  readonly #holders = new Map<NodeId, Holder>();
  readonly #refusedUntil = new Map<NodeId, number>();
  #quorumIndex: LogIndex = 0;

  /** @param now A time after the election. */
  constructor(view: LeaseView, term: Term, now: number) {
    this.#view = view;
    this.term = term;
    this.#earlierLeasesEnd = view.isAlone ? now : now + LEASE_MS;
  }

  /**
   * Rule `current-holder`. The follower also needs the entries that only wait for other holders. Otherwise one that asks often and
   * acknowledges nothing could delay a commit without end.
   */
  grant(follower: NodeId, now: number): boolean {
    const view = this.#view;
    if (!view.isConfigCommitted || now < (this.#refusedUntil.get(follower) ?? now)) return false;
    const needed = Math.max(view.commitIndex, this.#quorumIndex);
    if (view.verifiedIndexOf(follower) < needed) return false;
    this.#holders.set(follower, { until: now + LEASE_MS, delay: null });
    return true;
  }

  /** Rules `held-commit` and `new-leader-wait`. */
  limit(quorumIndex: LogIndex, now: number): Limit {
    this.#quorumIndex = quorumIndex;
    if (now < this.#earlierLeasesEnd) return { index: 0, until: this.#earlierLeasesEnd };
    let index = quorumIndex;
    let until = Number.POSITIVE_INFINITY;
    for (const [id, holder] of this.#holders) {
      const verifiedIndex = this.#view.verifiedIndexOf(id);
      if (holder.delay !== null && now - holder.delay.since >= DELAY_MS_MAX)
        this.#refusedUntil.set(id, now + PENALTY_MS);
      if (holder.delay !== null && verifiedIndex >= holder.delay.index) holder.delay = null;
      if (now >= holder.until) this.#holders.delete(id);
      else if (verifiedIndex < quorumIndex) {
        holder.delay ??= { index: quorumIndex, since: now };
        index = Math.min(index, verifiedIndex);
        until = Math.min(until, holder.until);
      }
    }
    return { index, until };
  }
}
