// The contract between the lease's rules and their host. The instance's core sets the role; the host sends the other
// inputs, also while it replaces the replica. Each `load` and `save` comes back once: as `loaded`, `saved` or `failed`.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Holder, LeaseRecord } from './record.ts';

/** Two clocks in milliseconds. Waits use the one that cannot run fast, and expiries the one that cannot run slow. */
export interface LeaseTime {
  readonly monotonic: number;
  /** The monotonic clock plus the time for which the machine may have been suspended. */
  readonly elapsed: number;
}

export interface LeaseTimes {
  readonly durationMs: number;
  /** How long an instance relies on a renewal. */
  readonly freshMs: number;
  /** The age of the last known renewal at which the leader renews, the others ask it, and they renew in its place. */
  readonly renewMs: number;
  readonly askMs: number;
  readonly stepInMs: number;
  /** The interval of store calls and questions while the instance waits, and a shorter one for when calls are held up. */
  readonly pollMs: number;
  readonly retryMs: number;
  /** The store counts as down once all calls have failed for this long. */
  readonly downMs: number;
  /** Answers of the store that are further apart do not form one observation: the process was paused. */
  readonly gapMs: number;
}

/**
 * The intervals and timeouts that follow from a lease's duration. A takeover loses nothing, so it waits only until the
 * holder's permission to read has expired.
 */
export function leaseTimes(durationMs: number): LeaseTimes {
  return {
    durationMs,
    freshMs: 0.3 * durationMs,
    renewMs: 0.1 * durationMs,
    askMs: 0.13 * durationMs,
    stepInMs: 0.17 * durationMs,
    pollMs: Math.min(0.03 * durationMs, 1000),
    retryMs: Math.min(0.025 * durationMs, 250),
    downMs: 0.1 * durationMs,
    gapMs: 0.5 * durationMs,
  };
}

export interface LeaseSettings extends LeaseTimes {
  readonly id: NodeId;
  readonly service: string;
  readonly host: string;
  readonly address: string;
  readonly machine: string;
}

export interface ClusterStart {
  readonly cluster: number;
  readonly firstIndex: LogIndex;
  readonly holders: readonly Holder[];
}

/** What an instance without a cluster knows of the last holder. It matters only if that wrote a journal. */
export interface Evidence {
  /** All holders seem to have crashed (core/holder-check.ts). */
  readonly isCrashEvident?: boolean;
  /** A cluster that can commit nothing more, because this instance was one of its two voters and has left it. */
  readonly endedCluster?: number;
}

/** An instance that is not the proposer, or not yet. It reads the record, and may challenge the holder. */
export interface Observer extends Evidence {
  readonly kind: 'observer';
}

/** The proposer of a bootstrap. */
export interface Candidate extends Evidence {
  readonly kind: 'candidate';
  /** The index of its state. */
  readonly position: LogIndex;
  /** Set once all instances have promised to join this cluster. */
  readonly start: ClusterStart | null;
}

/** A member or guest. */
export interface Member extends ClusterStart {
  readonly kind: 'member';
  /** The cluster has a quorum, or is holding its first election. */
  readonly mayRenew: boolean;
  readonly leader: NodeId;
  readonly voters: readonly NodeId[];
  /** The voters to which a link is up, and this instance if it votes. */
  readonly linked: readonly NodeId[];
  readonly token: number;
  /** The longest TTL in the lock table. */
  readonly lockTtlMs: number;
  /** This instance leads, and knows that the journal has all that was committed. */
  readonly isJournalCurrent?: boolean;
}

export type LeaseRole =
  | { readonly kind: 'idle' }
  | Observer
  | Candidate
  | Member
  /** The only voter of the cluster has stopped its replica and saved the state, or leaves it in the journal. */
  | {
      readonly kind: 'last';
      readonly cluster: number;
      readonly token: number;
      readonly leavesJournal?: boolean;
    };

/**
 * A question about the lease, or its answer. It is sent as JSON between the instances of one cluster, so the field names
 * must not change.
 */
export type LeaseMessage =
  { readonly kind: 'leaseQuestion'; readonly askedAt: number } | LeaseAnswer;

export interface LeaseAnswer {
  readonly kind: 'leaseAnswer';
  /** From the question. The asker counts `freshMs` from this time, so a late answer is never trusted too long. */
  readonly askedAt: number;
  readonly freshMs: number;
  /** Never read. Release 0.13 drops an answer without this field. */
  readonly downMs?: number;
  readonly grantTtlMs: number;
  /** Null unless the sender knows that the cluster has held the lease. */
  readonly lockWaitMs: number | null;
  readonly replaced: readonly number[];
}

export type LeaseInput =
  | { readonly kind: 'tick' }
  /** An empty store has revision 0. */
  | {
      readonly kind: 'loaded';
      readonly revision: number;
      readonly record: LeaseRecord | 'damaged' | null;
    }
  | { readonly kind: 'saved'; readonly isSaved: boolean }
  | { readonly kind: 'failed'; readonly problem: string }
  | { readonly kind: 'received'; readonly from: NodeId; readonly message: LeaseMessage }
  /** A lock with this TTL waits until the record covers it. */
  | { readonly kind: 'lockWanted'; readonly ttlMs: number };

export type LeaseEffect =
  | { readonly kind: 'load' }
  | { readonly kind: 'save'; readonly revision: number; readonly record: LeaseRecord }
  | { readonly kind: 'send'; readonly to: readonly NodeId[]; readonly message: LeaseMessage }
  /** Tell the operator that the lease was taken from a cluster that had not released it. */
  | {
      readonly kind: 'tookOver';
      readonly from: string;
      readonly lockWaitMs: number;
      readonly isJournaled: boolean;
    }
  /** The store has an older record than before, or none, while this cluster holds the lease. */
  | { readonly kind: 'storeLostData' };

/**
 * The reason why the lease keeps an instance from working. It is part of the instance's status.
 * - `standby`: the holder, named in `detail`, renews. `otherService`: the holder belongs to the service `detail`.
 * - `takeover`: the holder has been challenged, and has not answered yet.
 * - `store`: the store fails, as `detail` says.
 * - `stale`: the instance waits for a renewal.
 */
export interface LeaseWait {
  readonly reason: 'standby' | 'otherService' | 'takeover' | 'store' | 'stale';
  readonly detail: string;
}

/**
 * Whether the lease of this instance's cluster was renewed recently. `unknown`: the instance has not yet learned that its
 * cluster has held the lease.
 */
export type LeaseStanding = 'fresh' | 'stale' | 'unknown';
