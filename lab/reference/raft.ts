// A complete solution of part 2. A student's service runs on this Raft if the student names no other.

import type {
  AppendEntriesArgs,
  AppendEntriesReply,
  Entry,
  Host,
  InstallSnapshotArgs,
  InstallSnapshotReply,
  RequestVoteArgs,
  RequestVoteReply,
  StartResult,
} from '../skeleton.ts';

const HEARTBEAT_MS = 100;
const ELECTION_MS = 300;
const BATCH_MAX = 20;

export class Raft {
  readonly host: Host;
  role: 'follower' | 'candidate' | 'leader' = 'follower';
  currentTerm = 0;
  votedFor: number | null = null;
  log: Entry[] = [];
  lastIncludedIndex = 0;
  lastIncludedTerm = 0;
  snapshotData: string | null = null;
  commitIndex = 0;
  lastApplied = 0;
  nextIndex: number[] = [];
  matchIndex: number[] = [];
  #electionTimer: ReturnType<typeof setTimeout> | undefined;
  #heartbeats: ReturnType<typeof setInterval> | undefined;
  #isFlushDue = false;

  constructor(host: Host) {
    this.host = host;
    Object.assign(this, host.load());
    if (this.snapshotData !== null) this.#applySnapshot(this.snapshotData);
    this.#resetElectionTimer();
  }

  requestVote(args: RequestVoteArgs): RequestVoteReply {
    this.#observeTerm(args.term);
    const lastTerm = this.#termAt(this.#lastIndex)!;
    const isUpToDate =
      args.lastLogTerm > lastTerm ||
      (args.lastLogTerm === lastTerm && args.lastLogIndex >= this.#lastIndex);
    const isFree = this.votedFor === null || this.votedFor === args.candidateId;
    const voteGranted = args.term === this.currentTerm && isFree && isUpToDate;
    if (voteGranted) {
      this.votedFor = args.candidateId;
      this.#save();
      this.#resetElectionTimer();
    }
    return { term: this.currentTerm, voteGranted };
  }

  appendEntries(args: AppendEntriesArgs): AppendEntriesReply {
    if (!this.#follow(args.term)) return { term: this.currentTerm, success: false };
    const { prevLogIndex, prevLogTerm, entries, leaderCommit } = args;
    if (prevLogIndex >= this.lastIncludedIndex && this.#termAt(prevLogIndex) !== prevLogTerm) {
      const conflictIndex = this.#conflictIndex(prevLogIndex);
      return { term: this.currentTerm, success: false, conflictIndex };
    }
    let index = prevLogIndex;
    for (const entry of entries) {
      index += 1;
      if (index <= this.lastIncludedIndex || this.#termAt(index) === entry.term) continue;
      this.log.length = index - this.lastIncludedIndex - 1;
      this.log.push(entry);
    }
    if (entries.length > 0) this.#save();
    this.#commit(Math.min(leaderCommit, index));
    return { term: this.currentTerm, success: true };
  }

  installSnapshot(args: InstallSnapshotArgs): InstallSnapshotReply {
    if (this.#follow(args.term) && args.lastIncludedIndex > this.commitIndex) {
      this.#compact(args.lastIncludedIndex, args.lastIncludedTerm, args.data);
      this.#applySnapshot(args.data);
    }
    return { term: this.currentTerm };
  }

  start(command: string): StartResult {
    const term = this.currentTerm;
    if (this.role !== 'leader') return { index: 0, term, isLeader: false };
    this.log.push({ term, command });
    this.#save();
    if (this.host.peers.length === 0) this.#commit(this.#lastIndex);
    if (!this.#isFlushDue) {
      this.#isFlushDue = true;
      setTimeout(() => {
        this.#isFlushDue = false;
        if (this.role === 'leader') this.#broadcast();
      }, 1);
    }
    return { index: this.#lastIndex, term, isLeader: true };
  }

  snapshot(index: number, data: string): void {
    if (index > this.lastIncludedIndex) this.#compact(index, this.#termAt(index)!, data);
  }

  get #lastIndex(): number {
    return this.lastIncludedIndex + this.log.length;
  }

  #termAt(index: number): number | undefined {
    if (index === this.lastIncludedIndex) return this.lastIncludedTerm;
    return this.log[index - this.lastIncludedIndex - 1]?.term;
  }

  #save(): void {
    const { currentTerm, votedFor, log, lastIncludedIndex, lastIncludedTerm, snapshotData } = this;
    const snapshot = { lastIncludedIndex, lastIncludedTerm, snapshotData };
    this.host.save({ currentTerm, votedFor, log, ...snapshot });
  }

  #observeTerm(term: number): void {
    if (term <= this.currentTerm) return;
    if (this.role === 'leader') this.#resetElectionTimer();
    clearInterval(this.#heartbeats);
    [this.role, this.currentTerm, this.votedFor] = ['follower', term, null];
    this.#save();
  }

  /** Returns whether a leader's request is of the current term. */
  #follow(term: number): boolean {
    this.#observeTerm(term);
    if (term < this.currentTerm) return false;
    this.role = 'follower';
    this.#resetElectionTimer();
    return true;
  }

