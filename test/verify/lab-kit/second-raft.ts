// A second correct Raft, written independently of lab/reference/raft.ts. It sends all missing entries at once, and never stops
// its heartbeat timer.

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
} from '../../../lab/skeleton.ts';

const HEARTBEAT = 100;

export class Raft {
  readonly host: Host;
  role = 'follower';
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
  timer: ReturnType<typeof setTimeout> | undefined;

  constructor(host: Host) {
    this.host = host;
    const saved = host.load();
    if (saved) Object.assign(this, saved);
    if (this.snapshotData !== null) {
      this.commitIndex = this.lastApplied = this.lastIncludedIndex;
      host.apply({ kind: 'snapshot', index: this.lastIncludedIndex, data: this.snapshotData });
    }
    this.resetTimer();
    setInterval(() => this.broadcast(), HEARTBEAT);
  }

  get last(): number {
    return this.lastIncludedIndex + this.log.length;
  }
  get majority(): number {
    return Math.floor((this.host.peers.length + 1) / 2) + 1;
  }
  termAt(i: number): number | undefined {
    return i === this.lastIncludedIndex
      ? this.lastIncludedTerm
      : this.log[i - this.lastIncludedIndex - 1]?.term;
  }
  persist(): void {
    const { currentTerm, votedFor, log, lastIncludedIndex, lastIncludedTerm, snapshotData } = this;
    this.host.save({
      currentTerm,
      votedFor,
      log,
      lastIncludedIndex,
      lastIncludedTerm,
      snapshotData,
    });
  }

