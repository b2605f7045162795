// The state of one replica, and the operations that all rules share: changing role and term, sending, and tracing. The
// rules themselves are in the other files of this folder; raft.ts combines them.

import { assert } from './assert.ts';
import { type CommitLimit, type RaftConfig, type WholeConfig, wholeConfig } from './config.ts';
import type { Halt, ReadState, Ready, Receipt, SnapshotRead, SnapshotWrite } from './io.ts';
import { Log } from './log.ts';
import type { AppendAccepted, Message, RefusalReason } from './messages.ts';
import type { Progress } from './progress.ts';
import { isVoter } from './quorum.ts';
import type { RoleName } from './report.ts';
import type { Citation, Rule, TraceListener, TraceState } from './trace.ts';
import type {
  Configuration,
  HardState,
  LogId,
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
  Term,
} from './types.ts';
import { NO_NODE } from './types.ts';

const NONE: readonly never[] = [];
/** A replica that has lost its state waits this many election timeouts, so that one with state campaigns first. */
const LOST_STATE_TIMEOUTS = 4;

/** A read that waits for a quorum to confirm the leadership (§6.4). */
export interface PendingRead {
  readonly read: number;
  /** The node that asked; the local id for a read of this node. */
  readonly from: NodeId;
  readonly index: LogIndex;
  /** The heartbeat round that a quorum must acknowledge before the read is served. */
  readonly round: number;
}

/** A read that came before the leader's first commit in its term. */
export interface EarlyRead {
  readonly read: number;
  readonly from: NodeId;
}

/** The state that a leader has for one term. A new leader begins with none of it, as in Figure 2. */
export interface LeaderRole {
  readonly kind: 'leader';
  readonly progress: Map<NodeId, Progress>;
  /** The first index of this term. Once committed, the leader knows what is committed (§6.4). */
  readonly termStart: LogIndex;
  /** The number of the current heartbeat round, which every append carries. Followers echo it to confirm leadership. */
  round: number;
  /** Counts the replies that have raised a follower's `ackedRound`. */
  echoes: number;
  /** When the recent rounds began (extensions/lease.ts). */
  roundTicks: { round: number; tick: number }[];
  /** Rounds up to this one are too old for their start time to be known. */
  forgottenRound: number;
  /** The tick at which this node was elected, which counts as a confirmation of its leadership. */
  electedTick: number;
  pendingReads: PendingRead[];
  earlyReads: EarlyRead[];
  heartbeatElapsed: number;
  /** The last log index, sampled once per election timeout: the latest sample, and the one before it. */
  sampledLast: LogIndex;
  previousSampledLast: LogIndex;
  uncommittedBytes: number;
  /** The commit index up to which all followers are to be notified at once. */
  commitToAnnounce: LogIndex;
  /** NO_NODE unless leadership is being handed over. */
  transferTarget: NodeId;
  transferElapsed: number;
  /** The target of the current transfer was asked to campaign. */
  handedOver: boolean;
  /** A TimeoutNow was sent in this term: the target may campaign at any time (no more leases). */
  timeoutNowSent: boolean;
}

/** The state of a node that asks for pre-votes (extensions/pre-vote.ts). */
export interface PreCandidateRole {
  readonly kind: 'preCandidate';
  readonly votes: Map<NodeId, boolean>;
  /** Set if the pre-vote began before the election timeout, because this leader seemed gone. */
  readonly early?: { readonly gone: NodeId; ticks: number };
}

/** The three states of Figure 4, and the pre-candidate. Each has only the fields that exist in that state. */
export type Role =
  | { readonly kind: 'follower'; leader: NodeId }
  | PreCandidateRole
  | {
      readonly kind: 'candidate';
      readonly votes: Map<NodeId, boolean>;
      /** Asked for by the old leader (§3.10): voters answer although they hear a leader. */
      readonly transfer: boolean;
    }
  | LeaderRole;

/** The snapshot that this node is receiving from a leader. */
export interface Receiving {
  readonly from: NodeId;
  readonly meta: SnapshotMeta;
  /** The offset of the next byte wanted. */
  next: number;
}

