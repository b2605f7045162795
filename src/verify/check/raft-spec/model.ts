// Raft as an executable specification, following the TLA+ in Ongaro's dissertation (appendix B). It checks steps, and
// does not run a cluster. Given an event at a server and the server's resulting state, it takes the same action on its
// own copy of that state. If the two differ, it reports the action that forbids the step.
//
// It shares no code with the implementation, so that one mistake cannot be made in both. Where an implementation takes
// several actions at once (count a vote, become leader, append a no-op, commit), the model takes them one by one:
// UpdateTerm, the handler, BecomeLeader, ClientRequest, AdvanceCommitIndex. The cost of a step is proportional to what
// it changes, so every step of a simulation can be checked.
//
// Extensions to the TLA+, each tagged where it is handled:
// - [disk] The log, term and vote become durable later. Votes and acks wait for that; crashes do not.
// - [config] Every server uses the newest configuration in its own log (chapter 4).
// - [prevote] A server holds a PreVote before it raises its term (9.6), except after TimeoutNow (3.10).
// - [down] A leader or candidate may step down within its term (6.2, 4.2.2), which only discards state.
// - [ignore] A message may be ignored entirely, as if it were lost (4.2.3).
// - [snapshot] A committed prefix may arrive at once (Figure 13).
// - [bootstrap] Every initial member starts with the same entry of term 1, a term without a leader.
// - [loss] A disk may be rolled back (3.8). A server stops only when a message reveals its loss.

import { appendFault, detectDataLoss } from './append.ts';
import {
  isMember,
  isQuorum,
  isVoter,
  quorumsIntersect,
  type ServerId,
  type SpecConfig,
  type SpecEntry,
  type SpecRecovered,
  type SpecSnapshot,
  sameConfig,
  sameEntry,
} from './log.ts';
import { NumberSet } from './number-set.ts';
import {
  describe,
  differences,
  isUpToDate,
  type Matches,
  mayChange,
  place,
  type Server,
  Servers,
} from './server.ts';
import {
  type Append,
  INSTALLED,
  isPreVote,
  keyOf,
  type Mail,
  type SpecMessage,
  type SpecState,
  type SpecViolation,
  type SpecWrite,
  type VoteReply,
  type VoteRequest,
} from './types.ts';
import { voteFault, voteRequestFault } from './vote.ts';

const NOTHING: readonly SpecEntry[] = [];

export class RaftModel {
  readonly #onViolation: (violation: SpecViolation) => void;
  readonly #servers = new Servers();
  /** Hashes of all messages ever sent: the network may lose, delay and duplicate messages, but not invent them. */
  readonly #sent = new NumberSet();
  readonly #leaders = new Map<number, ServerId>();
  /** The entries committed on any server, and the term in which each was committed. */
  readonly #committed: SpecEntry[] = [];
  readonly #committedIn: number[] = [];
  #bootstrapEntry: SpecEntry | null = null;

  /** @param onViolation Called for every forbidden step. */
  constructor(onViolation: (violation: SpecViolation) => void) {
    this.#onViolation = onViolation;
  }

