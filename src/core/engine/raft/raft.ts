// One replica. Inputs go in through step(), and effects come out of ready(); io.ts is the contract. This file has the rules for
// all servers (Figure 2), and passes each input to the file that has its rule.
//
// Comments cite rules by the ids of docs/internals/figure-2.md, such as AE3 for the third rule of AppendEntries.

import { handleAppend } from './append-entries.ts';
import { assert, unreachable } from './assert.ts';
import { maybeCommit } from './commit.ts';
import { compact } from './compaction.ts';
import type { RaftConfig } from './config.ts';
import { Core, type InflightReady, type LeaderRole, Outbox } from './core.ts';
import {
  campaign,
  campaignForTransfer,
  handleVoteReply,
  handleVoteRequest,
  recordOwnVote,
} from './election.ts';
import { ignoresCandidate, isBoundByLease } from './extensions/check-quorum.ts';
import { owesCommit } from './extensions/deferred-commits.ts';
import { useMark } from './extensions/divergence.ts';
import { campaignEarly } from './extensions/early-election.ts';
import { halts } from './extensions/evidence.ts';
import { isConfirmed, renewPromise } from './extensions/lease.ts';
import { LeaseView } from './extensions/lease-view.ts';
import { handleMoving, handleUnreachable } from './extensions/link-hints.ts';
import { hasProposedTerm } from './extensions/pre-vote.ts';
import { quietTicks, skipTicks } from './extensions/quiet-ticks.ts';
import {
  admitEarlyReads,
  handleReadIndex,
  handleReadIndexReply,
  readIndex,
  releaseReads,
} from './extensions/read-index.ts';
import { contact, restartRounds } from './extensions/rounds.ts';
import { handOverToBest, maybeHandOver, transferLeadership } from './extensions/transfer.ts';
import type { Halt, Input, Ready } from './io.ts';
import { bootstrap, isRemoved, maybeLeaveJoint } from './membership.ts';
import type { AppendRequest, Message, SnapshotRequest } from './messages.ts';
import {
  handleForward,
  handleForwardChange,
  handleForwardReceipt,
  propose,
  proposeChange,
} from './proposals.ts';
import { isMember } from './quorum.ts';
import {
  flushAppends,
  handleAppendAccepted,
  handleAppendRejected,
  wantsFlush,
} from './replication.ts';
import { type ElectionReport, type RaftReport, reportOf } from './report.ts';
import {
  bootstrapFrom,
  handleSnapshot,
  handleSnapshotChunk,
  handleSnapshotReply,
  handleSnapshotWritten,
} from './snapshot.ts';
import { tick } from './time.ts';
import { RECEIVED, TRACE_VERSION, type TraceListener, type TraceState } from './trace.ts';
import {
  type Configuration,
  type Entry,
  type HardState,
  type History,
  type LogIndex,
  NO_NODE,
  type NodeId,
  type PersistentState,
  type SnapshotMeta,
  type Term,
} from './types.ts';

/** The consensus algorithm for one replica, as a function of its inputs. It never waits, reads a clock or touches a disk. */
export class Raft {
  /** @internal */
  readonly leaseView: LeaseView;
  readonly #core: Core;
  #readyNumber = 0;
  /** No input has arrived since ready() last returned null. */
  #isIdle = false;
  #stepNumber = 0;
  #traced: TraceState | null = null;