/** The writes of one Ready, from when they are given to storage until they are durable. */
export interface InflightReady {
  readonly number: number;
  /** The last entry of the write that has not been truncated since; see forgetWrites(). */
  last: LogId | null;
  readonly hardState: HardState | null;
  /** The tick at which this became the oldest write in flight. Ticks missed in a pause of the process do not count. */
  sinceTick: number;
}

/** The effects of recent steps, collected for the next Ready. */
export class Outbox {
  messages: Message[] = [];
  afterPersist: Message[] = [];
  receipts: Receipt[] = [];
  reads: ReadState[] = [];
  snapshotReads: SnapshotRead[] = [];
  snapshotWrites: SnapshotWrite[] = [];
  snapshot: SnapshotMeta | null = null;

  get isEmpty(): boolean {
    return (
      this.messages.length === 0 &&
      this.afterPersist.length === 0 &&
      this.receipts.length === 0 &&
      this.reads.length === 0 &&
      this.snapshotReads.length === 0 &&
      this.snapshotWrites.length === 0 &&
      this.snapshot === null
    );
  }

  /** Returns the content and empties the outbox. Most lists are empty, and need no new array. */
  take(): OutboxContent {
    const { snapshot } = this;
    const messages = this.messages.length === 0 ? NONE : this.messages;
    const afterPersist = this.afterPersist.length === 0 ? NONE : this.afterPersist;
    const receipts = this.receipts.length === 0 ? NONE : this.receipts;
    const reads = this.reads.length === 0 ? NONE : this.reads;
    const snapshotReads = this.snapshotReads.length === 0 ? NONE : this.snapshotReads;
    const snapshotWrites = this.snapshotWrites.length === 0 ? NONE : this.snapshotWrites;
    if (messages !== NONE) this.messages = [];
    if (afterPersist !== NONE) this.afterPersist = [];
    if (receipts !== NONE) this.receipts = [];
    if (reads !== NONE) this.reads = [];
    if (snapshotReads !== NONE) this.snapshotReads = [];
    if (snapshotWrites !== NONE) this.snapshotWrites = [];
    this.snapshot = null;
    return { messages, afterPersist, receipts, reads, snapshotReads, snapshotWrites, snapshot };
  }
}

type OutboxContent = Pick<
  Ready,
  | 'messages'
  | 'afterPersist'
  | 'receipts'
  | 'reads'
  | 'snapshotReads'
  | 'snapshotWrites'
  | 'snapshot'
>;

/** The state of one replica: that of Figure 2, the effects that wait for the next Ready, and the fields of the extensions. */
export class Core {
  readonly config: WholeConfig & CommitLimit;
  readonly id: NodeId;
  readonly log: Log;
  currentTerm: Term;
  votedFor: NodeId;
  role: Role = { kind: 'follower', leader: NO_NODE };
  /** Ticks since this replica started. */
  tick = 0;
  /** Ticks since a valid leader was heard, a vote was granted, or a campaign began. */
  ticksSinceContact = 0;
  /** Randomized at each reset of the timer, between electionTicks and twice as many (§5.2). */
  electionTimeoutTicks = 0;
  receiving: Receiving | null = null;
  lastAck: AppendAccepted | null = null;
  /** The latest known leader, which may be this replica, and its term. */
  knownLeader = { term: 0, id: NO_NODE };
  /** The tick at which a leader was last heard. Starts at 0, because one may have been heard just before a restart. */
  heardAtTick = 0;
  /** The latest term whose leader is known to serve no lease reads. */
  termWithoutLease: Term = 0;
  /** The value that this replica writes as its leadership mark (extensions/marks.ts); 0 if it writes none. */
  mark = 0;
  /** False while the voter with this id in the log may be an earlier replica, whose disk is lost. */
  isEligible = true;
  isQuarantined = false;
  /** The reason why this replica has halted. Once set, it ignores all input. */
  halt: Halt | null = null;
  readonly outbox = new Outbox();
  inflight: InflightReady[] = [];
  /** The last hard state that storage has confirmed as durable. */
  durable: HardState;
  /** The last hard state that was given to storage. */
  handed: HardState;
  citations: Citation[] | null = null;
  listener: TraceListener | null = null;

