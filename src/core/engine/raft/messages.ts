// All messages between nodes, as one union with a separate shape for each kind. The codec in wire/ covers exactly
// these.

import type {
  ConfigChange,
  Entry,
  LogId,
  LogIndex,
  Mark,
  NodeId,
  Proposal,
  SnapshotMeta,
  Term,
} from './types.ts';

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's currentTerm, except in a pre-vote request and its grant: the term asked about. */
  readonly term: Term;
}

/** RequestVote (Figure 2), and its PreVote variant (§9.6). */
export interface VoteRequest extends Envelope {
  readonly kind: 'voteRequest';
  readonly preVote: boolean;
  /** Set by a leadership transfer: the receiver answers although it hears a leader (§4.2.3). */
  readonly transfer: boolean;
  readonly last: LogId;
}

export interface VoteReply extends Envelope {
  readonly kind: 'voteReply';
  readonly preVote: boolean;
  readonly granted: boolean;
}

/** AppendEntries (Figure 2). Without entries it is a heartbeat and a probe at once. */
export interface AppendRequest extends Envelope {
  readonly kind: 'append';
  readonly prev: LogId;
  readonly entries: readonly Entry[];
  readonly leaderCommit: LogIndex;
  /**
   * The highest index that the receiver has acknowledged to the sender in this term; 0 if none. A receiver that holds
   * less has lost data (extensions/evidence.ts).
   */
  readonly acknowledged: LogIndex;
  /** Echoed by the reply. Confirms leadership for reads that began before it was sent (§6.4). */
  readonly round: number;
  /** The marks of the sender's log from `acknowledged` on, mostly just its own; all after a link failure (extensions/divergence.ts). */
  readonly marks?: readonly Mark[];
  /** Set if the sender may serve lease reads. Its followers then ignore the input `gone`. */
  readonly mayHoldLease?: true;
}

export interface AppendAccepted extends Envelope {
  readonly kind: 'appendAccepted';
  /** The sender's log is durable and equal to the leader's up to and including this index. */
  readonly match: LogIndex;
  readonly round: number;
  /**
   * The sender promises to vote for no other node for this long after the append arrived; 0 or omitted means no
   * promise. The leader's lease relies on it, and members may have different settings (§6.4.1).
   */
  readonly patienceMs?: number;
  /** The sender has lost its state machine's state, and asks for a snapshot. */
  readonly lacksState?: boolean;
  /** The longest interval of heartbeats that the sender accepts at rest. If omitted, it needs the usual ones. */
  readonly restMs?: number;
}

export interface AppendRejected extends Envelope {
  readonly kind: 'appendRejected';
  /** `prev.index` of the rejected request, by which a stale rejection is recognized. */
  readonly rejected: LogIndex;
  /**
   * A hint for the leader's next attempt: the term of the conflicting entry and the first index of that term; or term 0
   * and the index after the last entry, if the log is too short (§5.3).
   */
  readonly hint: LogId;
  readonly round: number;
  /**
   * The sender has halted, because its history diverges from this index on. Set and read by drivers, not by the core.
   */
  readonly divergedAt?: LogIndex;
}

/** InstallSnapshot (Figure 13), one chunk. */
export interface SnapshotRequest extends Envelope {
  readonly kind: 'snapshot';
  readonly meta: SnapshotMeta;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly done: boolean;
  readonly round: number;
  /** The sender's leadership marks, as in AppendRequest. */
  readonly marks?: readonly Mark[];
}

export interface SnapshotReply extends Envelope {
  readonly kind: 'snapshotReply';
  readonly lastIndex: LogIndex;
  /** The offset of the next byte that the follower wants; or INSTALLED, or UNUSABLE (snapshot.ts). */
  readonly next: number;
  readonly round: number;
}

/** The leader asks its successor to campaign at once (§3.10). */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeoutNow';
}

/** Proposals that a follower forwards to the leader. They are never retransmitted. */
export interface ForwardProposals extends Envelope {
  readonly kind: 'forward';
  /** Chosen by the sender; names the batch in the receipt. */
  readonly batch: number;
  readonly proposals: readonly Proposal[];
}

/**
 * The result of a forwarded batch. Sent before the entries themselves, on the same ordered link. A `first.index` of 0
 * means that nothing was appended and nothing ever will be.
 */
export interface ForwardReceipt extends Envelope {
  readonly kind: 'forwardReceipt';
  readonly batch: number;
  readonly first: LogId;
  readonly refusal: RefusalReason | null;
}

/** A follower asks for the leader's commit index (§6.4). */
export interface ReadIndexRequest extends Envelope {
  readonly kind: 'readIndex';
  readonly read: number;
  /** The sender asks for a read lease. Set and read by drivers, not by the core. */
  readonly wantsLease?: true;
}

/**
 * The reply to a ReadIndexRequest. An `index` of -1 means that the sender can't confirm it: retry with a new number.
 */
export interface ReadIndexReply extends Envelope {
  readonly kind: 'readIndexReply';
  readonly read: number;
  readonly index: LogIndex;
  /** The sender grants a read lease. Set and read by drivers, not by the core. */
  readonly grantsLease?: true;
}

/** A follower hands an operator's membership change to the leader. */
export interface ForwardChange extends Envelope {
  readonly kind: 'forwardChange';
  readonly batch: number;
  readonly changes: readonly ConfigChange[];
  readonly data: Uint8Array;
  /** Compare-and-set on the configuration; -1 takes any. */
  readonly expectedConfigIndex: LogIndex;
}

export type Message =
  | VoteRequest
  | VoteReply
  | AppendRequest
  | AppendAccepted
  | AppendRejected
  | SnapshotRequest
  | SnapshotReply
  | TimeoutNow
  | ForwardProposals
  | ForwardReceipt
  | ForwardChange
  | ReadIndexRequest
  | ReadIndexReply;

/** Why a proposal, a change or a transfer was refused: nothing was appended, nothing will be. */
export type RefusalReason =
  | 'noLeader'
  | 'notLeader'
  | 'overloaded'
  | 'transferring'
  | 'tooLarge'
  | 'changeInProgress'
  | 'notReady'
  | 'configMismatch'
  | 'invalidChange'
  | 'learnerBehind'
  | 'stopped';