  resetTimer(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.campaign(), 300 + Math.random() * 300);
  }

  observe(term: number): void {
    if (term <= this.currentTerm) return;
    if (this.role === 'leader') this.resetTimer();
    this.currentTerm = term;
    this.votedFor = null;
    this.role = 'follower';
    this.persist();
  }

  campaign(): void {
    if (this.role === 'leader') return;
    this.role = 'candidate';
    const term = ++this.currentTerm;
    this.votedFor = this.host.me;
    this.persist();
    this.resetTimer();
    let votes = 1;
    if (this.majority === 1) return this.lead();
    const args = {
      term,
      candidateId: this.host.me,
      lastLogIndex: this.last,
      lastLogTerm: this.termAt(this.last)!,
    };
    for (const peer of this.host.peers)
      void this.host.call(peer, 'requestVote', args).then(reply => {
        if (!reply) return;
        this.observe(reply.term);
        if (this.role !== 'candidate' || this.currentTerm !== term) return;
        if (reply.voteGranted && ++votes >= this.majority) this.lead();
      });
  }

  lead(): void {
    this.role = 'leader';
    for (const peer of this.host.peers) {
      this.nextIndex[peer] = this.last + 1;
      this.matchIndex[peer] = 0;
    }
    this.broadcast();
  }

  broadcast(): void {
    if (this.role === 'leader') for (const peer of this.host.peers) void this.send(peer);
  }
  async send(peer: number): Promise<void> {
    const term = this.currentTerm;
    const leaderId = this.host.me;
    const prev = this.nextIndex[peer]! - 1;
    if (prev < this.lastIncludedIndex) {
      const { lastIncludedIndex, lastIncludedTerm } = this;
      const reply = await this.host.call(peer, 'installSnapshot', {
        term,
        leaderId,
        lastIncludedIndex,
        lastIncludedTerm,
        data: this.snapshotData!,
      });
      if (!reply) return;
      this.observe(reply.term);
      if (this.role === 'leader' && this.currentTerm === term)
        this.matched(peer, lastIncludedIndex);
      return;
    }
    const entries = this.log.slice(prev - this.lastIncludedIndex);
    const reply = await this.host.call(peer, 'appendEntries', {
      term,
      leaderId,
      prevLogIndex: prev,
      prevLogTerm: this.termAt(prev)!,
      entries,
      leaderCommit: this.commitIndex,
    });
    if (!reply) return;
    this.observe(reply.term);
    if (this.role !== 'leader' || this.currentTerm !== term) return;
    if (reply.success) return this.matched(peer, prev + entries.length);
    if (this.nextIndex[peer] !== prev + 1) return;
    this.nextIndex[peer] = Math.max(this.matchIndex[peer]! + 1, reply.conflictIndex!);
    void this.send(peer);
  }

  matched(peer: number, index: number): void {
    this.matchIndex[peer] = Math.max(this.matchIndex[peer]!, index);
    this.nextIndex[peer] = this.matchIndex[peer] + 1;
    const all = [this.last, ...this.host.peers.map(p => this.matchIndex[p]!)].sort((a, b) => b - a);
    const n = all[this.majority - 1]!;
    if (n > this.commitIndex && this.termAt(n) === this.currentTerm) {
      this.commitIndex = n;
      this.applyAll();
    }
  }

  applyAll(): void {
    while (this.lastApplied < this.commitIndex) {
      const index = ++this.lastApplied;
      this.host.apply({
        kind: 'command',
        index,
        command: this.log[index - this.lastIncludedIndex - 1]!.command,
      });
    }
  }

  requestVote(a: RequestVoteArgs): RequestVoteReply {
    this.observe(a.term);
    const myTerm = this.termAt(this.last)!;
    const fresh =
      a.lastLogTerm > myTerm || (a.lastLogTerm === myTerm && a.lastLogIndex >= this.last);
    const voteGranted =
      a.term === this.currentTerm &&
      fresh &&
      (this.votedFor === null || this.votedFor === a.candidateId);
    if (voteGranted) {
      this.votedFor = a.candidateId;
      this.persist();
      this.resetTimer();
    }
    return { term: this.currentTerm, voteGranted };
  }

  appendEntries(a: AppendEntriesArgs): AppendEntriesReply {
    this.observe(a.term);
    const term = this.currentTerm;
    if (a.term < term) return { term, success: false };
    this.role = 'follower';
    this.resetTimer();
    if (a.prevLogIndex > this.last) return { term, success: false, conflictIndex: this.last + 1 };
    if (a.prevLogIndex >= this.lastIncludedIndex && this.termAt(a.prevLogIndex) !== a.prevLogTerm) {
      let i = a.prevLogIndex;
      while (i - 1 > this.lastIncludedIndex && this.termAt(i - 1) === this.termAt(i)) i--;
      return { term, success: false, conflictIndex: i };
    }
    let changed = false;
    a.entries.forEach((entry, k) => {
      const i = a.prevLogIndex + 1 + k;
      if (i <= this.lastIncludedIndex || this.termAt(i) === entry.term) return;
      this.log.length = i - this.lastIncludedIndex - 1;
      this.log.push(entry);
      changed = true;
    });
    if (changed) this.persist();
    const upTo = Math.min(a.leaderCommit, a.prevLogIndex + a.entries.length);
    if (upTo > this.commitIndex) {
      this.commitIndex = upTo;
      this.applyAll();
    }
    return { term, success: true };
  }

  start(command: string): StartResult {
    if (this.role !== 'leader') return { index: -1, term: this.currentTerm, isLeader: false };
    this.log.push({ term: this.currentTerm, command });
    this.persist();
    this.broadcast();
    if (this.majority === 1)
      setTimeout(() => {
        this.commitIndex = this.last;
        this.applyAll();
      });
    return { index: this.last, term: this.currentTerm, isLeader: true };
  }

  snapshot(index: number, data: string): void {
    if (index <= this.lastIncludedIndex) return;
    this.compact(index, this.termAt(index)!, data);
  }

  compact(index: number, term: number, data: string): void {
    this.log = this.termAt(index) === term ? this.log.slice(index - this.lastIncludedIndex) : [];
    this.lastIncludedIndex = index;
    this.lastIncludedTerm = term;
    this.snapshotData = data;
    this.persist();
  }

  installSnapshot(a: InstallSnapshotArgs): InstallSnapshotReply {
    this.observe(a.term);
    if (a.term < this.currentTerm) return { term: this.currentTerm };
    this.role = 'follower';
    this.resetTimer();
    if (a.lastIncludedIndex > this.commitIndex) {
      this.compact(a.lastIncludedIndex, a.lastIncludedTerm, a.data);
      this.commitIndex = this.lastApplied = a.lastIncludedIndex;
      this.host.apply({ kind: 'snapshot', index: a.lastIncludedIndex, data: a.data });
    }
    return { term: this.currentTerm };
  }
}
