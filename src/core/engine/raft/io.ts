// The contract between the core and its driver: inputs go in through step(), a Ready comes out.
//
//   loop: step(inputs that are here) ... while (ready = raft.ready())
//     1. make ready.entries, ready.hardState and ready.snapshot durable, in the order of the Readys
//     2. send ready.messages at once, without waiting for 1
//     3. send ready.afterPersist once 1 is done for this Ready and all before it,
//        and step({kind: 'persisted', ready: number})
//     4. apply ready.committed in order, answer the clients, step({kind: 'applied', index})
//     5. if ready.halt says so, stop for good: nothing else is in that Ready, and none follows
//
// Several Readys may be in flight. A failed write stops the node: `persisted` never comes.

import type { Message, RefusalReason } from './messages.ts';
import type {
  ConfigChange,
  Configuration,
  Entry,
  HardState,
  LogId,
  LogIndex,
  NodeId,
  Proposal,
  SnapshotMeta,
  Term,
} from './types.ts';

/** Everything that can happen to a replica. Equal inputs in equal order give equal Readys. */
export type Input =
  /**
   * `missed`: the ticks that passed before this one while the process was paused. They count towards the expiry of
   * leases, but not towards election timeouts, because the leader's messages were delayed just as long.
   */
  | { readonly kind: 'tick'; readonly missed?: number }
  /** The machine and its clock may have been suspended, so all earlier leases are void. */
  | { readonly kind: 'suspended' }
  | { readonly kind: 'receive'; readonly message: Message }
  | { readonly kind: 'propose'; readonly batch: number; readonly proposals: readonly Proposal[] }
  | {
      readonly kind: 'changeMembership';
      readonly batch: number;
      readonly changes: readonly ConfigChange[];
      readonly data: Uint8Array;
      readonly expectedConfigIndex: LogIndex;
    }
  /**
   * Bootstraps a cluster: an empty replica writes the first configuration entry, which is the same in the log of every
   * initial member. The caller must know that all of them are empty.
   */
  | { readonly kind: 'found'; readonly config: Configuration; readonly data: Uint8Array }
  /**
   * Bootstraps a cluster from a complete snapshot file of term 1. Only one initial member does this; the others stay
   * empty and receive the snapshot. The caller must know that all of them are empty.
   */
  | { readonly kind: 'foundFrom'; readonly meta: SnapshotMeta }
  /**
   * From now on this replica writes `value` as its leadership mark (extensions/marks.ts): a safe integer above 0, chosen at random
   * for each start. All members must preserve the marks in messages and snapshots.
   */
  | { readonly kind: 'useMark'; readonly value: number }
  /** While it is not eligible, this replica starts no election. It still votes and follows. */
  | { readonly kind: 'eligible'; readonly isEligible: boolean }
  /**
   * A quarantined replica has an intact log but a wrong state. It sends no snapshots, and leads only to hand over entries
   * that the other voters lack. It still votes and follows.
   */
  | { readonly kind: 'quarantine'; readonly isQuarantined: boolean }
  /**
   * Asks the leader for a snapshot that reaches `index`, as if the state were lost; 0 withdraws the request. The host must
   * apply nothing from `index` on meanwhile. The committed entries after the snapshot are handed out again.
   */
  | { readonly kind: 'wantSnapshot'; readonly index: LogIndex }
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /** `read` must be a new number at each attempt; a retry under an old number could get an old answer. */
  | { readonly kind: 'readIndex'; readonly read: number }
  | { readonly kind: 'campaign' }
  /** With `commitsTravelAlong`: sends the commit index to followers that do not know it up to `index`. */
  | { readonly kind: 'tellCommit'; readonly index: LogIndex }
  | { readonly kind: 'persisted'; readonly ready: number }
  | { readonly kind: 'applied'; readonly index: LogIndex }
  /** The state machine's state at `meta.last` is safe: the log before it may be compacted. */
  | {
      readonly kind: 'snapshotTaken';
      readonly meta: SnapshotMeta;
      /** No trailing entries are kept up to this index, except those that a responsive follower still needs. */
      readonly obsoleteIndex?: LogIndex;
    }
  /** Bytes for a `snapshotReads` request. */
  | {
      readonly kind: 'snapshotChunk';
      readonly to: NodeId;
      readonly meta: SnapshotMeta;
      readonly offset: number;
      readonly data: Uint8Array;
      readonly done: boolean;
    }
  /**
   * A `snapshotWrites` chunk was written, or was skipped because the file ends at another offset. With `done` the file
   * is complete, durable and has a valid checksum. If `ok` is false the bytes are damaged, and the sender must make a
   * new file.
   */
  | {
      readonly kind: 'snapshotWritten';
      readonly from: NodeId;
      readonly meta: SnapshotMeta;
      /** The end of the file, which is the offset of the next chunk to send. */
      readonly next: number;
      readonly done: boolean;
      readonly ok: boolean;
    }
  /** A large message from or to this peer is making progress; heartbeats and replies are queued behind it. */
  | { readonly kind: 'moving'; readonly peer: NodeId }
  /** The driver could not send to or has lost the link to this peer. */
  | { readonly kind: 'unreachable'; readonly peer: NodeId }
  /**
   * A hint that this peer's process has ended. If it was the leader, this replica asks for pre-votes at once. A false hint
   * is safe, but `leadsNow()` can then be true on two replicas. Ignored without preVote, and with lease reads.
   */
  | { readonly kind: 'gone'; readonly peer: NodeId };

