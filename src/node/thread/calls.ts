// What the two sides of a node with a thread of its own say to each other. The replica (log, agreement,
// links) runs in the thread; the user's state machine, and all that he calls, stay with his event loop.

import type { KontikiError } from '../../base/errors.ts';
import type { LogLevel } from '../../base/log.ts';
import type {
  ConfigChange,
  Configuration,
  Entry,
  LogId,
  LogIndex,
  NodeId,
  SessionId,
  SnapshotMeta,
  Term,
} from '../../raft/types.ts';
import type { NameChanges } from '../../replica/driver/machine.ts';
import type { MemberChange } from '../../replica/members/changes.ts';
import type { AddOptions, MemberInfo } from '../../replica/members/members.ts';
import type { NodeReport } from '../../replica/replica.ts';
import type { ContentCalls } from './lent-content.ts';

export type Names = ReadonlyMap<string, Uint8Array>;
export type Reply = readonly [result: unknown, index: LogIndex, term: Term];

/** What the machine's side answers. */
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

/** What the node's side is told besides. */
export interface NodeCalls extends MachineCalls {
  leaderChanged(leader: NodeId, term: Term): void;
  joined(index: LogIndex): void;
  restored(meta: SnapshotMeta): void;
  log(level: LogLevel, message: string): void;
  stopped(error: KontikiError | null, report: NodeReport | null): void;
  /** Nothing is left open. */
  ended(error: KontikiError | null): void;
}

type MemberOptions = Omit<AddOptions, 'signal'>;

/** What the replica's side answers. */
export interface ReplicaCalls extends ContentCalls {
  /** Gives the first report: the thread may be too busy for questions. */
  start(): Promise<NodeReport>;
  keptAnswers(): string;
  keepAnswers(text: string): void;
  /** Resolves once the node has its place. */
  ready(): Promise<void>;
  propose(data: Uint8Array, timeoutMs: number | undefined): Promise<Reply>;
  proposeInSession(session: SessionId, sequence: number, data: Uint8Array): Promise<Reply>;
  openSession(): Promise<Reply>;
  closeSession(session: SessionId): Promise<Reply>;
  read(timeoutMs: number | undefined): Promise<void>;
  whenApplied(index: LogIndex): Promise<void>;
  changeMembership(
    changes: readonly ConfigChange[],
    data: Uint8Array,
    expectedConfigIndex: LogIndex,
  ): Promise<Reply>;
  transferLeadership(to: NodeId): Promise<void>;
  campaign(): Promise<void>;
  changeMembers(changes: readonly MemberChange[]): Promise<Configuration>;
  addMember(id: NodeId, options: MemberOptions): Promise<void>;
  replaceMember(id: NodeId, options: MemberOptions): Promise<void>;
  removeMember(id: NodeId): Promise<void>;
  moveMember(id: NodeId, address: string): Promise<void>;
  close(): Promise<void>;
  stop(): Promise<void>;
  kill(): Promise<void>;
}

/** Questions for which the asking thread stands still; the answer takes a turn of the other one. */
export interface Questions {
  /** The report lacks the node's error, which is told by itself. */
  report(): NodeReport;
  cluster(): number;
  members(): MemberInfo[];
  entryAt(index: LogIndex): Entry | undefined;
}