  /**
   * @param state what storage recovered; for a new node an empty log with the initial
   *   configuration in `state.snapshot.config`
   * @param appliedIndex what the state machine's own durable state includes; at least the
   *   snapshot's last index once the snapshot is restored
   */
  constructor(config: RaftConfig, state: PersistentState, appliedIndex: LogIndex) {
    this.#core = new Core(config, state, appliedIndex);
    this.leaseView = new LeaseView(this.#core);
  }

  /** Called with one event per step; null, the default, costs nothing. */
  set listener(listener: TraceListener | null) {
    this.#core.listener = listener;
  }

  /** Takes one input. Effects gather for the next ready(). */
  step(input: Input): void {
    const core = this.#core;
    if (core.halt !== null) return;
    this.#stepNumber += 1;
    this.#isIdle = false;
    if (core.listener === null) {
      this.#dispatch(input);
      this.#settle();
      return;
    }
    core.citations = [];
    const was = core.traceState(this.#traced);
    this.#dispatch(input);
    this.#settle();
    const now = core.traceState(was);
    this.#traced = now;
    const received = input.kind === 'receive' ? input.message : null;
    core.listener({
      version: TRACE_VERSION,
      node: core.id,
      step: this.#stepNumber,
      input: received === null ? input.kind : RECEIVED[received.kind],
      from: received?.from ?? NO_NODE,
      rules: core.citations,
      halt: core.halt,
      was,
      now,
    });
    core.citations = null;
  }

  /** All effects since the last Ready, or null when there are none. */
  ready(): Ready | null {
    if (this.#isIdle) return null;
    const core = this.#core;
    if (core.halt !== null) return this.#lastReady(core.halt);
    if (core.role.kind === 'leader') flushAppends(core, core.role);
    const entries = core.log.takeUnstable();
    const hardState = this.#takeHardState(entries);
    // All1: if commitIndex > lastApplied, apply the entries in between (§5.3).
    const committed = core.mayApply ? core.log.takeCommitted() : [];
    const isUnchanged = hardState === null && committed.length === 0 && entries.length === 0;
    this.#isIdle = isUnchanged && core.outbox.isEmpty;
    if (this.#isIdle) return null;
    const out = core.outbox.take();
    this.#readyNumber += 1;
    const mustPersist = hardState !== null || entries.length > 0 || out.snapshot !== null;
    if (mustPersist) core.inflight.push(this.#inflightOf(entries, hardState, out.snapshot));
    return {
      number: this.#readyNumber,
      hardState,
      entries,
      committed,
      mustPersist,
      messages: out.messages,
      afterPersist: out.afterPersist,
      receipts: out.receipts,
      reads: out.reads,
      snapshotReads: out.snapshotReads,
      snapshotWrites: out.snapshotWrites,
      snapshot: out.snapshot,
      halt: null,
    };
  }

  /** The final Ready of a halted replica: only the reason, without any pending effects. */
  #lastReady(halt: Halt): Ready {
    this.#isIdle = true;
    this.#readyNumber += 1;
    return {
      ...new Outbox().take(),
      number: this.#readyNumber,
      hardState: null,
      entries: [],
      committed: [],
      mustPersist: false,
      halt,
    };
  }

  /** Cheaper than ready(), for a driver that asks after each tick: is there anything to take? */
  get hasReady(): boolean {
    const core = this.#core;
    if (this.#isIdle) return false;
    if (core.halt !== null || !core.outbox.isEmpty) return true;
    if (core.log.hasUnstable() || (core.mayApply && core.log.hasCommitted())) return true;
    return this.#voteChanged() || (core.role.kind === 'leader' && wantsFlush(core, core.role));
  }

  report(): RaftReport {
    return reportOf(this.#core);
  }

  /** The election timer and the votes received so far, for visualizations. */
  get election(): ElectionReport {
    const { role, ticksSinceContact, electionTimeoutTicks } = this.#core;
    const votes = 'votes' in role ? [...role.votes].filter(([, granted]) => granted) : [];
    return {
      elapsedTicks: ticksSinceContact,
      timeoutTicks: electionTimeoutTicks,
      votes: votes.map(([id]) => id),
    };
  }

  /** The current leader, or NO_NODE. Cheaper than report(), for a driver that asks every turn. */
  get leader(): NodeId {
    return this.#core.leader;
  }

  /** The commit index if some follower has not been sent it yet; otherwise 0. See `tellCommit`. */
  get untoldCommit(): LogIndex {
    const core = this.#core;
    const owes = core.role.kind === 'leader' && owesCommit(core, core.role);
    return owes ? core.log.commitIndex : 0;
  }

  /** @internal The number of ticks for which the driver may sleep, if it steps those that are due before any other input. */
  get quietTicks(): number {
    return quietTicks(this.#core);
  }

  get currentTerm(): Term {
    return this.#core.currentTerm;
  }

  get history(): History {
    const { commitIndex, marks } = this.#core.log;
    return { commitIndex, marks: marks.all };
  }

  /** The configuration in force. */
  get membership(): Configuration {
    return this.#core.membership;
  }

  get isLeader(): boolean {
    return this.#core.role.kind === 'leader';
  }

  /**
   * Whether this node leads, and a quorum has confirmed that within an election timeout. A leader whose process was
   * paused may have been replaced. `ticksPassed` are ticks that have elapsed but were not stepped yet.
   */
  leadsNow(ticksPassed: number): boolean {
    const { role } = this.#core;
    return role.kind === 'leader' && isConfirmed(this.#core, role, ticksPassed);
  }

  /** The term of an entry that is still held in the log; undefined for all others. */
  termAt(index: LogIndex): number | undefined {
    return this.#core.log.term(index);
  }

  /** An entry that is still held in the log; undefined for all others. */
  entryAt(index: LogIndex): Entry | undefined {
    return this.#core.log.entry(index);
  }

  #dispatch(input: Input): void {
    const core = this.#core;
    switch (input.kind) {
      case 'tick':
        skipTicks(core, input.missed ?? 0);
        return tick(core);
      case 'receive':
        return this.#receive(input.message);
      case 'propose':
        return propose(core, input);
      case 'persisted':
        return this.#persisted(input.ready);
      case 'applied':
        return core.log.appliedTo(input.index);
      case 'changeMembership':
        return proposeChange(core, input);
      case 'found':
        return bootstrap(core, input.config, input.data);
      case 'foundFrom':
        return bootstrapFrom(core, input.meta);
      case 'snapshotTaken':
        return compact(core, input.meta, input.obsoleteIndex);
      case 'snapshotChunk':
        return handleSnapshotChunk(core, input);
      case 'snapshotWritten':
        return handleSnapshotWritten(core, input);
      // The other inputs belong to extensions.
      case 'suspended':
        return restartRounds(core);
      case 'useMark':
        return useMark(core, input.value);
      case 'quarantine':
        return core.quarantine(input.isQuarantined);
      case 'wantSnapshot':
        core.log.wantedIndex = input.index;
        return;
      case 'eligible':
        core.isEligible = input.isEligible;
        return;
      case 'transfer':
        if (core.role.kind === 'leader') transferLeadership(core, core.role, input.to);
        return;
      case 'readIndex':
        return readIndex(core, input.read);
      case 'campaign':
        return isBoundByLease(core) ? undefined : campaign(core);
      case 'tellCommit':
        if (core.role.kind === 'leader') core.role.commitToAnnounce = input.index;
        return;
      case 'moving':
        return handleMoving(core, input.peer);
      case 'unreachable':
        return handleUnreachable(core, input.peer);
      case 'gone':
        return campaignEarly(core, input.peer);
      default:
        return unreachable(input);
    }
  }

  /** A leader's work after any input: advances the commit, releases reads, and continues a transfer. */
  #settle(): void {
    const core = this.#core;
    if (core.role.kind !== 'leader') return;
    const { role } = core;
    if (maybeCommit(core, role)) {
      admitEarlyReads(core, role);
      if (isRemoved(core)) return this.#stepDownAfterRemoval(role);
      maybeLeaveJoint(core, role);
    }
    releaseReads(core, role);
    const target = role.progress.get(role.transferTarget);
    if (target !== undefined) maybeHandOver(core, role, target);
  }

  #stepDownAfterRemoval(role: LeaderRole): void {
    const core = this.#core;
    core.cite('§4.2.2', 'not in the committed configuration');
    releaseReads(core, role);
    handOverToBest(core, role);
    // The others must learn of the commit, or they would wait for this node's next term.
    role.commitToAnnounce = core.log.commitIndex;
    flushAppends(core, role);
    core.becomeFollower(core.currentTerm, NO_NODE);
  }

  // -------------------------------------------------------------------------- messages

  /** Fol1: responds to a peer's message, after the checks that all kinds share. */
  #receive(m: Message): void {
    const core = this.#core;
    if (m.to !== core.id || m.from === core.id) return;
    if ((m.kind === 'append' || m.kind === 'snapshot') && halts(core, m)) return;
    if (m.kind === 'voteRequest' && ignoresCandidate(core, m)) return;
    if (m.term > core.currentTerm && !this.#adoptTerm(m)) return;
    switch (m.kind) {
      case 'voteRequest':
        return handleVoteRequest(core, m);
      case 'append':
        if (m.term === core.currentTerm) this.#heardLeader(m);
        return handleAppend(core, m);
      case 'snapshot':
        if (m.term === core.currentTerm) this.#heardLeader(m);
        return handleSnapshot(core, m);
      case 'forward':
        return handleForward(core, m);
      case 'forwardChange':
        return handleForwardChange(core, m);
      case 'forwardReceipt':
        return handleForwardReceipt(core, m);
      case 'readIndex':
        return handleReadIndex(core, m);
      case 'readIndexReply':
        return handleReadIndexReply(core, m);
      case 'voteReply':
      case 'appendAccepted':
      case 'appendRejected':
      case 'snapshotReply':
      case 'timeoutNow':
        // A reply from an older term answers another candidacy or leadership, and says nothing about this one.
        if (m.term >= core.currentTerm) this.#receiveCurrent(m);
        return;
      default:
        return unreachable(m);
    }
  }

  #receiveCurrent(
    m: Extract<
      Message,
      { kind: 'voteReply' | 'appendAccepted' | 'appendRejected' | 'snapshotReply' | 'timeoutNow' }
    >,
  ): void {
    const core = this.#core;
    switch (m.kind) {
      case 'voteReply':
        return handleVoteReply(core, m);
      case 'appendAccepted':
        return handleAppendAccepted(core, m);
      case 'appendRejected':
        return handleAppendRejected(core, m);
      case 'snapshotReply': {
        const progress = contact(core, m.from, m.round);
        if (progress !== null) handleSnapshotReply(core, progress, m);
        return;
      }
      case 'timeoutNow':
        core.cite('§3.10', `${m.from} hands over`);
        return campaignForTransfer(core);
      default:
        return unreachable(m);
    }
  }

  /** Handles a message with a higher term than this node's. Returns false if it is to be ignored altogether. */
  #adoptTerm(m: Message): boolean {
    const core = this.#core;
    if (hasProposedTerm(m)) return true;
    if (this.#isOutsidersReply(m)) return false;
    // All2: if RPC request or response contains term T > currentTerm: set currentTerm = T, convert
    // to follower (§5.1).
    core.cite('All2', `term ${m.term} of ${m.from}`);
    core.adoptTerm(m.term);
    return true;
  }

  /**
   * A reply from a non-member must not end this node's term: it may be a late reply to a request sent before that node
   * was removed.
   */
  #isOutsidersReply(m: Message): boolean {
    const { role, membership } = this.#core;
    if (m.kind === 'voteReply') return !isMember(membership, m.from);
    const isReply =
      m.kind === 'appendAccepted' || m.kind === 'appendRejected' || m.kind === 'snapshotReply';
    return isReply && role.kind === 'leader' && !role.progress.has(m.from);
  }

  /** Records the sender of an append or snapshot in the current term as the leader. */
  #heardLeader(m: AppendRequest | SnapshotRequest): void {
    const core = this.#core;
    assert(core.role.kind !== 'leader', 'at most one leader is elected in a term (§5.2)');
    renewPromise(core, m);
    if (core.knownLeader.term !== m.term) core.knownLeader = { term: m.term, id: m.from };
    if (core.role.kind === 'follower') {
      core.role.leader = m.from;
      core.ticksSinceContact = 0;
      return;
    }
    // Cand3: AppendEntries from the new leader: convert to follower (§5.2).
    core.cite('Cand3', `${m.from} leads term ${m.term}`);
    core.becomeFollower(m.term, m.from);
  }

  // -------------------------------------------------------------------------- completions

  /** Records that the writes of all Readys up to this one are durable. Only now do they count for a commit or a vote. */
  #persisted(number: number): void {
    const core = this.#core;
    while (core.inflight.length > 0 && core.inflight[0]!.number <= number) {
      const done = core.inflight.shift()!;
      if (done.hardState !== null) core.durable = done.hardState;
      if (done.last !== null) core.log.stableTo(done.last);
      if (core.inflight.length > 0) core.inflight[0]!.sinceTick = core.tick;
    }
    recordOwnVote(core);
  }

  #takeHardState(entries: readonly Entry[]): HardState | null {
    const core = this.#core;
    const { handed } = core;
    const voteChanged = this.#voteChanged();
    // The commit index is only a hint: it is saved along with other writes, and never causes one.
    if (!voteChanged && entries.length === 0) return null;
    const next = core.hardState;
    if (!voteChanged && handed.commitIndex === next.commitIndex) return null;
    core.handed = next;
    return next;
  }

  #voteChanged(): boolean {
    const { handed, currentTerm, votedFor } = this.#core;
    return handed.currentTerm !== currentTerm || handed.votedFor !== votedFor;
  }

  #inflightOf(
    entries: readonly Entry[],
    hardState: HardState | null,
    snapshot: SnapshotMeta | null,
  ): InflightReady {
    const entry = entries.at(-1);
    const written = entry === undefined ? null : { term: entry.term, index: entry.index };
    const last = written ?? snapshot?.last ?? null;
    return { number: this.#readyNumber, last, hardState, sinceTick: this.#core.tick };
  }
}
