// The contract between an instance's core and its host, of the same form as that of the members (../io.ts).
//
//   core.step(input); for (const effect of core.ready()) perform(effect);
//
// The core decides at a `tick` only; other inputs are noted, and ask for an early tick. A `look` comes back as
// `listed`, an `ask` as `answered`, a `confirm` that succeeds as `confirmed`. The host gives no tick while it
// performs `restart` or `found`.

import type { Random } from '../../base/clock.ts';
import type { LogIndex, NodeId } from '../../raft/types.ts';
import type { Page, Residence } from '../address-book.ts';
import type { Proposal } from '../io.ts';
import type { Card, Copy } from './card.ts';

export interface InstanceSettings
  extends Pick<Card, 'name' | 'id' | 'address' | 'zone' | 'since' | 'version'> {
  readonly votersMax: number;
  readonly foundersMin: number;
  /** Founders agree for this long first, so that a running cluster that is off the list can find them. */
  readonly quietMs: number;
  /** A leader that is missing for this long is not just being elected. */
  readonly patienceMs: number;
  /** A voter that is silent for this long is replaced. */
  readonly silentMs: number;
  /** A voter that is silent and off the list for this long counts as dead. */
  readonly lostAfterMs: number;
  readonly random: Random;
}

/** What the host sees of its replica. */
export interface Facts {
  /** Monotonic milliseconds. */
  readonly now: number;
  /** Milliseconds since 1970. */
  readonly wall: number;
  /** The newest configuration in the log, or on a guest the one that it was told. */
  readonly page: Page;
  /** The first index of the replica's cluster; 0 until it has that cluster's state, or is its guest. */
  readonly founded: LogIndex;
  readonly isLed: boolean;
  readonly copy: Copy;
  /** With the guests. Null unless this replica leads and no change of members is in progress. */
  readonly followers: readonly Follower[] | null;
}

export interface Follower {
  readonly id: NodeId;
  /** Counted from the election of this leader at the earliest. */
  readonly silentMs: number;
  /** For how long its link has been down, also before that election. */
  readonly unlinkedMs: number;
  /** It is connected, and has nearly all of the log. */
  readonly isCaughtUp: boolean;
}

export type Input =
  | { readonly kind: 'tick'; readonly facts: Facts }
  /** A source that fails lists nobody. */
  | { readonly kind: 'listed'; readonly addresses: readonly string[] }
  | { readonly kind: 'heard'; readonly card: Card }
  | { readonly kind: 'answered'; readonly address: string; readonly problem: string | null }
  | { readonly kind: 'confirmed'; readonly rival: number }
  /** The cluster has removed the replica. */
  | { readonly kind: 'removed' }
  /** The program has called something that looks at the state. */
  | { readonly kind: 'needsState' }
  | { readonly kind: 'leave' };

export interface Founding {
  readonly cluster: number;
  /** Where the log begins: above every index and token of earlier clusters. */
  readonly index: LogIndex;
  readonly voters: ReadonlyMap<NodeId, Residence>;
}

export type RestartReason = 'refused' | 'removed' | 'lost' | 'yielded';

export type Effect =
  | { readonly kind: 'tickWithin'; readonly ms: number }
  | { readonly kind: 'look' }
  | { readonly kind: 'ask'; readonly address: string }
  /** End the replica at once, tell the holders of locks, and start an empty one. */
  | { readonly kind: 'restart'; readonly reason: RestartReason }
  /** Start the replica again, with the instance's state as the first snapshot. */
  | { readonly kind: 'found'; readonly founding: Founding; readonly hasLostState: boolean }
  | Proposal
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /** Let the present locks run out, and give only tokens above this one. */
  | { readonly kind: 'lift'; readonly above: number }
  /** Have a majority confirm the leader. */
  | { readonly kind: 'confirm'; readonly rival: number }
  /** Tell the operator that another cluster of this service works. */
  | { readonly kind: 'alarm'; readonly rival: Card; readonly isOlder: boolean }
  /** The instance may end. */
  | { readonly kind: 'left' };

/** Why an instance is in no working cluster. */
export type Wait =
  | { readonly code: 'entering' | 'founding' }
  | {
      readonly code: 'unlisted' | 'tooFew' | 'disagree' | 'voters';
      readonly addresses: readonly string[];
    }
  | {
      readonly code: 'noAnswer';
      readonly addresses: readonly string[];
      readonly problem: string | null;
    };
