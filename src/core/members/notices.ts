// Notices for the operator, as codes with their data. replica/members/texts.ts turns them into messages.

import type { Advice } from '../base/advice/advice.ts';
import type { NodeId } from '../engine/raft/types.ts';
import type { PeerAddress } from '../engine/wire/introduction.ts';
import type { LineageRecord, Voter } from './lineage.ts';
import type { NoChoice, StoredBackup } from './start/choose-backup.ts';

type Ids = readonly NodeId[];

/** The reason why a node is not part of a working cluster. */
export type WaitReason =
  /** This node is a pending member, and the cluster needs a leader to add it. */
  | { readonly code: 'expected'; readonly members: Ids }
  | { readonly code: 'notAdded'; readonly members: Ids }
  /** With automatic membership. `isOutdated`: the cluster has replaced the list with which this node was started. */
  | { readonly code: 'notAdmitted'; readonly members: Ids; readonly isOutdated: boolean }
  /** This node seems to have been removed, but that is not certain enough for it to stop. */
  | { readonly code: 'excluded' }
  /** This node was a member and has lost its data; the operator has to replace it. */
  | { readonly code: 'notReplaced'; readonly members: Ids }
  /** The data is lost too, but either a majority has to run first, or the leader re-adds the node automatically. */
  | { readonly code: 'dataGone'; readonly members: Ids; readonly returns: boolean }
  | { readonly code: 'noAnswer'; readonly peers: readonly SilentPeer[]; readonly goal: Goal }
  | { readonly code: 'allStatesLost' }
  | { readonly code: 'noCluster' }
  /** `theirs` is empty when the peer was started to join. */
  | {
      readonly code: 'differentInitialMembers';
      readonly peer: NodeId;
      readonly theirs: Ids;
      readonly own: Ids;
    }
  /** `peer` has data that it can't open, and asks to be replaced. */
  | { readonly code: 'peerNeedsRepair'; readonly peer: NodeId }
  | { readonly code: 'awaitingBootstrap'; readonly founder: NodeId }
  /** `peer` has joined a cluster and has received none of its state, and no member with data answers. */
  | { readonly code: 'joinedWithoutState'; readonly peer: NodeId }
  | RestoreWait
  | { readonly code: 'checkingSuccessors' | 'clusterIgnored' }
  /** The backup location records that these clusters have replaced this node's. */
  | { readonly code: 'superseded'; readonly successors: readonly LineageRecord[] }
  | MembersElsewhere
  | { readonly code: 'quorumWiped'; readonly wiped: Ids }
  /** `peer` is a member of a recovered cluster, which expects this node to rejoin without data. */
  | { readonly code: 'awaitedElsewhere'; readonly peer: NodeId }
  /** A cluster that was recovered from the data of `source` has replaced this one. */
  | {
      readonly code: 'replaced';
      readonly source: NodeId;
      readonly toldBy: NodeId;
      readonly isOnDisk: boolean;
    };

/** The reason why initial members that are all empty start no empty cluster. */
export type RestoreWait =
  | { readonly code: 'checkingBackup'; readonly node: NodeId }
  | ({ readonly code: 'backupUnreadable' } & LocationProblem)
  | ({ readonly code: 'backupUndecided' } & NoChoice)
  /** These voters of the backup are not declared, and may run with newer data. */
  | { readonly code: 'votersSilent'; readonly voters: readonly Voter[]; readonly backup: string }
  | { readonly code: 'peerBackupUnreadable'; readonly peer: NodeId }
  /** The checksums of the newest backups; null for a node that has none. */
  | {
      readonly code: 'backupsDiffer';
      readonly peer: NodeId;
      readonly theirs: string | null;
      readonly own: string | null;
    }
  /** `restores`: this node has a backup location, which is empty. */
  | { readonly code: 'emptyRefused'; readonly node: NodeId; readonly restores: boolean }
  | { readonly code: 'importFailed'; readonly problem: string }
  | { readonly code: 'peerImportFailed' | 'importsDiffer'; readonly peer: NodeId }
  | { readonly code: 'restoring'; readonly founder: NodeId; readonly backup: string };