/** The result of a proposal batch: its position in the log, or why it was refused. */
export interface Receipt {
  readonly batch: number;
  /** The position of the batch's first entry; the others follow it. Null when refused. */
  readonly first: LogId | null;
  readonly refusal: RefusalReason | null;
}

/**
 * The answer to a request for a read index. The read may be served once the state machine has applied `index`. If that is
 * null, the driver must ask again.
 */
export interface ReadState {
  readonly read: number;
  readonly index: LogIndex | null;
}

/** Asks the driver to read a snapshot chunk, and step it in as `snapshotChunk`. */
export interface SnapshotRead {
  readonly to: NodeId;
  /** The snapshot being sent; null asks for the newest there is. */
  readonly meta: SnapshotMeta | null;
  readonly offset: number;
  /** The follower found the file of `meta` damaged: send a new snapshot, and never this file again. */
  readonly afresh: boolean;
}

/**
 * Asks the driver to write a received chunk into this sender's partial snapshot file (offset 0 restarts it), and step
 * `snapshotWritten`. Not covered by `persisted`.
 */
export interface SnapshotWrite {
  readonly from: NodeId;
  readonly meta: SnapshotMeta;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly done: boolean;
}

/**
 * Evidence that one of Raft's assumptions was violated. The replica stops: it neither votes nor acknowledges.
 * - `lostEntries`: it acknowledged entries up to `acknowledged` to `leader`, and no longer has them all;
 * - `lostTerm`: it acknowledged entries in `term`, and restarted with an earlier term;
 * - `twoLeaders`: `leader` and `other` both lead `term`, so some node voted twice;
 * - `diverged`: its log and that of `leader` have different histories.
 */
export type Halt =
  | Divergence
  | {
      readonly kind: 'lostEntries';
      readonly leader: NodeId;
      readonly term: Term;
      readonly acknowledged: LogIndex;
      /** Where the local log ends; not below `acknowledged` if it holds other entries there. */
      readonly last: LogId;
    }
  | {
      readonly kind: 'lostTerm';
      readonly leader: NodeId;
      readonly term: Term;
      readonly acknowledged: LogIndex;
      readonly ownTerm: Term;
    }
  | {
      readonly kind: 'twoLeaders';
      readonly leader: NodeId;
      readonly other: NodeId;
      readonly term: Term;
    };

export interface Divergence {
  readonly kind: 'diverged';
  readonly leader: NodeId;
  readonly term: Term;
  /** The first entry that is known to differ. */
  readonly index: LogIndex;
  readonly own: Writer;
  readonly theirs: Writer;
  readonly commitIndex: LogIndex;
  readonly last: LogId;
}

/** The leadership that wrote an entry; `mark` is 0 when it is not known. */
export interface Writer {
  readonly term: Term;
  readonly mark: number;
}

/** The effects that the core asks of its driver since the previous Ready. */
export interface Ready {
  /** The sequence number of this Ready, from 1. Pass it back in `persisted`. */
  readonly number: number;
  /** Null when unchanged. */
  readonly hardState: HardState | null;
  /** To append; the first one may overwrite a conflicting suffix of the stored log. */
  readonly entries: readonly Entry[];
  /** Chunks to write, in order. */
  readonly snapshotWrites: readonly SnapshotWrite[];
  /**
   * A received snapshot whose file is complete takes effect: record it in the log, which it
   * replaces (IS6, IS7), restore the state machine from it (IS8), step `applied` with its index,
   * and only then apply what follows. Null when there is none.
   */
  readonly snapshot: SnapshotMeta | null;
  readonly messages: readonly Message[];
  readonly afterPersist: readonly Message[];
  /** Entries that are committed and locally durable, to apply in order. */
  readonly committed: readonly Entry[];
  readonly receipts: readonly Receipt[];
  readonly reads: readonly ReadState[];
  readonly snapshotReads: readonly SnapshotRead[];
  /** True when any of hardState, entries, snapshot is to be made durable. */
  readonly mustPersist: boolean;
  /** The reason why the replica has halted; normally null. */
  readonly halt: Halt | null;
}
