// What the core has to tell an operator, as codes with their facts. replica/members/texts.ts makes the sentences.

import type { NodeId } from '../raft/types.ts';
import type { PeerAddress } from '../wire/introduction.ts';

type Ids = readonly NodeId[];

/** Why a node takes no part in a working cluster. */
export type Wait =
  /** The cluster has a place for this node, and needs a leader to let it in. */
  | { readonly code: 'expected'; readonly members: Ids }
  | { readonly code: 'notAdded'; readonly members: Ids }
  /** This node seems to be removed, but that is not certain enough for it to end. */
  | { readonly code: 'leftOut' }
  /** This node was a member and has lost its data; the operator has to replace it. */
  | { readonly code: 'notReplaced'; readonly members: Ids }
  /** The same, but nothing can be done before a majority runs, or the leader takes it back by itself. */
  | { readonly code: 'dataGone'; readonly members: Ids; readonly returns: boolean }
  | { readonly code: 'noAnswer'; readonly peers: readonly SilentPeer[]; readonly goal: Goal }
  | { readonly code: 'allStatesLost' }
  | { readonly code: 'noCluster' }
  /** `theirs` is empty when the peer was started to join. */
  | {
      readonly code: 'otherFounders';
      readonly peer: NodeId;
      readonly theirs: Ids;
      readonly own: Ids;
    }
  | { readonly code: 'founding'; readonly founder: NodeId }
  | { readonly code: 'quorumWiped'; readonly wiped: Ids }
  /** `peer` works in a recovered cluster, which expects this node back without data. */
  | { readonly code: 'awaitedElsewhere'; readonly peer: NodeId }
  /** A cluster that was recovered from the data of `source` has replaced this one. */
  | {
      readonly code: 'replaced';
      readonly source: NodeId;
      readonly toldBy: NodeId;
      readonly isOnDisk: boolean;
    };

/** What a node without an address book asks its peers for. */
export type Goal = 'found' | 'join' | 'regainState';

export interface SilentPeer extends PeerAddress {
  /** The error of the transport, or the other node that answers there. Null before the first answer. */
  readonly problem: string | NodeId | null;
}

export type Notice =
  | { readonly code: 'founds' | 'entered'; readonly members: Ids }
  /** A cluster is founded where this node has seen another one, of these members. */
  | { readonly code: 'clusterLost'; readonly members: Ids }
  | { readonly code: 'waits'; readonly wait: Wait }
  | { readonly code: 'runsTwice' }
  | SplitNotice;

/** Two clusters with the same past both accept writes. */
export type SplitNotice =
  | { readonly code: 'recoveredClusterRuns'; readonly source: NodeId }
  | { readonly code: 'oldClusterRuns'; readonly source: NodeId; readonly peer: NodeId }
  /** The cluster of this former member does not list the source: it is an old one, or an unrelated one. */
  | { readonly code: 'worksElsewhere'; readonly peer: NodeId }
  | { readonly code: 'recoveredTwice'; readonly peer: NodeId };
