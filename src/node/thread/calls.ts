// What the two sides of a node with a thread of its own say to each other. The replica (log, agreement,
// links) runs in the thread; the state machine and the node's API stay on the service's event loop.

import type { KontikiError } from '../../base/errors.ts';
import type { LogLevel } from '../../base/log.ts';
import type { Entry, LogId, LogIndex, NodeId, SnapshotMeta, Term } from '../../raft/types.ts';
import type { NameChanges } from '../../replica/driver/machine.ts';
import type { MemberInfo } from '../../replica/members/members.ts';
import type { NodeReport } from '../../replica/replica.ts';
import type { ForwardedCalls } from './forwarded.ts';
import type { ContentCalls } from './snapshot-stream.ts';

export type Names = ReadonlyMap<string, Uint8Array>;
/** The calls that the state machine answers, in the service's thread. */
export interface MachineCalls extends ContentCalls {
  /** Gives the replies. */
  apply(commands: readonly Entry[]): Promise<readonly Uint8Array[]>;
  commit(last: LogId, names: NameChanges): void;
  /** Gives the bookkeeping of the new state. */
  restore(last: LogId, content: number): Promise<Names>;
  reset(): Promise<Names>;
  /** Gives the number of its content. */
  snapshot(): number;
}

/** All calls from the replica's thread to the service's thread. */
export interface NodeCalls extends MachineCalls {
  leaderChanged(leader: NodeId, term: Term): void;
  joined(index: LogIndex): void;
  restored(meta: SnapshotMeta): void;
  log(level: LogLevel, message: string): void;
  stopped(error: KontikiError | null, report: NodeReport | null): void;
  /** Nothing is left open. */
  ended(error: KontikiError | null): void;
}

/** The calls that the replica's thread answers. */
export type ReplicaCalls = LifeCalls & ForwardedCalls;

/** The calls at which the replica's thread has work of its own. */
export interface LifeCalls extends ContentCalls {
  /** Gives the first report: the thread may be too busy for questions. */
  start(): Promise<NodeReport>;
  kill(): Promise<void>;
}

/** Questions for which the calling thread blocks; the answer takes a turn of the other one. */
export interface Questions {
  /** The report lacks the node's error, which is told by itself. */
  report(): NodeReport;
  cluster(): number;
  members(): MemberInfo[];
  entryAt(index: LogIndex): Entry | undefined;
}