  #forbid(s: Server, rule: string, message: string): void {
    this.#onViolation({
      server: s.id,
      rule,
      message: `${rule} is violated: server ${s.id} ${message}`,
    });
  }

  #reportFault(s: Server, rule: string, fault: string | null): void {
    if (fault !== null) this.#forbid(s, rule, fault);
  }

  /** Restart(i), and Init for a server that has never written. */
  restart(id: ServerId, found: SpecRecovered, commitIndex: number, how: Server['habits']): void {
    const s = this.#servers.get(id);
    const known = Math.max(s.commitIndex, s.offered);
    s.habits = how;
    // [disk]
    if (!s.disk.recover(found)) {
      return this.#forbid(
        s,
        'Restart',
        `restarts with ${describe(found)}, which is not what it wrote`,
      );
    }
    s.restart(found);
    if (commitIndex > known) this.#forbid(s, 'Restart', `learns that ${commitIndex} is committed`);
    this.#commit(s, commitIndex);
    const { last, config } = found.snapshot;
    if (!sameConfig(config, s.log.configAt(last.index))) {
      this.#forbid(s, 'Restart', `restarts with a different configuration at ${place(last)}`);
    }
  }

  /** Checks a write that the server submits to its disk. It must contain all unsaved changes [disk]. */
  write(id: ServerId, { hardState, entries, snapshot }: SpecWrite): void {
    const s = this.#servers.get(id);
    const term = hardState?.currentTerm ?? s.disk.newest.term;
    const votedFor = hardState?.votedFor ?? s.disk.newest.votedFor;
    if (term !== s.term || votedFor !== s.votedFor) {
      this.#forbid(s, 'Write', `stores term ${term} and vote ${votedFor}, in term ${s.term}`);
    }
    const prevIndex = s.log.lastIndex - entries.length;
    for (let i = 0; i < entries.length; i++) {
      const own = s.log.entries[prevIndex + i];
      if (own !== undefined && sameEntry(entries[i]!, own)) continue;
      return this.#forbid(
        s,
        'Write',
        `stores an entry ${prevIndex + 1 + i} that differs from its log`,
      );
    }
    const prefix = snapshot === null ? null : this.#committed.slice(0, snapshot.last.index);
    const reaches = entries.length > 0 ? s.log.lastIndex : (prefix?.length ?? 0);
    s.disk.write({ term, votedFor, snapshot: prefix, prevIndex, entries, reaches });
  }

  /** Simulates data loss before a restart: entries after `last` are gone, or with null the whole disk is [loss]. */
  lose(id: ServerId, last: number | null): void {
    this.#servers.lose(id, last);
  }

  /** The oldest write of this server is durable. */
  written(id: ServerId): void {
    this.#servers.get(id).disk.complete();
  }

  // -------------------------------------------------------------------- steps

  /** Any step but the receipt of a message: a tick, a request of a client, a finished write. */
  step(id: ServerId, now: SpecState, appended: readonly SpecEntry[]): void {
    this.#internal(this.#servers.get(id), now, appended, false, 'a step of its own');
  }

  /** Bootstrap: an empty server appends the cluster's first entry [bootstrap]. A server that has a log ignores it. */
  found(id: ServerId, now: SpecState, appended: readonly SpecEntry[]): void {
    const s = this.#servers.get(id);
    for (const entry of appended) {
      // A first entry that was lost before it was committed has not bootstrapped a cluster.
      if (this.#committed.length === 0 && this.#servers.areEmpty) this.#bootstrapEntry = entry;
      this.#bootstrapEntry ??= entry;
      const isFirst = s.log.lastIndex === 0 && entry.term === 1;
      if (!isFirst) this.#forbid(s, 'Found', `bootstraps at ${s.log.lastIndex + 1}/${entry.term}`);
      const isSame = sameEntry(entry, this.#bootstrapEntry);
      if (!isSame) this.#forbid(s, 'Found', 'bootstraps a second cluster');
      s.term = Math.max(s.term, 1);
      s.log.push(entry);
    }
    this.#internal(s, now, NOTHING, false, 'Found');
  }

  receive(id: ServerId, m: SpecMessage, now: SpecState, appended: readonly SpecEntry[]): void {
    const s = this.#servers.get(id);
    if (m.to !== id || !this.#sent.has(keyOf(m))) {
      this.#forbid(s, 'Receive', `receives ${m.kind} of ${m.from}, which was never sent to it`);
    }
    const loss = detectDataLoss(s, m);
    if (loss !== null) this.#forbid(s, 'Halt', `${loss}, and does not stop`);
    this.#updateTerm(s, m, now);
    if (m.term === s.term || isPreVote(m)) this.#handle(s, m, now);
    this.#internal(s, now, appended, m.kind === 'timeoutNow' && m.term === s.term, m.kind);
  }

  /** Checks that a server which stops permanently at this message has really lost data [loss]. */
  halt(id: ServerId, m: SpecMessage): void {
    const s = this.#servers.get(id);
    if (detectDataLoss(s, m) === null)
      this.#forbid(s, 'Halt', 'stops although it has lost no data');
  }

  /** UpdateTerm(i, j, m). A pre-vote does not change the term [prevote]; [ignore]. */
  #updateTerm(s: Server, m: SpecMessage, now: SpecState): void {
    if (m.term <= s.term || now.term < m.term || isPreVote(m)) return;
    s.role = 'follower';
    s.term = m.term;
    s.votedFor = 0;
  }

  #handle(s: Server, m: SpecMessage, now: SpecState): void {
    switch (m.kind) {
      case 'voteRequest':
        return m.preVote
          ? this.#handlePreVoteRequest(s, m)
          : this.#handleRequestVoteRequest(s, m, now);
      case 'voteReply':
        return this.#handleRequestVoteResponse(s, m);
      case 'append':
        return this.#handleAppendEntriesRequest(s, m, now);
      case 'appendAccepted': {
        const known = s.removed.has(m.from) ? s.installed : s.match;
        return this.#handleAppendEntriesResponse(s, known, m.from, m.match);
      }
      case 'snapshotReply':
        if (m.next !== INSTALLED) return;
        return this.#handleAppendEntriesResponse(s, s.installed, m.from, m.lastIndex);
      case 'snapshot':
        this.#followLeader(s, m);
        s.offered = Math.max(s.offered, m.meta.last.index);
    }
  }

  #handleRequestVoteRequest(s: Server, m: VoteRequest, now: SpecState): void {
    if (s.votedFor === m.from) return;
    const rule = 'HandleRequestVoteRequest';
    const free = s.votedFor === 0;
    const granted = now.votedFor === m.from;
    const grant = free && isUpToDate(m.last, s.log);
    const refuses = grant && !granted && !s.habits.waits;
    if (granted && !free) this.#forbid(s, rule, `votes twice in term ${s.term}`);
    else if (granted && !grant) this.#forbid(s, rule, `votes for the log ${place(m.last)}`);
    else if (refuses) this.#forbid(s, rule, `refuses ${m.from} its vote`);
    if (!granted) return;
    s.votedFor = m.from;
    s.votes.set(s.term, m.from);
  }

  /**
   * Records whether the server would grant its vote, given its current log [prevote]. Its term and vote don't change.
   */
  #handlePreVoteRequest(s: Server, m: VoteRequest): void {
    const free = m.term > s.term || s.votedFor === 0 || s.votedFor === m.from;
    if (m.term < s.term || !free || !isUpToDate(m.last, s.log)) return;
    s.promised.set(m.from, Math.max(m.term, s.promised.get(m.from) ?? 0));
  }

  /** Counts a vote for the current term, or a pre-vote for the next term [prevote]. */
  #handleRequestVoteResponse(s: Server, m: VoteReply): void {
    const role = m.preVote ? 'preCandidate' : 'candidate';
    const isOfNow = m.term === (m.preVote ? s.term + 1 : s.term);
    if (m.granted && s.role === role && isOfNow) s.granted.add(m.from);
  }

  #followLeader(s: Server, m: Mail): void {
    if (s.role === 'leader')
      this.#forbid(s, 'ElectionSafety', `leads in the same term as ${m.from}`);
    s.role = 'follower';
  }

  #handleAppendEntriesRequest(s: Server, m: Append, now: SpecState): void {
    this.#followLeader(s, m);
    const { log } = s;
    const { prev, entries } = m;
    if (log.termAt(prev.index) !== prev.term) return;
    let fresh = 0;
    while (fresh < entries.length && log.termAt(prev.index + 1 + fresh) === entries[fresh]!.term) {
      fresh += 1;
    }
    if (fresh < entries.length) {
      // [ignore] The entries may be ignored, for example if `prev` is compacted, but only all of them together.
      if (now.last.index !== prev.index + entries.length) return;
      if (now.last.term !== entries[entries.length - 1]!.term) return;
      for (let i = fresh; i < entries.length; i++) s.put(prev.index + 1 + i, entries[i]!);
    }
    const end = prev.index + entries.length;
    if (s.agreedTerm !== s.term) {
      s.agreedTerm = s.term;
      s.agreedIndex = 0;
    }
    s.agreedIndex = Math.max(s.agreedIndex, end);
    // [ignore] The new commit index may be ignored too.
    if (now.commitIndex > s.commitIndex && now.commitIndex === Math.min(m.leaderCommit, end)) {
      this.#commit(s, now.commitIndex);
    }
  }

  /** Records a follower's match index. A removed server's is not kept, even if the server is added again [config]. */
  #handleAppendEntriesResponse(s: Server, known: Matches, from: ServerId, match: number): void {
    if (s.role !== 'leader' || match <= (known.get(from) ?? 0)) return;
    if (isMember(s.log.config, from)) known.set(from, match);
  }

  /** Checks the installation of a complete snapshot, which commits the entries up to `last` [snapshot]. */
  installSnapshot(id: ServerId, { last, config }: SpecSnapshot, now: SpecState): void {
    const s = this.#servers.get(id);
    if (now.commitIndex > s.commitIndex) {
      if (this.#committed[last.index - 1]?.term !== last.term) {
        this.#forbid(s, 'InstallSnapshot', `installs ${place(last)}, which is not committed`);
      }
      s.log.founding = config;
      for (let index = s.commitIndex + 1; index <= last.index; index++) {
        const entry = this.#committed[index - 1];
        // Entries that follow a matching entry are kept.
        if (entry !== undefined && s.log.termAt(index) !== entry.term) s.put(index, entry);
      }
      this.#commit(s, last.index);
      const known = sameConfig(config, s.log.configAt(last.index));
      if (!known)
        this.#forbid(s, 'InstallSnapshot', 'installs a snapshot with the wrong configuration');
    }
    this.#internal(s, now, NOTHING, false, 'InstallSnapshot');
  }

  // -------------------------------------------------------------------- internal actions

  /** Takes the internal actions that lead to the reported state, then compares the two states. */
  #internal(
    s: Server,
    now: SpecState,
    appended: readonly SpecEntry[],
    handedOver: boolean,
    name: string,
  ): void {
    // [down]: a candidate steps down before it starts another pre-vote.
    if (now.role === 'preCandidate' && s.role !== now.role && s.role !== 'leader')
      this.#startPreVote(s);
    if (now.term > s.term) this.#timeout(s, handedOver);
    if (now.role === 'leader' && s.role === 'candidate') this.#becomeLeader(s);
    for (const entry of appended) {
      // A configuration change may depend on a commit in this same step.
      if (entry.config !== null && !mayChange(s)) this.#advanceCommitIndex(s, now.commitIndex);
      this.#clientRequest(s, entry);
    }
    if (now.commitIndex > s.commitIndex) this.#advanceCommitIndex(s, now.commitIndex);
    // [down]
    if (now.role === 'follower') s.role = 'follower';
    this.#compare(s, now, name);
  }

  #compare(s: Server, now: SpecState, name: string): void {
    const { disk } = s;
    for (const difference of differences(s, now)) this.#forbid(s, name, difference);
    if (now.stableIndex > disk.durableIndex) {
      const text = `considers entry ${now.stableIndex} durable`;
      this.#forbid(s, 'Write', `${text}; the disk has ${disk.durableIndex}`);
    }
  }

  /** Starts a pre-vote [prevote]. */
  #startPreVote(s: Server): void {
    s.role = 'preCandidate';
    s.granted.clear();
    s.granted.add(s.id);
  }

  /** Timeout(i) */
  #timeout(s: Server, handedOver: boolean): void {
    const rule = 'Timeout';
    if (s.role === 'leader') this.#forbid(s, rule, 'campaigns as a leader');
    // [config]: a server whose removal is not committed may still have to campaign (4.2.2).
    const knows = isVoter(s.log.config, s.id) || isVoter(s.log.configAt(s.commitIndex), s.id);
    if (!knows) this.#forbid(s, rule, 'campaigns although it is not a voter');
    if (s.habits.asks && !handedOver) {
      if (s.role !== 'preCandidate') this.#startPreVote(s);
      const may = isQuorum(s.log.config, server => s.granted.has(server));
      if (!may)
        this.#forbid(
          s,
          rule,
          `begins term ${s.term + 1} with only the pre-votes of ${[...s.granted]}`,
        );
    }
    s.role = 'candidate';
    s.term = s.term + 1;
    s.votedFor = s.id;
    s.granted.clear();
    s.votes.set(s.term, s.id);
    const last = { term: s.log.lastTerm, index: s.log.lastIndex };
    s.campaigns.set(s.term, { last, write: s.disk.handed + 1 });
  }

  #becomeLeader(s: Server): void {
    // [disk]: the server's own vote counts once it is durable.
    const { disk, term } = s;
    if (disk.term === term && disk.votedFor === s.id) s.granted.add(s.id);
    if (!isQuorum(s.log.config, server => s.granted.has(server))) {
      this.#forbid(s, 'BecomeLeader', `leads term ${term} with the votes of ${[...s.granted]}`);
    }
    const other = this.#leaders.get(term) ?? s.id;
    if (other !== s.id) this.#forbid(s, 'ElectionSafety', `leads term ${term} as ${other} does`);
    this.#leaders.set(term, s.id);
    // A leader that receives its votes late need not have what later leaders have committed meanwhile.
    for (let index = 1; index <= this.#committed.length; index++) {
      if (this.#committedIn[index - 1]! >= term) break;
      const own = s.log.entries[index - 1];
      if (own !== undefined && sameEntry(own, this.#committed[index - 1]!)) continue;
      this.#forbid(s, 'LeaderCompleteness', `leads term ${term} without entry ${index}`);
      break;
    }
    s.role = 'leader';
    s.forgetMatches();
    s.removed.clear();
  }

  /** Checks a leader's matchIndex for another server: it must not exceed what that server acknowledged. */
  matchIndex(id: ServerId, other: ServerId, match: number): void {
    const s = this.#servers.get(id);
    const known = s.matchOf(other);
    if (s.role !== 'leader' || match <= known) return;
    const text = `has the matchIndex ${match} for ${other}, which acknowledged ${known}`;
    this.#forbid(s, 'HandleAppendEntriesResponse', text);
  }

  /** Checks the configuration that a server considers to be in force. */
  configuration(id: ServerId, config: SpecConfig): void {
    const s = this.#servers.get(id);
    if (sameConfig(config, s.log.config)) return;
    this.#forbid(s, 'Quorum', 'uses a configuration other than the newest in its log');
  }

  /**
   * ClientRequest(i, v). A configuration change needs the previous one, and an entry of this term, committed [config].
   */
  #clientRequest(s: Server, entry: SpecEntry): void {
    const rule = 'ClientRequest';
    const { log } = s;
    const index = log.lastIndex + 1;
    if (s.role !== 'leader') this.#forbid(s, rule, `appends entry ${index} as a ${s.role}`);
    if (entry.term !== s.term) this.#forbid(s, rule, `appends entry ${index} of ${entry.term}`);
    if (entry.config !== null) {
      const change = `changes the configuration at ${index}`;
      if (!mayChange(s))
        this.#forbid(
          s,
          rule,
          `${change} before the previous change and an entry of its own term are committed`,
        );
      const meet = quorumsIntersect(log.config, entry.config);
      if (!meet)
        this.#forbid(s, rule, `${change} to one whose quorums may not intersect the old ones`);
    }
    const { voters, outgoing, learners } = log.config;
    log.push(entry);
    if (entry.config === null) return;
    for (const other of [...voters, ...outgoing, ...learners])
      if (!isMember(log.config, other)) s.removed.add(other);
    s.forgetMatches(other => isMember(log.config, other));
  }

  /** AdvanceCommitIndex(i) */
  #advanceCommitIndex(s: Server, to: number): void {
    const rule = 'AdvanceCommitIndex';
    if (to <= s.commitIndex) return;
    if (s.role !== 'leader') return this.#forbid(s, rule, `commits ${to} as a ${s.role}`);
    const { log } = s;
    // [disk]: the leader's own log counts only as far as it is durable.
    const match = (id: ServerId) => (id === s.id ? s.disk.durableIndex : s.matchOf(id));
    const holds = (id: ServerId) => match(id) >= to;
    if (!isQuorum(log.config, holds)) this.#forbid(s, rule, `commits ${to}, which no quorum holds`);
    if (log.termAt(to) !== s.term) {
      this.#forbid(s, rule, `commits ${to} of term ${log.termAt(to)} by counting`);
    }
    this.#commit(s, to);
  }

  /** StateMachineSafety: what is committed anywhere is committed everywhere, for ever. */
  #commit(s: Server, to: number): void {
    const rule = 'StateMachineSafety';
    for (let index = s.commitIndex + 1; index <= to; index++) {
      const own = s.log.entries[index - 1];
      if (own === undefined) return this.#forbid(s, rule, `commits ${index}, which it lacks`);
      if (index > this.#committed.length) {
        this.#committed.push(own);
        this.#committedIn.push(s.term);
      } else if (!sameEntry(own, this.#committed[index - 1]!)) {
        this.#forbid(s, rule, `commits a different entry at ${index}`);
      }
    }
    s.commitIndex = to;
  }

  /** Checks entries passed to the state machine: they must be committed, and durable on this server [disk]. */
  apply(id: ServerId, first: number, entries: readonly SpecEntry[]): void {
    const s = this.#servers.get(id);
    const last = first + entries.length - 1;
    const done = last <= s.commitIndex && last <= s.disk.durableIndex;
    if (!done) this.#forbid(s, 'Apply', `applies entry ${last}, committed to ${s.commitIndex}`);
    for (let i = 0; i < entries.length; i++) {
      const own = this.#committed[first + i - 1];
      if (own === undefined || !sameEntry(own, entries[i]!)) {
        return this.#forbid(s, 'Apply', `applies a different entry at ${first + i}`);
      }
    }
  }

  // -------------------------------------------------------------------- messages

  /** Checks an outgoing message against the state in which it was created; the server may have moved on since. */
  send(m: SpecMessage): void {
    const s = this.#servers.get(m.from);
    this.#sent.add(keyOf(m));
    switch (m.kind) {
      case 'voteRequest':
        return this.#reportFault(s, 'RequestVote', m.preVote ? null : voteRequestFault(s, m));
      case 'voteReply':
        return this.#sendVote(s, m);
      case 'append':
        return this.#reportFault(
          s,
          'AppendEntries',
          appendFault(s, m, this.#leaders.get(m.term) === s.id),
        );
      case 'appendRejected':
        return this.#sendTerm(s, m.term);
      case 'appendAccepted':
        return this.#sendAcknowledgement(s, m.term, m.match);
      case 'snapshotReply':
        if (m.next === INSTALLED) this.#sendAcknowledgement(s, m.term, m.lastIndex);
        return;
      case 'snapshot': {
        const { last } = m.meta;
        const done = this.#committed[last.index - 1]?.term === last.term;
        if (!done) this.#forbid(s, 'SendSnapshot', `sends ${place(last)}, which is not committed`);
      }
    }
  }

  /** Checks a vote reply. Its term, too, may be sent only once it is durable [disk]. */
  #sendVote(s: Server, m: VoteReply): void {
    if (!m.preVote) this.#sendTerm(s, m.term);
    this.#reportFault(s, 'HandleRequestVoteRequest', m.granted ? voteFault(s, m) : null);
  }

  /** Acknowledged entries must have been matched in that term or be committed, and must be durable [disk]. */
  #sendAcknowledgement(s: Server, term: number, match: number): void {
    const rule = 'HandleAppendEntriesRequest';
    this.#sendTerm(s, term);
    // A reply to an older leader was valid when it was created.
    if (term < s.agreedTerm) return;
    const agreed = Math.max(s.commitIndex, term === s.agreedTerm ? s.agreedIndex : 0);
    if (match > agreed)
      this.#forbid(s, rule, `acknowledges ${match}, but has matched only ${agreed}`);
    const durable = term < s.term || match <= s.disk.durableIndex;
    if (!durable) this.#forbid(s, rule, `acknowledges ${match} before it is durable`);
  }

  /** A reply must not carry a term that a crash could roll back [disk]. */
  #sendTerm(s: Server, term: number): void {
    if (term > s.disk.term) this.#forbid(s, 'Send', `sends term ${term} before it is durable`);
  }
}