  constructor(config: RaftConfig, state: PersistentState, appliedIndex: LogIndex) {
    checkConfig(config);
    this.config = wholeConfig(config);
    this.id = config.id;
    this.log = new Log(state, appliedIndex);
    this.currentTerm = state.hardState.currentTerm;
    this.votedFor = state.hardState.votedFor;
    this.durable = this.hardState;
    this.handed = this.hardState;
    assert(
      this.currentTerm >= this.log.lastTerm,
      'currentTerm is at least the last term in the log',
    );
    this.resetElectionTimer();
  }

  get hardState(): HardState {
    return {
      currentTerm: this.currentTerm,
      votedFor: this.votedFor,
      // Never beyond the durable entries. If the hint were written before the entries that it covers, a torn write
      // could leave other entries in their place, which would then count as committed.
      commitIndex: Math.min(this.log.commitIndex, this.log.stableIndex),
    };
  }

  get membership(): Configuration {
    return this.log.config;
  }

  get roleName(): RoleName {
    return this.role.kind;
  }

  /** NO_NODE while none is known. */
  get leader(): NodeId {
    if (this.role.kind === 'leader') return this.id;
    return this.role.kind === 'follower' ? this.role.leader : NO_NODE;
  }

  get isVoter(): boolean {
    return isVoter(this.membership, this.id);
  }

  /** The time for which this node promises its leader not to vote for another. Zero unless lease reads are on. */
  get patienceMs(): number {
    const { leaseReads, electionTicks, tickMs } = this.config;
    return leaseReads ? Math.floor(electionTicks * tickMs) : 0;
  }

  /** currentTerm and votedFor are on disk: a reply reveals nothing that a crash would forget. */
  get isVoteDurable(): boolean {
    return this.durable.currentTerm === this.currentTerm && this.durable.votedFor === this.votedFor;
  }

  /**
   * Entries are applied only once the term in which their commit was learned is durable. Otherwise a crash could leave
   * them applied on a replica that still follows an older leader, which may legitimately lack them (Figure 8).
   */
  get mayApply(): boolean {
    return this.durable.currentTerm === this.currentTerm;
  }

  /** A write to the log has been in progress for longer than an election timeout. */
  get isDiskStalled(): boolean {
    const oldest = this.inflight[0];
    return oldest !== undefined && this.tick - oldest.sinceTick > this.config.electionTicks;
  }

  resetElectionTimer(): void {
    const { electionTicks, random } = this.config;
    const patience = this.avoidsLeading ? LOST_STATE_TIMEOUTS : 1;
    this.ticksSinceContact = 0;
    this.electionTimeoutTicks = patience * electionTicks + Math.floor(random() * electionTicks);
  }

  /**
   * A node whose state is lost or wrong campaigns last, and hands leadership over at once. It must still campaign,
   * because its log may be the only one that can win.
   */
  get avoidsLeading(): boolean {
    return this.log.lacksState || this.isQuarantined;
  }

  quarantine(isQuarantined: boolean): void {
    if (isQuarantined === this.isQuarantined) return;
    this.isQuarantined = isQuarantined;
    this.resetElectionTimer();
  }

  /**
   * Forgets the leader after it has answered that it does not lead. Otherwise this node would keep forwarding to it,
   * and take that traffic as a sign of life. If the answer predates its election, its next append restores it.
   */
  forgetLeader(peer: NodeId, term: Term): void {
    if (this.role.kind !== 'follower' || this.role.leader !== peer) return;
    if (term === this.currentTerm) this.role.leader = NO_NODE;
  }

  /** Becomes a follower and resets the election timer (Cand3, or stepping down). `leader` is NO_NODE if unknown. */
  becomeFollower(term: Term, leader: NodeId): void {
    this.#follow(term, leader);
    this.resetElectionTimer();
  }

