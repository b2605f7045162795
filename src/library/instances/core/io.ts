// The contract between an instance's core and its host. It has the same form as the members' contract (members/io.ts).
//
//   core.step(input); for (const effect of core.ready()) perform(effect);
//
// The core makes decisions only on a `tick`; other inputs are recorded, and request an early tick. A `lookUp` (a
// discovery lookup) comes back as `listed`, a `probe` as `answered`, a successful `confirm` as `confirmed`,
// `checkHolder` as `holderChecked`, `loadCheckpoint` as `checkpointLoaded`, and `claim` as `claimed`. The host sends no tick while it performs `restart`
// or `bootstrap`, and sends each StateEvent at once. The rules of the lease, `core.lease`, have a contract of their own
// (../lease/io.ts).

import type { Random } from '../../../core/base/clock.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { MemberRecord, MembershipVersion } from '../../../core/members/address-book.ts';
import type { Proposal } from '../../../core/members/io.ts';
import type { CheckpointVersion } from '../../stores/checkpoint-options.ts';
import type { LeaseWait } from '../lease/io.ts';
import type { Holder } from '../lease/record.ts';
import type { StateEvent } from './local-state.ts';
import type { InstanceStatus, StateCopy } from './status.ts';

export interface InstanceSettings
  extends Pick<InstanceStatus, 'name' | 'id' | 'address' | 'zone' | 'since' | 'version' | 'host'> {
  readonly votersMax: number;
  readonly foundersMin: number;
  /** Initial members must agree this long before bootstrap, so that a running but unlisted cluster can find them. */
  readonly quietMs: number;
  /** After this long without a leader, the instance no longer assumes that an election is in progress. */
  readonly leaderWaitMs: number;
  /** A voter that is silent for this long is replaced. */
  readonly silentMs: number;
  /** A voter that is silent and absent from the discovery list for this long counts as dead. */
  readonly lostAfterMs: number;
  /** The instance keeps an upgrade unfinished. Default false. */
  readonly holdsUpgrade?: boolean;
  /** A voter whose address refuses connections counts as dead at once. Default false. */
  readonly trustsRefusals?: boolean;
  /** The duration of the lease. Set if there is a checkpoint store. */
  readonly leaseMs?: number | undefined;
  /** The host name of the machine, whatever the instance is called. */
  readonly hostName?: string;
  /** The option `leaseReads`. Default false. */
  readonly hasLeaseReads?: boolean;
  readonly random: Random;
}

/** The state of the replica, as the host sees it at a tick. */
export interface Facts {
  /** Monotonic milliseconds. */
  readonly now: number;
  /** Milliseconds since 1970. */
  readonly wall: number;
  /** The newest membership in the log. */
  readonly membership: MembershipVersion;
  /** The first index of the replica's cluster; 0 until it has that cluster's state. */
  readonly firstIndex: LogIndex;
  readonly hasLeader: boolean;
  readonly copy: StateCopy;
  /** Includes the guests. Null unless this replica leads and no membership change is in progress. */
  readonly followers: readonly Follower[] | null;
  /** The instance's last save of a checkpoint has succeeded. */
  readonly savesCheckpoints?: boolean;
  /** Only needed with a store: the leader, the voters to which a link is up, and the longest TTL in the lock table. */
  readonly leader?: NodeId;
  readonly linked?: readonly NodeId[];
  readonly lockTtlMs?: number;
  /** A member whose state the leader must take, which it can give only as the leader. */
  readonly neededVoter?: NodeId | undefined;
  /** The store has shown that it keeps a journal. */
  readonly hasJournal?: boolean;
  /** This instance has found its cluster's records in the journal. */
  readonly isJournalCurrent?: boolean;
}

export interface Follower {
  readonly id: NodeId;
  /** Time since the follower last answered, counted from this leader's election at the earliest. */
  readonly silentMs: number;
  /** Time since the link to the follower went down, including time before this leader's election. */
  readonly unlinkedMs: number;
  /** The follower is connected, and has nearly all of the log. */
  readonly isCaughtUp: boolean;
}

export interface ProbeResult {
  readonly kind: 'answered';
  readonly address: string;
  readonly problem: string | null;
  /** The host refused the connection. */
  readonly isRefused?: boolean;
  /** The connection was accepted, and ended without an answer. */
  readonly isReset?: boolean;
  /** The instance that has answered advertises this address instead. */
  readonly advertised?: string;
}

export interface HolderChecked {
  readonly kind: 'holderChecked';
  readonly id: NodeId;
  /** Its address refuses connections, or another instance has answered there. */
  readonly isGone: boolean;
}

/** A description of the stored checkpoint. `index` and `token` are those of the journal's end. */
export interface CheckpointInfo extends CheckpointVersion, StateCopy {
  /** The cluster format version that its state may depend on. */
  readonly formats: number;
}

