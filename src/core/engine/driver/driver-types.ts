// The options, events and reports of a driver.

import type { Wording } from '../../base/advice/wording.ts';
import type { Clock } from '../../base/clock.ts';
import type { KontikiError } from '../../base/errors.ts';
import type { LogLevel } from '../../base/log.ts';
import type { CommitLimit, RaftConfig } from '../raft/config.ts';
import type { LeaseView } from '../raft/extensions/lease-view.ts';
import type { Input, Ready } from '../raft/io.ts';
import type { RaftReport, RoleName } from '../raft/report.ts';
import type {
  Configuration,
  Entry,
  History,
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
  Term,
} from '../raft/types.ts';
import type { LogStore } from '../storage/log-store.ts';
import type { PeerLink, Transport } from '../wire/transport.ts';
import type { LeaseSettings } from './leases/read-leases.ts';
import type { Machine } from './machine.ts';

/** Receives the outcome of a proposal: exactly one call, once. An object, so that the hot path needs no closure. */
export interface ProposalSink {
  /** `result` is the machine's; the session's id for openSession; null for closeSession. */
  applied(result: unknown, index: LogIndex, term: Term): void;
  failed(error: KontikiError): void;
}

/** A sink for proposals whose outcome is not needed. */
export const IGNORING_SINK: ProposalSink = { applied() {}, failed() {} };

/** Receives the outcome of a read: exactly one call, once. */
export interface ReadSink {
  /** The state machine now includes all that was committed when the read was asked for. */
  ready(): void;
  failed(error: KontikiError): void;
}

/** The Raft core's interface to the driver. Tests substitute a scripted core. */
export interface RaftCore {
  step(input: Input): void;
  ready(): Ready | null;
  /** Whether ready() would return a Ready. */
  readonly hasReady: boolean;
  report(): RaftReport;
  /** The log entry at this index; undefined if it has been compacted. */
  entryAt(index: LogIndex): Entry | undefined;
  /** The current leader; NO_NODE if none is known. */
  readonly leader: NodeId;
  readonly isLeader: boolean;
  /** The commit index if a follower has not been sent it yet; otherwise 0. */
  readonly untoldCommit: LogIndex;
  /**
   * Whether this node leads and a quorum has confirmed it within an election timeout, counting `ticksPassed` more
   * ticks.
   */
  leadsNow(ticksPassed: number): boolean;
  readonly currentTerm: Term;
  readonly history?: History;
  /** @internal The number of ticks for which the driver may sleep; 1 if it is missing. */
  readonly quietTicks?: number;
  /** @internal Cheaper than report(). */
  readonly membership?: Configuration;
  /** @internal Needed for read leases. */
  readonly leaseView?: LeaseView;
}

export type CreateCore = (
  config: RaftConfig,
  state: PersistentState,
  appliedIndex: LogIndex,
) => RaftCore;

/** Encodes the replies of session commands, which are stored as bytes. Must be the same on every node. */
export interface ReplyCodec {
  encode(result: unknown): Uint8Array;
  decode(bytes: Uint8Array): unknown;
}

export interface DriverLimits {
  /** A proposal or read that waits longer fails. */
  readonly requestTimeoutMs: number;
  /** The maximum number of pending proposals, and of pending reads. Further calls fail as OVERLOADED. */
  readonly pendingMax: number;
  readonly pendingBytesMax: number;
  /** A snapshot is due after this many applied entries. */
  readonly snapshotCount: number;
  /** A snapshot is also due after this many bytes of log, or the size of the last snapshot if that is larger. */
  readonly snapshotBytes: number;
  readonly snapshotChunkBytes: number;
  /** After this much time spent applying in one turn, the rest waits for the next turn. */
  readonly applySliceMs: number;
  readonly applyEntriesMax: number;
  /** A node with more than this many bytes or entries committed but not applied accepts no more from its peers. */
  readonly applyBacklogBytesMax: number;
  readonly applyBacklogEntriesMax: number;
  /** Applying pauses while more than this many bytes wait in memory for the machine's own disk. */
  readonly machineBacklogBytesMax: number;
  /** Must be equal on all nodes: they evict the same session at the same log index. */
  readonly sessionsMax: number;
}

export const LIMITS: DriverLimits = {
  requestTimeoutMs: 5000,
  pendingMax: 50_000,
  pendingBytesMax: 128 * 1024 * 1024,
  snapshotCount: 100_000,
  snapshotBytes: 64 * 1024 * 1024,
  snapshotChunkBytes: 256 * 1024,
  applySliceMs: 2,
  applyEntriesMax: 128,
  applyBacklogBytesMax: 128 * 1024 * 1024,
  applyBacklogEntriesMax: Number.POSITIVE_INFINITY,
  machineBacklogBytesMax: 512 * 1024 * 1024,
  sessionsMax: 1024,
};

/** @internal The peers that a leader misses; empty on other nodes. */
export type AbsentPeers = ReadonlyMap<NodeId, Absence>;

