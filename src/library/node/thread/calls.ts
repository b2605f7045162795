// The calls between the two threads of a node created with `thread`. The replica (log, consensus, links) runs in the
// worker thread; the state machine and the node's API stay on the service's event loop.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { LogLevel } from '../../../core/base/log.ts';
import type {
  ReceivedStatus,
  ServiceStatus,
  StatusScope,
} from '../../../core/base/member-status.ts';
import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import type { LeaseForm } from '../../../core/engine/driver/leases/read-leases.ts';
import type { BookkeepingChanges } from '../../../core/engine/driver/machine.ts';
import type {
  Entry,
  History,
  LogId,
  LogIndex,
  NodeId,
  SnapshotMeta,
  Term,
} from '../../../core/engine/raft/types.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import type { StoredBackup } from '../../../core/members/start/choose-backup.ts';
import type {
  BackupParts,
  OpenBackupRequest,
  VerifiedBackup,
} from '../../../core/replica/backup-location.ts';
import type { MemberInfo } from '../../../core/replica/members/members.ts';
import type { NodeReport } from '../../../core/replica/replica.ts';
import type { ReplicaOptions } from '../open/open-node.ts';
import type { ForwardedCalls } from './forwarded.ts';
import type { RpcChannel } from './rpc.ts';
import type { SharedStatus } from './shared-status.ts';
import type { StreamCalls } from './snapshot-stream.ts';

/** The thread that a replica runs in. */
export interface ReplicaThread {
  readonly rpc: RpcChannel<ReplicaCalls>;
  readonly status: SharedStatus;
  /** Real milliseconds, if the node's clock may be a test's fake timers. */
  readonly realNow?: () => number;
  /** Resolves if the thread ends, or does not run a replica. */
  readonly failed: Promise<KontikiError>;
  /** Blocks until the other thread has answered; undefined when it does not. */
  querySync<Name extends keyof SyncQueries>(
    name: Name,
    ...args: Parameters<SyncQueries[Name]>
  ): ReturnType<SyncQueries[Name]> | undefined;
  /** Terminates the thread, whatever it is doing. */
  end(): Promise<void>;
}

/** The options of the replica that are plain data. */
export interface WorkerSettings
  extends Omit<ReplicaOptions, 'storage' | 'transport'>,
    Omit<BackupParts, 'backupLocation' | 'openImport'> {
  /** Whether the node's logger has a warn() method. */
  readonly logsWarnings: boolean;
  /** Whether the service's thread has a backup store. */
  readonly hasBackupLocation: boolean;
  readonly isDurable: boolean;
  readonly leaseForm: LeaseForm | undefined;
}

export type Names = ReadonlyMap<string, Uint8Array>;

/** The state with which a durable machine has opened. */
export interface StoredState {
  readonly last: LogId;
  readonly names: Names;
  /** The locks and schedules, under the names that they have in a snapshot. */
  readonly tables: Names;
}

/** The properties of a durable machine that the replica reads synchronously. They are sent after each change of its state. */
export interface DurableFacts {
  readonly isOnDisk: boolean;
  readonly obsoleteIndex: LogIndex;
  readonly hasLongDraft: boolean;
  /** The recorded chain of the continuous backup. */
  readonly chain: string;
}

/** The calls that the state machine answers, in the service's thread. */
export interface MachineCalls extends StreamCalls {
  /** Returns the replies. */
  apply(commands: readonly Entry[]): Promise<readonly Uint8Array[]>;
  commit(last: LogId, names: BookkeepingChanges): void;
  /** Returns the bookkeeping of the new state. */
  restore(last: LogId, content: number, isOptional: boolean): Promise<Names>;
  reset(): Promise<Names>;
  /** Returns the id of the snapshot's content stream. */
  snapshot(): number;
}

export interface DurableMachineCalls extends MachineCalls {
  /** Applies and commits entries of any kind. Returns the replies of the commands that were applied. */
  applyEntries(entries: readonly Entry[]): Promise<readonly Uint8Array[]>;
  flush(): Promise<LogId>;
  closeMachine(): Promise<void>;
}

/** The calls that the backup store answers, in the service's thread. */
export interface RestoreCalls {
  listBackups(chosen: string | undefined): Promise<StoredBackup[]>;
  verifyBackup(id: string): Promise<VerifiedBackup>;
  readRecords(): Promise<Lineage[]>;
  writeRecord(lineage: Lineage): Promise<void>;
  /** `content` is the id of the image's stream. */
  openBackup(request: OpenBackupRequest): Promise<{ index: LogIndex; content: number }>;
}

/** All calls from the replica's thread to the service's thread. */
export interface NodeCalls extends DurableMachineCalls, RestoreCalls, ReplicaNotifications {
  openMachine(): Promise<void>;
  makeRoom(): Promise<void>;
  /** Returns the id of the stream with the data of `importFrom`. */
  openImport(): number;
  log(level: LogLevel, message: string): void;
}

/** The calls by which the replica's thread reports its own state. */
export interface ReplicaNotifications {
  leaderChanged(leader: NodeId, term: Term): void;
  leaderReached(): void;
  presenceChanged(absent: AbsentPeers): void;
  historyChanged(history: History | undefined): void;
  joined(index: LogIndex): void;
  restored(meta: SnapshotMeta): void;
  stalled(error: KontikiError, index: LogIndex): void;
  stopped(error: KontikiError | null, report: NodeReport | null): void;
  /** The replica has closed all its resources. */
  ended(error: KontikiError | null): void;
}

/** The calls that the replica's thread answers. */
export type ReplicaCalls = OpeningCalls & LifecycleCalls & ForwardedCalls;

/** The calls before the replica exists. After open(), either attach() or discard() follows. */
export interface OpeningCalls {
  /** Locks and reads the storage, after a repair if it needs one. */
  open(): Promise<void>;
  /** Ends the wait for a repair. */
  cancelOpen(): void;
  /** Creates the replica. */
  attach(): void;
  discard(): Promise<void>;
}

/** The lifecycle calls, which the replica's thread handles itself instead of forwarding them. */
export interface LifecycleCalls extends StreamCalls {
  /** Returns the first report, because the thread may then be too busy for synchronous queries. */
  start(stored: StoredState | null): Promise<NodeReport>;
  machineChanged(facts: DurableFacts): void;
  kill(): Promise<void>;
}

/** Synchronous queries: the calling thread blocks until the other thread answers in its next turn. */
export interface SyncQueries {
  /** The report omits the node's error, which is sent separately. */
  report(): NodeReport;
  lineage(): Lineage;
  members(): MemberInfo[];
  statuses(scope?: StatusScope, service?: ServiceStatus): ReceivedStatus[];
  entryAt(index: LogIndex): Entry | undefined;
  /** Some committed entries, beginning at this index. */
  committedFrom(index: LogIndex): readonly Entry[];
  rolloutWait(): string | null;
  lastingMismatch(): string | null;
  staysLearner(id: NodeId): boolean;
  isRetired(address: string): boolean;
}