export interface LocationProblem {
  readonly problem: string;
  /** The advice that `problem` ends with. */
  readonly advice?: readonly Advice[];
}

interface MembersElsewhere {
  readonly code: 'membersElsewhere';
  readonly addresses: readonly string[];
}

/** A problem that needs an operator, although the node works. */
export type Alarm =
  | MembersElsewhere
  | { readonly code: 'runsSuperseded'; readonly successors: readonly LineageRecord[] }
  | { readonly code: 'hasCopies' | 'isCopy'; readonly others: readonly LineageRecord[] }
  | {
      readonly code: 'forked';
      readonly history: number;
      /** The settings ignore this node's history, so its backups would not be restored. */
      readonly isIgnored: boolean;
      readonly rivals: readonly number[];
      /** The records of the histories that began at a fork. */
      readonly forks: readonly LineageRecord[];
    }
  | { readonly code: 'lineageUnrecorded'; readonly problem: string };

/** The reason why a node without an address book probes its peers. */
export type Goal = 'bootstrap' | 'join' | 'regainState';

export interface SilentPeer extends PeerAddress {
  /** The error of the transport, or the other node that answers there. Null before the first answer. */
  readonly problem: string | NodeId | null;
  /** The node at that address belongs to another cluster. */
  readonly isOtherCluster?: boolean;
}

export type Notice =
  | { readonly code: 'bootstrapping' | 'joined'; readonly members: Ids }
  /** A new cluster is bootstrapped although this node has seen another one, with these members. */
  | { readonly code: 'clusterLost'; readonly members: Ids }
  | { readonly code: 'waiting'; readonly wait: WaitReason }
  | { readonly code: 'duplicateProcess' }
  | { readonly code: 'alarm'; readonly alarm: Alarm }
  /** A node with automatic membership that declares only itself can't tell a first start from a lost volume. */
  | { readonly code: 'bootstrappingAlone' }
  | {
      readonly code: 'restoring';
      readonly members: Ids;
      readonly backup: string;
      readonly passedOver?: StoredBackup;
    }
  | { readonly code: 'importing'; readonly members: Ids; readonly source: string }
  /** A restore by hand has used the id of an earlier attempt, which these clusters had replaced. */
  | { readonly code: 'restoredAgain'; readonly replaced: readonly LineageRecord[] }
  /** The backup location is empty, so the new cluster is empty too. */
  | { readonly code: 'noBackup' }
  | DeclaredNotice
  | UpgradeNotice
  | SplitBrainNotice;

/** A notice about automatic membership (auto-members.ts). */
export type DeclaredNotice =
  | { readonly code: 'addingDeclared' | 'addingRetired'; readonly address: string }
  | { readonly code: 'removingUndeclared'; readonly node: NodeId };

/** A comparison of the members with the list in force. */
export interface Mismatch {
  /** The length of that list. */
  readonly declared: number;
  /** The declared addresses at which no member is connected. */
  readonly absent: readonly string[];
  readonly undeclared: Ids;
  readonly isOwnListInForce: boolean;
}

/** The reason why a member that has just started is not ready. */
export type DeclaredWait =
  { readonly code: 'listUnrecorded' } | { readonly code: 'removalsPending'; readonly members: Ids };

/** A notice from the leader of a cluster that finishes upgrades by itself. `nodes` keep it in the format `formats`. */
export type UpgradeNotice =
  | { readonly code: 'upgradeHeld' | 'upgradeWaits'; readonly formats: number; readonly nodes: Ids }
  | { readonly code: 'finishingUpgrade'; readonly formats: number };

/** Split brain: two clusters with a common history both accept writes. */
export type SplitBrainNotice =
  | { readonly code: 'recoveredClusterRuns'; readonly source: NodeId }
  | { readonly code: 'oldClusterRuns'; readonly source: NodeId; readonly peer: NodeId }
  /** The cluster of this former member does not list the source: it is an old one, or an unrelated one. */
  | { readonly code: 'worksElsewhere'; readonly peer: NodeId }
  | { readonly code: 'recoveredTwice'; readonly peer: NodeId };
