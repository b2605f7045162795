// The data types of the core: ids, entries, configurations and persistent state. They are plain data, so that every
// layer (disk, wire, simulator, playground) can use them without importing the algorithm.

/** A Raft term. Like indexes and node ids, it is a safe integer: 64-bit ids from outside are narrowed before they come here. */
export type Term = number;
export type LogIndex = number;
export type NodeId = number;
/** The `index` of the entry that opened the session, plus that entry's `session` (dissertation §6.3); 0 means no session. */
export type SessionId = number;

/** The index and term of a log entry. */
export interface LogId {
  readonly term: Term;
  readonly index: LogIndex;
}

export const NO_NODE: NodeId = 0;
export const ORIGIN: LogId = { term: 0, index: 0 };
export const NO_DATA: Uint8Array = new Uint8Array(0);

/**
 * The kind of a log entry.
 * - `command`: a client's bytes, given to the state machine.
 * - `noop`: opens a term (dissertation §6.4); its data is empty, or the leadership's mark.
 * - `config`: carries a whole configuration, in force as soon as it is in the log (§4.1).
 * - `openSession`, `closeSession`: begin and end a client session (§6.3).
 */
export type EntryKind = 'command' | 'noop' | 'config' | 'openSession' | 'closeSession';

/** One log entry. All fields are always present, so that every entry has the same hidden class. */
export interface Entry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
  /** The session that repeats of this command are recognized by; 0 when there is none. */
  readonly session: SessionId;
  /** The command's number in its session, counted from 1; 0 when there is no session. */
  readonly sequence: number;
  /** Only entries of kind `config` have one. */
  readonly config: Configuration | null;
}

/** A client's request, before the leader has assigned it an index and term. */
export interface Proposal {
  readonly kind: 'command' | 'openSession' | 'closeSession';
  readonly data: Uint8Array;
  readonly session: SessionId;
  readonly sequence: number;
}

/**
 * The members. `voters` is the incoming half; `outgoing` is empty unless the configuration is joint
 * (§4.3), and then every decision needs a majority of both halves.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  /** Receive the log, never counted. Disjoint from both halves. */
  readonly learners: readonly NodeId[];
  /** Voters of the outgoing half that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[];
}

/** One part of a membership change. `addVoter` of a learner promotes it. */
export type ConfigChange =
  | { readonly kind: 'addVoter'; readonly node: NodeId }
  | { readonly kind: 'addLearner'; readonly node: NodeId }
  | { readonly kind: 'remove'; readonly node: NodeId };

/** The state of Figure 2 that is persisted beside the log, before any message that depends on it is sent. */
export interface HardState {
  readonly currentTerm: Term;
  /** NO_NODE while this term's vote is not given. */
  readonly votedFor: NodeId;
  /** A hint that shortens recovery; losing it is harmless. */
  readonly commitIndex: LogIndex;
}

/** A leadership mark: the position of the entry in which a leader wrote it, and its random value (extensions/marks.ts). */
export interface Mark extends LogId {
  readonly value: number;
}

/** What identifies the committed prefix of a log. The marks may reach beyond it. */
export interface History {
  readonly commitIndex: LogIndex;
  readonly marks: readonly Mark[];
}

/** What the intact files of a damaged replica show. Damage only removes facts from it. */
export interface PartialHistory {
  /** Entries that are certainly committed, in any order. */
  readonly committed: readonly LogId[];
  /** Leadership marks in any order, committed or not. */
  readonly marks: readonly Mark[];
  /** The data of configuration entries, which names the cluster. */
  readonly books: readonly Uint8Array[];
}

/** Which prefix of the log a snapshot replaces, and the configuration at that point. */
export interface SnapshotMeta {
  readonly last: LogId;
  readonly config: Configuration;
  /** The index of the configuration entry in force at `last`. */
  readonly configIndex: LogIndex;
  /** The newest marks up to `last`, without a gap; left out when there are none. */
  readonly marks?: readonly Mark[];
}

/** The state that storage recovers for a restarted node. */
export interface PersistentState {
  readonly hardState: HardState;
  /** The newest durable snapshot, or at a first start the initial configuration at index 0. */
  readonly snapshot: SnapshotMeta;
  /** Consecutive, the first one right after or within the snapshot's prefix. */
  readonly entries: readonly Entry[];
}
