// The contract between the members' core and its host: inputs go in through step(), effects come out of ready().
//
//   core.step(input, facts); for (const effect of core.ready()) perform(effect);
//
// Effects are performed in order. A `probe` comes back as `answered`, a `setTimer` as `timer`, and a `propose` that
// succeeds as `appended` and `applied`. The core never calls its host.

import type { Random } from '../base/clock.ts';
import type {
  ConfigChange,
  Configuration,
  History,
  LogIndex,
  NodeId,
} from '../engine/raft/types.ts';
import type { HelloRefusal } from '../engine/wire/handshake.ts';
import type { Introduction, Origin, PeerAddress } from '../engine/wire/introduction.ts';
import type { ConfigEntry } from './address-book.ts';
import type { LineageChoices, LineageRecord } from './lineage.ts';
import type { LocationProblem, Notice } from './notices.ts';
import type { ChosenBackup, NoChoice } from './start/choose-backup.ts';

export interface MembersSettings {
  readonly id: NodeId;
  /** The replica id: a random number created with the data directory. */
  readonly birth: number;
  /** Chosen by the operator, to keep new clusters apart. */
  readonly clusterId: number;
  /** This node's advertised address. If empty, its address in the address book is used. */
  readonly address: string;
  /** The initial members of a new cluster. Later, fallback addresses for finding a missing member. */
  readonly peers: readonly PeerAddress[];
  /** The node never bootstraps a cluster: it waits until a running cluster adds it. */
  readonly join: boolean;
  /** If its data is lost, the node asks to rejoin in place of its former replica. */
  readonly returns: boolean;
  /** A cluster that has no leader for this long counts as not working. */
  readonly requestTimeoutMs: number;
  /** The leader finishes an upgrade once all members run the new release; else the operator does. */
  readonly finishesUpgrades: boolean;
  /** The node keeps every leader from finishing an upgrade, and bootstraps in the previous format. Default false. */
  readonly holdsUpgrade?: boolean;
  /** False for a node that can't probe its peers, or is never added again with the same data. */
  readonly confirmsRemoval: boolean;
  /** The node has a backup location, which records replaced clusters (successor-check.ts). Default false. */
  readonly hasBackupLocation?: boolean;
  /** The location stores no records, and loads its newest backup in their place. So it is not watched. Default false. */
  readonly storesNoRecords?: boolean | undefined;
  readonly choices?: LineageChoices | undefined;
  /** The history id in the applied state, if the cluster has taken a new one (histories.ts). */
  readonly historyId?: ((cluster: number) => number | undefined) | undefined;
  /** The log holds a restored backup and nothing else. Default false. */
  readonly holdsOnlyBackup?: boolean;
  /** A new cluster starts from a backup in that location (restore.ts). Default false. */
  readonly restores?: boolean;
  /** The name of existing data with which a new cluster starts, in place of an empty one. */
  readonly imports?: string | undefined;
  /** The node never takes part in the bootstrap of an empty cluster. Default false. */
  readonly refusesEmpty?: boolean;
  /** Turns automatic membership on (auto-members.ts): the addresses of all members, including `address`. */
  readonly declares?: readonly string[] | undefined;
  readonly random: Random;
}

/** The host's state at the time of a step. */
export interface Facts {
  /** Monotonic milliseconds. */
  readonly now: number;
  /** NO_NODE while none is known. */
  readonly leader: NodeId;
  readonly isLeader: boolean;
  readonly links: readonly Link[];
  /** Undefined until the log is read. */
  readonly history?: History | undefined;
  /** Set for an instance whose store can serve standbys. */
  readonly standbys?: StandbyReleases | undefined;
}

/** The standbys for which an upgrade waits. They are no members, so only the leader hears of them. */
export interface StandbyReleases {
  /** False until the leader has listened long enough to have heard every standby. */
  readonly isComplete: boolean;
  readonly behind: readonly NodeId[];
  readonly holding: readonly NodeId[];
}

export interface Link extends PeerAddress {
  readonly state: 'connecting' | 'connected' | 'refused';
  /** When that state began. */
  readonly since: number;
}

/** The persistent state at startup. */
export interface StoredState {
  /** The configuration of the state machine, then those of the log. Empty in a new directory. */
  readonly configs: readonly ConfigEntry[];
  readonly appliedIndex: LogIndex;
  readonly commitIndex: LogIndex;
  /** The state is lost, and with it the address book of the first configuration (docs/adr/0020). */
  readonly lacksState: boolean;
  readonly recovery: RecoveryRecord | null;
}

/** The record that a recovered cluster has replaced the cluster `of`. */
export interface RecoveryRecord extends Origin {
  readonly of: number;
}

/** The result of a probe: the node that answered at an address, or why none did. */
export type Answer =
  | { readonly problem: string; readonly isOtherCluster?: boolean }
  | {
      readonly problem: null;
      readonly node: NodeId;
      readonly introduction: Introduction;
      /** Set when the node has not proved its id. */
      readonly doubt?: string | null;
    };

/** The backup to restore. `name` describes it in messages. */
export type BackupLookup =
  | { readonly kind: 'none' }
  | ({ readonly kind: 'found'; readonly checksum: string; readonly name: string } & ChosenBackup)
  | ({ readonly kind: 'undecided' } & NoChoice)
  | ({ readonly kind: 'unreadable' } & LocationProblem)
  /** There is no backup, and loading the data to import has failed. */
  | { readonly kind: 'importFailed'; readonly problem: string };

