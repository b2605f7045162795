// Your Raft. Copy this file, fill in the methods, and run `npm run lab -- my-raft.ts 2A`.
// The lab is described in docs/guide/lab.md (简体中文: docs/zh/guide/lab.md).
//
// The lab reads the fields of the class to check the rules of Figure 2, so keep their names and meanings.
// You may add fields and methods, and add fields to the messages and to the saved state.

export interface Entry {
  term: number;
  command: string;
}

export interface RequestVoteArgs {
  term: number;
  candidateId: number;
  lastLogIndex: number;
  lastLogTerm: number;
}

export interface RequestVoteReply {
  term: number;
  voteGranted: boolean;
}

export interface AppendEntriesArgs {
  term: number;
  leaderId: number;
  prevLogIndex: number;
  prevLogTerm: number;
  entries: Entry[];
  leaderCommit: number;
}

export interface AppendEntriesReply {
  term: number;
  success: boolean;
  /** With a rejection: the index from which the leader should send next (end of §5.3). The lab does not read it. */
  conflictIndex?: number;
}

/** Figure 13, with the whole snapshot in one message. */
export interface InstallSnapshotArgs {
  term: number;
  leaderId: number;
  lastIncludedIndex: number;
  lastIncludedTerm: number;
  data: string;
}

export interface InstallSnapshotReply {
  term: number;
}

export interface Rpcs {
  requestVote: { args: RequestVoteArgs; reply: RequestVoteReply };
  appendEntries: { args: AppendEntriesArgs; reply: AppendEntriesReply };
  installSnapshot: { args: InstallSnapshotArgs; reply: InstallSnapshotReply };
}

/** The state that survives a crash. Each field has the meaning of the field of `Raft` with the same name. */
export interface PersistentState {
  currentTerm: number;
  votedFor: number | null;
  log: Entry[];
  lastIncludedIndex: number;
  lastIncludedTerm: number;
  snapshotData: string | null;
}

/** A committed command, or a snapshot that replaces the service's state up to and including `index`. */
export type ApplyMsg =
  | { kind: 'command'; index: number; command: string }
  | { kind: 'snapshot'; index: number; data: string };

export interface StartResult {
  /** The index that the command will have if it is committed. Ignored if `isLeader` is false. */
  index: number;
  term: number;
  isLeader: boolean;
}

/** The network, the disk and the service of one server. */
export interface Host {
  /** This server's id. Ids start at 0. */
  readonly me: number;
  /** The ids of the other servers. */
  readonly peers: readonly number[];
  /**
   * Calls the method of that name on a peer. Resolves to its reply, or to null if the request or the reply was lost.
   * Either can take seconds. Never rejects.
   */
  call<Method extends keyof Rpcs>(
    peer: number,
    method: Method,
    args: Rpcs[Method]['args'],
  ): Promise<Rpcs[Method]['reply'] | null>;
  /** Replaces the saved state with a copy of `state`, atomically and immediately. */
  save(state: PersistentState): void;
  /** Returns a copy of the saved state, or null if nothing was ever saved. */
  load(): PersistentState | null;
  /** Passes the next committed command, or a snapshot, to the service. */
  apply(message: ApplyMsg): void;
}

export class Raft {
  readonly host: Host;
  role: 'follower' | 'candidate' | 'leader' = 'follower';

  // Persistent state.
  currentTerm = 0;
  votedFor: number | null = null;
  /** The entries after the snapshot. Indexes start at 1: entry i is `log[i - lastIncludedIndex - 1]`. */
  log: Entry[] = [];
  /** The index and term of the last entry that the snapshot replaces. Both are 0 until part 2D. */
  lastIncludedIndex = 0;
  lastIncludedTerm = 0;
  snapshotData: string | null = null;

  // Volatile state.
  commitIndex = 0;
  lastApplied = 0;

  // Volatile state of a leader, by server id.
  nextIndex: number[] = [];
  matchIndex: number[] = [];

  /** Called at the first start and after each crash. */
  constructor(host: Host) {
    this.host = host;
    // 2A: start the election timer.
    // 2C: restore the persistent state from host.load().
    // 2D: pass the restored snapshot to host.apply(), and set commitIndex and lastApplied to its index.
  }

  /** 2A: the receiver of RequestVote. 2B adds the comparison of logs (§5.4.1). */
  requestVote(_args: RequestVoteArgs): RequestVoteReply {
    throw new Error('requestVote() is not implemented');
  }

  /** 2A: the receiver of heartbeats. 2B adds entries and the commit index. */
  appendEntries(_args: AppendEntriesArgs): AppendEntriesReply {
    throw new Error('appendEntries() is not implemented');
  }

  /** 2B: a leader appends the command to its log and begins to replicate it. Returns without waiting. */
  start(_command: string): StartResult {
    throw new Error('start() is not implemented');
  }

  /**
   * 2D: `data` is the service's state up to and including `index`. Keep it, and discard those entries.
   * Ignore the call if `index` is not above `lastIncludedIndex`.
   */
  snapshot(_index: number, _data: string): void {
    throw new Error('snapshot() is not implemented');
  }

  /** 2D: the receiver of InstallSnapshot. */
  installSnapshot(_args: InstallSnapshotArgs): InstallSnapshotReply {
    throw new Error('installSnapshot() is not implemented');
  }
}