/** @internal The way in which a peer is absent, and for how long. */
export interface Absence {
  /** The peer has closed its connections and opened no new one. Otherwise it has never answered this leader. */
  readonly isGone: boolean;
  /**
   * For a peer that is gone, the time since it closed its connections, or Infinity if its process is known to have ended.
   * For another, the time since the previous leader was last heard.
   */
  readonly ms: number;
}

/** The driver's events. All handlers are optional and called synchronously, so keep them short. */
export interface DriverEvents {
  /** `leader` is NO_NODE if none is known. */
  leaderChanged?(leader: NodeId, term: Term, role: RoleName): void;
  /** @internal A leader has become known or reachable, so calls that wait for a retry can be sent now. */
  leaderReached?(): void;
  /** @internal Also repeated on a leader, at least with each heartbeat, while a peer is absent. */
  presenceChanged?(absent: AbsentPeers): void;
  /** The first append since startup has arrived; its sender's log reached at least this index. */
  joined?(index: LogIndex): void;
  /** A configuration entry entered this node's log. It is in force, but a new leader may overwrite it. */
  configAppended?(entry: Entry): void;
  configApplied?(entry: Entry): void;
  /** Entries that are committed, in order, before the state machine has them. */
  committed?(entries: readonly Entry[]): void;
  /** The state was replaced by a snapshot. */
  restored?(meta: SnapshotMeta): void;
  /** The state machine can't apply the batch that ends at `index`, and the node keeps running. */
  stalled?(error: KontikiError, index: LogIndex): void;
  /** Commands that were applied, with their results, in order. */
  applied?(commands: readonly Entry[], results: readonly unknown[]): void;
  /** Called once, when the node has ended. `error` is null after stop(). */
  stopped?(error: KontikiError | null): void;
  log?(level: LogLevel, message: string): void;
}

/** The limits of a running node's service (service.ts). */
export interface Restriction {
  /** The reason why calls are refused; null if they are served. */
  readonly refusal: string | null;
  readonly isQuarantined: boolean;
  /** Unless this is NO_NODE, the node applies nothing until it has a snapshot from that leader. */
  readonly copyFrom: NodeId;
}

/** Delays the leader's commits. */
export interface CommitGate extends Required<CommitLimit> {
  /** The driver sets this. Call it when the limit may have risen. */
  limitRose(): void;
}

export interface DriverOptions {
  readonly raft: RaftConfig;
  readonly tickMs: number;
  /** While this is true the node wakes for every third tick only, and steps the three together. */
  readonly batchesTicks?: () => boolean;
  readonly clock: Clock;
  readonly store: LogStore;
  readonly transport: Transport;
  readonly machine: Machine;
  /** The configuration of an empty store. With no voters, the node waits until a leader adds it. */
  readonly initialConfig: Configuration;
  /** The node starts no election before becomeEligible(). Default false. */
  readonly awaitsEligibility?: boolean;
  /** While this is true, a voter whose state machine fails keeps running. */
  readonly mayStall?: boolean;
  readonly limits?: Partial<DriverLimits>;
  readonly replies?: ReplyCodec;
  readonly events?: DriverEvents;
  readonly createCore?: CreateCore;
  readonly commitGate?: CommitGate | undefined;
  /** @internal Either all members have it or none. It excludes `commitGate` and `raft.leaseReads`. */
  readonly readLeases?: LeaseSettings | undefined;
  /** @internal The cluster format in use. Without it, no read lease is held or granted. */
  readonly clusterFormat?: () => number;
  /** The wording of messages. Default: the library's. */
  readonly words?: Wording;
}

export type DriverState = 'new' | 'running' | 'stopped' | 'failed';

/** An immutable status snapshot; see RaftReport for the core's part. */
export interface DriverReport {
  readonly state: DriverState;
  readonly error: KontikiError | null;
  readonly raft: RaftReport;
  readonly pendingProposals: number;
  readonly pendingBytes: number;
  readonly pendingReads: number;
  /** The number of Readys that are being persisted. */
  readonly persistsInFlight: number;
  /** The age of the oldest Ready that is being persisted. */
  readonly persistOldestMs: number;
  /** True once a write has had no answer from the disk for an election timeout, not counting pauses of the event loop. */
  readonly stalled: boolean;
  readonly applyBacklog: number;
  /** @internal The entry in the middle of which the state machine is, if it takes several turns. */
  readonly unfinishedIndex?: LogIndex | undefined;
  readonly sessions: number;
  readonly newestSnapshot: SnapshotMeta | null;
  readonly logBytes: number;
  /** Ticks left out because the event loop was late. */
  readonly ticksSkipped: number;
  /** Pauses of two heartbeat intervals or more while this node was the leader. */
  readonly lateHeartbeats?: number;
  readonly links: readonly PeerLink[];
  /** A message for each member that has stopped because its history diverged. */
  readonly alarms?: readonly string[];
}

/** The options of a loop: the driver's options with all limits filled in. */
export interface LoopOptions extends DriverOptions {
  readonly limits: DriverLimits;
}