export interface CheckpointLoaded {
  readonly kind: 'checkpointLoaded';
  readonly attempt: number;
  /** Null if the store is empty, or the load has failed. */
  readonly found: CheckpointInfo | null;
  readonly problem: string | null;
}

/**
 * The result of saving a checkpoint. `conflict`: the store has a newer checkpoint, or a later record of the journal than was
 * loaded.
 */
export type SaveOutcome = 'saved' | 'conflict' | 'failed';

export type Input =
  | { readonly kind: 'tick'; readonly facts: Facts }
  /** The result of a discovery lookup; empty if the lookup failed. */
  | {
      readonly kind: 'listed';
      readonly addresses: readonly string[];
      /** The answer has a length at which some resolvers leave out further records. */
      readonly mayBeCapped?: boolean;
    }
  | { readonly kind: 'status'; readonly status: InstanceStatus }
  | ProbeResult
  | HolderChecked
  | CheckpointLoaded
  | { readonly kind: 'claimed'; readonly plan: BootstrapPlan; readonly outcome: SaveOutcome }
  | StateEvent
  | { readonly kind: 'confirmed'; readonly rival: number }
  /** The cluster has removed the replica. */
  | { readonly kind: 'removed' }
  | { readonly kind: 'leave' };

export interface BootstrapPlan {
  readonly cluster: number;
  /** The first log index: higher than every index and fencing token of earlier clusters. */
  readonly index: LogIndex;
  readonly voters: ReadonlyMap<NodeId, MemberRecord>;
  /** The cluster format version. */
  readonly formats: number;
  /** The source of the first state: the instance itself, the checkpoint that it loaded, or nothing after a loss. */
  readonly source: 'memory' | 'checkpoint' | 'lost';
  /** With a store, the locks that are held stay valid. */
  readonly hasStore: boolean;
}

export type RestartReason = 'refused' | 'removed' | 'lost' | 'stopped' | 'yielded' | 'replaced';

export type Effect =
  | { readonly kind: 'tickWithin'; readonly ms: number }
  | { readonly kind: 'lookUp' }
  | { readonly kind: 'probe'; readonly address: string }
  | { readonly kind: 'checkHolder'; readonly holder: Holder }
  /** Stop the replica at once, and start an empty one. `isStored`: the journal has all that the replica applied, so locks stay valid. */
  | { readonly kind: 'restart'; readonly reason: RestartReason; readonly isStored: boolean }
  /** The checkpoint's state is needed only if it is newer than `ownIndex`. */
  | { readonly kind: 'loadCheckpoint'; readonly attempt: number; readonly ownIndex: LogIndex }
  /** Append the new cluster's fence, unless the journal has changed since the load (J2). */
  | { readonly kind: 'claim'; readonly plan: BootstrapPlan }
  /** Bootstrap a cluster: restart the replica with the plan's state as the first snapshot. */
  | { readonly kind: 'bootstrap'; readonly plan: BootstrapPlan }
  | Proposal
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /** Let the current locks expire, and issue only fencing tokens above this one. */
  | { readonly kind: 'raiseTokens'; readonly above: number }
  /** Have a majority confirm the leader. */
  | { readonly kind: 'confirm'; readonly rival: number }
  /** Alert the operator that another cluster of this service is running. */
  | { readonly kind: 'alarm'; readonly rival: InstanceStatus; readonly yields: boolean }
  /** Alert the operator that the cluster runs without these listed addresses, which refuse connections. */
  | { readonly kind: 'leftOut'; readonly addresses: readonly string[] }
  /** Alert the operator that an instance can't read the cluster's format, and is not admitted. */
  | { readonly kind: 'outdated'; readonly address: string; readonly formats: number }
  /** The instance may shut down. `isRemoved`: its cluster goes on without it. */
  | { readonly kind: 'left'; readonly isRemoved: boolean };

/** The reason why an instance is not part of a working cluster. */
export type WaitReason =
  | { readonly code: 'entering' | 'founding' | 'journal' }
  | {
      readonly code:
        | 'unlisted'
        | 'unlistedCluster'
        | 'oldCluster'
        | 'noJournal'
        | 'disagree'
        | 'voters';
      readonly addresses: readonly string[];
    }
  | {
      readonly code: 'tooFew';
      readonly addresses: readonly string[];
      readonly refusing: readonly string[];
    }
  | { readonly code: 'lease'; readonly lease: LeaseWait; readonly refusing: readonly string[] }
  | { readonly code: 'checkpoint'; readonly address: string; readonly problem: string }
  | {
      readonly code: 'noAnswer';
      readonly addresses: readonly string[];
      readonly problem: string | null;
    };