  #resetElectionTimer(): void {
    clearTimeout(this.#electionTimer);
    this.#electionTimer = setTimeout(() => this.#campaign(), ELECTION_MS * (1 + Math.random()));
  }

  #campaign(): void {
    const { me, peers } = this.host;
    const term = this.currentTerm + 1;
    [this.role, this.currentTerm, this.votedFor] = ['candidate', term, me];
    this.#save();
    this.#resetElectionTimer();
    const lastLogIndex = this.#lastIndex;
    const args = { term, candidateId: me, lastLogIndex, lastLogTerm: this.#termAt(lastLogIndex)! };
    let votes = 1;
    const count = (reply: RequestVoteReply | null): void => {
      if (reply === null) return;
      this.#observeTerm(reply.term);
      if (this.role !== 'candidate' || this.currentTerm !== term || !reply.voteGranted) return;
      votes += 1;
      if (2 * votes > peers.length + 1) this.#lead();
    };
    const calls = peers.map(peer => this.host.call(peer, 'requestVote', args));
    for (const call of calls) void call.then(count);
    if (peers.length === 0) this.#lead();
  }

  #lead(): void {
    this.role = 'leader';
    clearTimeout(this.#electionTimer);
    for (const peer of this.host.peers) {
      this.nextIndex[peer] = this.#lastIndex + 1;
      this.matchIndex[peer] = 0;
    }
    this.#heartbeats = setInterval(() => this.#broadcast(), HEARTBEAT_MS);
    this.#broadcast();
  }

  #broadcast(): void {
    for (const peer of this.host.peers) void this.#replicate(peer);
  }

  async #replicate(peer: number): Promise<void> {
    const term = this.currentTerm;
    const next = this.nextIndex[peer]!;
    const isCompacted = next <= this.lastIncludedIndex;
    const last = isCompacted
      ? this.lastIncludedIndex
      : Math.min(this.#lastIndex, next - 1 + BATCH_MAX);
    const reply = await (isCompacted ? this.#sendSnapshot(peer) : this.#send(peer, next, last));
    if (reply === null) return;
    this.#observeTerm(reply.term);
    if (this.role !== 'leader' || this.currentTerm !== term) return;
    if (reply.success) {
      if (last <= this.matchIndex[peer]!) return;
      this.matchIndex[peer] = last;
      this.nextIndex[peer] = last + 1;
      this.#advanceCommit();
      if (last < this.#lastIndex) void this.#replicate(peer);
    } else if (this.nextIndex[peer] === next && reply.conflictIndex !== undefined) {
      this.nextIndex[peer] = Math.max(this.matchIndex[peer]! + 1, reply.conflictIndex);
      void this.#replicate(peer);
    }
  }

  #send(peer: number, next: number, last: number): Promise<AppendEntriesReply | null> {
    const offset = this.lastIncludedIndex;
    return this.host.call(peer, 'appendEntries', {
      term: this.currentTerm,
      leaderId: this.host.me,
      prevLogIndex: next - 1,
      prevLogTerm: this.#termAt(next - 1)!,
      entries: this.log.slice(next - 1 - offset, last - offset),
      leaderCommit: this.commitIndex,
    });
  }

  async #sendSnapshot(peer: number): Promise<AppendEntriesReply | null> {
    const { currentTerm: term, lastIncludedIndex, lastIncludedTerm } = this;
    const snapshot = { lastIncludedIndex, lastIncludedTerm, data: this.snapshotData! };
    const args = { term, leaderId: this.host.me, ...snapshot };
    const reply = await this.host.call(peer, 'installSnapshot', args);
    return reply && { term: reply.term, success: true };
  }

  /** Returns the index after a log that is too short, or else the first uncommitted index of the conflicting term. */
  #conflictIndex(prevLogIndex: number): number {
    if (prevLogIndex > this.#lastIndex) return this.#lastIndex + 1;
    const term = this.#termAt(prevLogIndex);
    let index = prevLogIndex;
    while (index > this.commitIndex + 1 && this.#termAt(index - 1) === term) index -= 1;
    return index;
  }

  #advanceCommit(): void {
    const indexes = [this.#lastIndex, ...this.host.peers.map(peer => this.matchIndex[peer]!)];
    const median = indexes.sort((a, b) => a - b)[(indexes.length - 1) >> 1]!;
    if (this.#termAt(median) === this.currentTerm) this.#commit(median);
  }

  #commit(index: number): void {
    this.commitIndex = Math.max(this.commitIndex, index);
    while (this.lastApplied < this.commitIndex) {
      this.lastApplied += 1;
      const { command } = this.log[this.lastApplied - this.lastIncludedIndex - 1]!;
      this.host.apply({ kind: 'command', index: this.lastApplied, command });
    }
  }

  #compact(index: number, term: number, data: string): void {
    this.log = this.#termAt(index) === term ? this.log.slice(index - this.lastIncludedIndex) : [];
    [this.lastIncludedIndex, this.lastIncludedTerm, this.snapshotData] = [index, term, data];
    this.#save();
  }

  #applySnapshot(data: string): void {
    this.commitIndex = this.lastApplied = this.lastIncludedIndex;
    this.host.apply({ kind: 'snapshot', index: this.lastIncludedIndex, data });
  }
}