/**
 * The result of reading and writing the lineage records. `records` is null if they could not be read. `problem` is also set
 * if writing this cluster's record failed.
 */
export interface RecordsResult {
  readonly records: readonly LineageRecord[] | null;
  readonly problem: string | null;
}

/**
 * The change to make to this cluster's lineage record. `overSuccessors`: the record replaces the clusters that have replaced
 * this cluster's id.
 */
export type RecordWrite =
  | 'nothing'
  | 'ifMissing'
  | 'overSuccessors'
  | { readonly contests: readonly number[] }
  /** This member runs, although the record says that it has stopped. */
  | { readonly running: NodeId };

export type TimerName = 'tick' | 'removal';

export type Input =
  | { readonly kind: 'started'; readonly stored: StoredState }
  | { readonly kind: 'timer'; readonly timer: TimerName }
  /** A handshake took place; `refusal` is why the peer rejects this node. */
  | {
      readonly kind: 'handshake';
      readonly peer: NodeId;
      readonly theirs: Introduction;
      readonly refusal: HelloRefusal | null;
    }
  | { readonly kind: 'answered'; readonly asked: PeerAddress; readonly answer: Answer }
  /** A configuration entered the log, or came with a snapshot. */
  | { readonly kind: 'appended' | 'restored'; readonly entry: ConfigEntry }
  | { readonly kind: 'applied'; readonly index: LogIndex }
  /** The log has no configuration after this index: a new leader may have overwritten some. */
  | { readonly kind: 'truncated'; readonly after: LogIndex }
  | { readonly kind: 'barrierEnded'; readonly passed: boolean }
  | { readonly kind: 'backupFound'; readonly lookup: BackupLookup }
  | { readonly kind: 'backupLoaded'; readonly problem: string | null }
  | { readonly kind: 'recordsExchanged'; readonly result: RecordsResult }
  /** Needed only while `awaitsLeader`: the next tick could miss a leader that stops right after. */
  | { readonly kind: 'leaderSeen' }
  | { readonly kind: 'stopped' };

export type Effect =
  /** Replaces the timer of that name. */
  | { readonly kind: 'setTimer'; readonly timer: TimerName; readonly ms: number }
  /** Keep links to these peers and to no others. */
  | { readonly kind: 'dial'; readonly peers: readonly PeerAddress[] }
  /** Probe the peer's address to learn which node listens there. */
  | { readonly kind: 'probe'; readonly peer: PeerAddress }
  /** Bootstrap the cluster: write the first entry of the log. */
  | { readonly kind: 'bootstrap'; readonly config: Configuration; readonly data: Uint8Array }
  /** Choose and verify a backup. Comes back as `backupFound`. */
  | { readonly kind: 'findBackup' }
  /** Write the backup as a temporary snapshot with this configuration. Comes back as `backupLoaded`. */
  | {
      readonly kind: 'loadBackup';
      readonly id: string;
      readonly checksum: string;
      readonly config: Configuration;
      readonly data: Uint8Array;
    }
  /** Make the loaded snapshot the beginning of the log. Comes back as `restored`, once that is durable. */
  | { readonly kind: 'installBackup' }
  /** Cancel `findBackup` or `loadBackup`, which then does not come back, and remove the temporary snapshot. */
  | { readonly kind: 'discardBackup' }
  /** Read the lineage records, and perhaps write this cluster's. Comes back as `recordsExchanged`, unless it hangs. */
  | { readonly kind: 'exchangeRecords'; readonly writes: RecordWrite }
  /** From now on the node may start elections. A sole voter starts one at once. */
  | { readonly kind: 'becomeEligible' }
  | { readonly kind: 'campaign' }
  /** While it abstains, the node neither votes nor can be elected. */
  | { readonly kind: 'abstain'; readonly abstains: boolean }
  | Proposal
  /** Wait, as a linearizable read does, until all that is committed is applied. Comes back as `barrierEnded`. */
  | { readonly kind: 'barrier' }
  /** Persist the recovery record for the next start; null deletes it. */
  | { readonly kind: 'persistRecovery'; readonly recovery: RecoveryRecord | null }
  | { readonly kind: 'notify'; readonly notice: Notice }
  /** The node is removed, but does not stop yet: answer the calls that requested its removal. */
  | { readonly kind: 'endDelayed' }
  /** Stop the node: its own log, or a peer, says that it is no longer a member. */
  | { readonly kind: 'removed'; readonly by: 'log' | 'peer' }
  /** Stop the node for good: the peer that reports its removal has committed other entries, from `index` on. */
  | { readonly kind: 'diverged'; readonly index: LogIndex; readonly peerAddress: string }
  /** Stop the node for good: `peer` belongs to a cluster that was recovered from the same replica before. */
  | { readonly kind: 'recoveredAgain'; readonly peer: NodeId }
  /** Stop the node: its state machine and its log belong to different clusters. */
  | { readonly kind: 'foreignState' };

/** A configuration change to propose. A rejection need not be reported: the next tick proposes it again. */
export interface Proposal {
  readonly kind: 'propose';
  readonly changes: readonly ConfigChange[];
  readonly data: Uint8Array;
  readonly expectedConfigIndex: LogIndex;
}