  /**
   * All2: adopts a newer term whose leader is not known yet. Does not reset the election timer (Fol2): a node that
   * keeps raising the term but can't win would otherwise keep all others from campaigning.
   */
  adoptTerm(term: Term): void {
    const hasTimer = this.role.kind !== 'leader';
    this.#follow(term, NO_NODE);
    if (!hasTimer) this.resetElectionTimer();
  }

  #follow(term: Term, leader: NodeId): void {
    assert(term >= this.currentTerm, 'currentTerm never decreases');
    if (this.role.kind === 'leader') this.#failReads(this.role);
    if (term > this.currentTerm) {
      this.currentTerm = term;
      this.votedFor = NO_NODE;
    }
    this.role = { kind: 'follower', leader };
  }

  /**
   * The round to echo in a reply; 0 for a message of another term. Round numbers are per term, so echoing an old
   * append's round in a newer term would confirm reads of a leader that never sent it.
   */
  roundToEcho(m: { readonly term: Term; readonly round: number }): number {
    return m.term === this.currentTerm ? m.round : 0;
  }

  /** Sends the message with the next Ready, without waiting for its persistence. */
  send(message: Message): void {
    const { outbox } = this;
    // This is usually the only message, and an array literal takes a tenth of the memory of one grown by push().
    if (outbox.messages.length === 0) outbox.messages = [message];
    else outbox.messages.push(message);
  }

  /** Sends the message once all of this node's state so far is durable (§3.8). */
  sendAfterPersist(message: Message): void {
    this.outbox.afterPersist.push(message);
  }

  /**
   * Called when entries from `index` on were truncated or replaced: the writes in flight now confirm only earlier
   * entries. Comparing (index, term) would not be enough, because the same entry may be written again.
   */
  forgetWrites(index: LogIndex): void {
    for (const ready of this.inflight) {
      if (ready.last === null || ready.last.index < index) continue;
      const term = index === 0 ? undefined : this.log.term(index - 1);
      ready.last = term === undefined ? null : { term, index: index - 1 };
    }
  }

  refuse(batch: number, refusal: RefusalReason): void {
    this.outbox.receipts.push({ batch, first: null, refusal });
  }

  /** Records the rule that is being applied, if a trace listener is set. */
  cite(rule: Rule, note = ''): void {
    this.citations?.push({ rule, note });
  }

  /** The state for a trace event. Reuses `before` if nothing has changed, as in most steps. */
  traceState(before: TraceState | null): TraceState {
    if (before !== null && this.#isStill(before)) return before;
    return {
      role: this.roleName,
      term: this.currentTerm,
      votedFor: this.votedFor,
      leader: this.leader,
      commitIndex: this.log.commitIndex,
      stableIndex: this.log.stableIndex,
      appliedIndex: this.log.appliedIndex,
      last: this.log.last,
    };
  }

  #isStill(state: TraceState): boolean {
    const { log } = this;
    return (
      state.commitIndex === log.commitIndex &&
      state.stableIndex === log.stableIndex &&
      state.appliedIndex === log.appliedIndex &&
      state.last.index === log.lastIndex &&
      state.last.term === log.lastTerm &&
      state.term === this.currentTerm &&
      state.role === this.role.kind &&
      state.votedFor === this.votedFor &&
      state.leader === this.leader
    );
  }

  /** A deposed leader can't answer its pending reads. Their callers retry with new request numbers. */
  #failReads(role: LeaderRole): void {
    for (const { from, read } of [...role.earlyReads, ...role.pendingReads]) {
      if (from === this.id) this.outbox.reads.push({ read, index: null });
    }
  }
}

function checkConfig(config: RaftConfig): void {
  assert(Number.isSafeInteger(config.id), 'the node id is a safe integer');
  assert(config.id > NO_NODE, 'the node id is positive');
  assert(config.heartbeatTicks >= 1, 'a heartbeat takes at least one tick');
  assert(config.electionTicks > config.heartbeatTicks, 'elections take longer than heartbeats');
  assert(!config.leaseReads || config.checkQuorum, 'lease reads need checkQuorum');
  assert(config.inflightMessagesMax >= 1, 'at least one append may be in flight');
  assert(config.appendEntriesMax >= 1, 'an append may carry at least one entry');
}
