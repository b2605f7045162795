// The calls between the two threads of a node created with `thread`. The replica (log, consensus, links) runs in the
// worker thread; the state machine and the node's API stay on the service's event loop.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { LogLevel } from '../../../core/base/log.ts';
import type {
  ReceivedStatus,
  ServiceStatus,
  StatusScope,
} from '../../../core/base/member-status.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import type { StoredBackup } from '../../../core/members/start/choose-backup.ts';
import type {
  Entry,
  LogId,
  LogIndex,
  NodeId,
  SnapshotMeta,
  Term,
} from '../../../core/raft/types.ts';
import type { OpenBackupRequest, VerifiedBackup } from '../../../core/replica/backup-location.ts';
import type { BookkeepingChanges } from '../../../core/replica/driver/machine.ts';
import type { MemberInfo } from '../../../core/replica/members/members.ts';
import type { NodeReport } from '../../../core/replica/replica.ts';
import type { ForwardedCalls } from './forwarded.ts';
import type { StreamCalls } from './snapshot-stream.ts';

export type Names = ReadonlyMap<string, Uint8Array>;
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
export interface NodeCalls extends MachineCalls, RestoreCalls {
  leaderChanged(leader: NodeId, term: Term): void;
  leaderReached(): void;
  joined(index: LogIndex): void;
  restored(meta: SnapshotMeta): void;
  stalled(error: KontikiError, index: LogIndex): void;
  log(level: LogLevel, message: string): void;
  stopped(error: KontikiError | null, report: NodeReport | null): void;
  /** The replica has closed all its resources. */
  ended(error: KontikiError | null): void;
}

/** The calls that the replica's thread answers. */
export type ReplicaCalls = LifecycleCalls & ForwardedCalls;

/** The lifecycle calls, which the replica's thread handles itself instead of forwarding them. */
export interface LifecycleCalls extends StreamCalls {
  /** Returns the first report, because the thread may then be too busy for synchronous queries. */
  start(): Promise<NodeReport>;
  kill(): Promise<void>;
}

/** Synchronous queries: the calling thread blocks until the other thread answers in its next turn. */
export interface SyncQueries {
  /** The report omits the node's error, which is sent separately. */
  report(): NodeReport;
  cluster(): number;
  lineage(): Lineage;
  members(): MemberInfo[];
  statuses(scope?: StatusScope, service?: ServiceStatus): ReceivedStatus[];
  entryAt(index: LogIndex): Entry | undefined;
}
