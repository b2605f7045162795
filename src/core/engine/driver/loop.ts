// The turns of a running node: persist, send, apply, answer. The loop is created only after the log and the state
// machine are recovered, so it is never partly initialized.
//
//   what arrives in a turn          the turn's end, once
//   messages      --step-->         proposals, reads --step--> core
//   completions   --step-->         while (ready): store.append, gather messages
//   proposals, reads: gathered      transport.send, once; machine.apply in one batch; answers
//
// Nothing on the path of one proposal allocates more than the proposal itself: no promise, timer
// or closure. A write that fails stops the node for good (persister.ts).

import type { KontikiError, Outcome } from '../../base/errors.ts';
import type { Input, Ready } from '../raft/io.ts';
import type { Message } from '../raft/messages.ts';
import { Raft } from '../raft/raft.ts';
import type {
  ConfigChange,
  LogIndex,
  NodeId,
  PersistentState,
  Proposal,
  SnapshotMeta,
  Term,
} from '../raft/types.ts';
import type { Presence, TransportEvents } from '../wire/transport.ts';
import { Applier } from './apply/applier.ts';
import { ApplyLag } from './apply/apply-lag.ts';
import { Backpressure } from './backpressure.ts';
import { CommitNotifier } from './commit-notifier.ts';
import { DivergedPeers } from './diverged.ts';
import type {
  DriverReport,
  LoopOptions,
  ProposalSink,
  RaftCore,
  ReadSink,
} from './driver-types.ts';
import { internalError, storageError } from './errors.ts';
import { haltError } from './halt-error.ts';
import { Intake, overloaded, randomStart } from './intake.ts';
import { LeaderChanges } from './leader-changes.ts';
import { leaderUnreachableError } from './leader-link.ts';
import { type LeaseCore, ReadLeases } from './leases/read-leases.ts';
import type { ClosingSnapshot } from './machine.ts';
import { Outgoing } from './outgoing.ts';
import { OverloadRejections } from './overload-rejections.ts';
import { PeerPresence } from './peer-presence.ts';
import { Persister } from './persister.ts';
import { ProposalTracker } from './proposals.ts';
import { ReadRounds } from './reads.ts';
import { Service } from './service.ts';
import { Snapshots } from './snapshots/snapshots.ts';
import { TermJumpFilter } from './term-jump-filter.ts';
import { Ticks } from './ticks.ts';
import { Transfer } from './transfer.ts';

/** Work beyond this many rounds continues in the next turn. */
const ROUNDS_PER_TURN_MAX = 64;
const SWEEP_MS = 50;
const NO_READER: ReadSink = { ready() {}, failed() {} };

/** Runs the turns of a node: it steps the core, and then persists, sends and applies what each Ready lists. */
export class Loop implements TransportEvents {
  readonly core: RaftCore;
  readonly service: Service;
  readonly lag: ApplyLag;
  readonly #options: LoopOptions;
  readonly #fail: (error: KontikiError) => void;
  readonly #persister: Persister;
  readonly #tracker: ProposalTracker;
  readonly #intake: Intake;
  readonly #reads: ReadRounds;
  readonly #leases: ReadLeases | undefined;
  readonly #refusedReads: OverloadRejections;
  readonly #applier: Applier;
  readonly #snapshots: Snapshots;
  readonly #transfer: Transfer;
  readonly #ticks: Ticks;
  readonly #presence: PeerPresence;
  readonly #leaderChanges: LeaderChanges;
  readonly #commitNotifier: CommitNotifier;
  readonly #runTurn = () => this.#turn();
  readonly #leaderError = () =>
    leaderUnreachableError(
      this.#options.raft.id,
      this.core.leader,
      this.#options.transport.links(),
    );

  #halted = false;
  #appliedIndex: LogIndex;
  #scheduled = false;
  #inTurn = false;
  /** Work arrived during this turn that needs another turn. */
  #again = false;
  #sweptAt = 0;
  readonly #backpressure = new Backpressure();
  readonly #outgoing: Outgoing;
  readonly #termJumps: TermJumpFilter;
  readonly #diverged: DivergedPeers;
  #hasJoined = false;
  /** At least 1, the term of a new cluster's first entry. */
  readonly #startTerm: Term;

  /** @param fail must end the node, and with it this loop, before it returns. */
  constructor(options: LoopOptions, state: PersistentState, fail: (error: KontikiError) => void) {
    this.#options = options;
    this.#fail = fail;
    const { store, machine, clock, raft, tickMs, limits, events = {}, replies = null } = options;
    const createCore = options.createCore ?? ((c, s, a) => new Raft(c, s, a));
    const electionMs = raft.electionTicks * tickMs;
    this.#appliedIndex = machine.applied.index;
    const { commitGate, readLeases, clusterFormat = () => 0 } = options;
    // The leader asks for the limit after any input.
    const limitRose = () => this.step({ kind: 'tellCommit', index: core.untoldCommit });
    this.#leases =
      readLeases &&
      new ReadLeases(readLeases, {
        clock,
        clusterFormat,
        limitRose,
        core: () => core as LeaseCore,
        serves: () => this.#serves,
        renew: () => this.read(NO_READER),
      });
    const config = { ...raft, tickMs, commitLimit: (commitGate ?? this.#leases)?.commitLimit };
    const core: RaftCore = createCore(config, state, this.#appliedIndex);
    this.core = core;
    this.#startTerm = Math.max(1, core.currentTerm);
    if (commitGate) commitGate.limitRose = limitRose;
    const tracker = new ProposalTracker(limits, this.#appliedIndex);
    this.#tracker = tracker;
    this.#intake = new Intake(
      {
        core,
        tracker,
        clock,
        entryBytesMax: raft.entryBytesMax,
        requestTimeoutMs: limits.requestTimeoutMs,
        isLate: () => this.lag.isLate,
        isLinkUp: peer => options.transport.isUp(peer),
      },
      randomStart(raft.random),
    );
    this.#refusedReads = new OverloadRejections(options.clock);
    this.#reads = new ReadRounds({
      requestTimeoutMs: limits.requestTimeoutMs,
      pendingMax: limits.pendingMax,
      retryMs: Math.max(electionMs / 2, 2 * tickMs),
      groupMs: tickMs,
      firstNumber: randomStart(raft.random),
    });
    this.#persister = new Persister(store, {
      persisted: (ready, messages, wrote) => this.#persisted(ready, messages, wrote),
      persistFailed: error => fail(storageError(error)),
    });
    const applier = new Applier(
      { machine, store, clock, limits, events, replies, tracker, state },
      {
        applied: index => this.#applied(index),
        restored: meta => this.#restored(meta),
        entryAt: index => core.entryAt(index),
        logBase: () => {
          const { snapshotIndex: index, compacted } = core.report();
          return { index, term: core.entryAt(index)?.term ?? compacted.term };
        },
        wake: () => this.#schedule(),
        rebuilt: () => {
          this.#snapshots.maker.takeSoon();
          this.#schedule();
        },
        stall: (error, index) => this.service.stall(error, index),
        fail,
      },
    );
    this.#applier = applier;
    this.service = new Service({ options, core, applier, step: input => this.step(input) });
    this.lag = new ApplyLag(options, applier, this.service);
    this.#snapshots = new Snapshots(options, applier, state.snapshot.last.index, {
      step: input => this.step(input),
      fail,
      compactedIndex: () => core.report().compacted.index,
    });
    this.#outgoing = new Outgoing(options.transport, this.#backpressure);
    this.#transfer = new Transfer(core, 2 * electionMs);
    this.#termJumps = new TermJumpFilter(text => events.log?.('error', text));
    this.#diverged = new DivergedPeers(options);
    const times = { tickMs, electionMs, heartbeatTicks: raft.heartbeatTicks };
    this.#ticks = new Ticks(core, clock, times, {
      onTimer: () => this.#tick(),
      isIdle: () => tracker.count === 0 && this.#reads.count === 0 && !this.#intake.hasWork,
      batchesTicks: () => options.batchesTicks?.() ?? false,
    });
    this.#presence = new PeerPresence(core, options, {
      tick: () => this.#ticks.stepped,
      stayedClosed: peer => this.#peerGone(peer),
    });
    this.#leaderChanges = new LeaderChanges({
      core,
      clock,
      events,
      tracker,
      presence: this.#presence,
      transfer: this.#transfer,
      resend: () => this.#resend(),
    });
    this.#commitNotifier = new CommitNotifier(core, clock, () => {
      if (this.#hasWork()) this.#schedule();
    });
  }

  run(): void {
    this.#ticks.start();
    if (this.#options.awaitsEligibility) this.core.step({ kind: 'eligible', isEligible: false });
    else this.#campaignIfAlone();
    this.#schedule();
  }

  becomeEligible(): void {
    this.#ticks.wake();
    this.core.step({ kind: 'eligible', isEligible: true });
    this.#campaignIfAlone();
  }

  /**
   * A new term shows that an election has begun. Its voters hear no leader yet, so they would grant a pre-vote for the next
   * term. That term would depose the winner, and have no leader for an election timeout.
   */
  campaignAtStart(): void {
    if (this.core.currentTerm <= this.#startTerm) this.step({ kind: 'campaign' });
  }

  /** A sole voter need not wait for an election timeout. */
  #campaignIfAlone(): void {
    const { voters, outgoing } = this.core.report().config;
    if (outgoing.length === 0 && voters.length === 1 && voters[0] === this.#options.raft.id)
      this.step({ kind: 'campaign' });
  }

  /** Nothing is sent or written afterwards, and all waiting calls fail. */
  halt(reason: (outcome: Outcome) => KontikiError): void {
    this.#halted = true;
    this.#leases?.stop();
    this.#ticks.stop();
    this.#presence.stop();
    this.#commitNotifier.stop();
    this.#outgoing.drop();
    this.#persister.stop();
    this.#applier.stop();
    this.#snapshots.receiver.stop();
    this.#intake.failAll(reason('not-applied'));
    this.#tracker.failAll(reason);
    this.#reads.failAll(reason('not-applied'));
    this.#transfer.fail(reason('unknown'));
  }

  /** Closes the snapshot files. Call it after halt(). */
  close(): Promise<void> {
    return this.#snapshots.close();
  }

  takeLastSnapshot(snapshot: ClosingSnapshot): Promise<void> {
    return this.#snapshots.maker.takeLast(snapshot);
  }

  releaseLog(): Promise<void> {
    return this.#snapshots.maker.releaseLog();
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  get lacksState(): boolean {
    return this.#applier.lacksState;
  }

  /** Whether this node leads, by the clock (ticks.ts). */
  get isLeading(): boolean {
    return this.#ticks.isLeading;
  }

  get isCutOff(): boolean {
    return this.#presence.isCutOff;
  }

  /** Whether the state is whole, and calls are served. */
  get #serves(): boolean {
    const { lacksState, isRebuilding, restoring } = this.#applier;
    if (lacksState || isRebuilding || restoring) return false;
    return !this.#halted && this.service.refusal === null;
  }

  get isScheduled(): boolean {
    return this.#scheduled;
  }

  logWritten(): Promise<void> | null {
    return this.#persister.drained();
  }

  leadsFor(ms: number): boolean {
    return this.#ticks.leadsFor(ms);
  }

  /** Whether the state machine is in the middle of a batch. */
  get isMidBatch(): boolean {
    return this.#applier.isMidBatch || this.#applier.isStalled;
  }

  report(): Omit<DriverReport, 'state' | 'error'> {
    const { clock, store, transport, raft } = this.#options;
    return {
      raft: this.core.report(),
      pendingProposals: this.#tracker.count,
      pendingBytes: this.#tracker.bytes,
      pendingReads: this.#reads.count,
      persistsInFlight: this.#persister.inFlight,
      persistOldestMs: this.#persister.oldestMs(clock.now()),
      stalled: this.#persister.oldestTicks(this.#ticks.stepped) > raft.electionTicks,
      applyBacklog: this.#applier.backlog,
      unfinishedIndex: this.#options.machine.unfinishedIndex,
      sessions: this.#applier.sessions,
      newestSnapshot: store.newestSnapshot,
      logBytes: store.logBytes,
      ticksSkipped: this.#ticks.skipped,
      lateHeartbeats: this.#ticks.lateHeartbeats,
      links: transport.links(),
      alarms: this.#diverged.alarms,
    };
  }

  // -------------------------------------------------------------------------- inputs

  propose(proposal: Proposal, sink: ProposalSink, timeoutMs?: number): void {
    this.#intake.propose(proposal, sink, timeoutMs);
    this.#schedule();
  }

  changeMembership(
    changes: readonly ConfigChange[],
    data: Uint8Array,
    expectedConfigIndex: LogIndex,
    sink: ProposalSink,
  ): void {
    this.#intake.changeMembership(changes, data, expectedConfigIndex, sink);
    this.#schedule();
  }

  read(sink: ReadSink, timeoutMs?: number): void {
    const isTaken = this.#reads.add(sink, this.#options.clock.now(), timeoutMs);
    if (!isTaken) return this.#refusedReads.add(sink, () => overloaded('reads'));
    this.#schedule();
  }

  whenApplied(index: LogIndex, sink: ReadSink): void {
    this.#reads.awaitApplied(sink, index);
    this.#schedule();
  }

  transferLeadership(to: NodeId, sink: ReadSink): void {
    try {
      this.#ticks.wake();
      this.#transfer.begin(to, sink, this.#options.clock.now());
    } catch (error) {
      this.#failInternally(error);
    }
    this.#schedule();
  }

  /** Steps the core with an input, and schedules a turn. */
  step(input: Input): void {
    if (this.#halted) return;
    try {
      this.#ticks.wake();
      this.core.step(input);
    } catch (error) {
      this.#failInternally(error);
    }
    this.#schedule();
  }

  unreachable(peer: NodeId): void {
    if (this.#halted) return;
    this.#intake.linkDown(peer);
    this.step({ kind: 'unreachable', peer });
  }

  moving(peer: NodeId): void {
    this.step({ kind: 'moving', peer });
  }

  connected(peer: NodeId): void {
    this.#intake.linkUp(peer);
    if (this.#halted) return;
    this.#diverged.onConnected(peer);
    this.#outgoing.repeatReceipts(peer);
    if (!this.#outgoing.isEmpty || this.#intake.hasWork) this.#schedule();
  }

  presence(peer: NodeId, presence: Presence): void {
    if (this.#halted) return;
    this.#presence.set(peer, presence);
    if (presence === 'gone') this.#peerGone(peer);
    if (presence === 'connected' && peer === this.core.leader) this.#resend();
  }

  #peerGone(peer: NodeId): void {
    if (!this.#halted && peer === this.core.leader) this.step({ kind: 'gone', peer });
  }

  /** Sends the waiting calls to a leader that has just become known or reachable. */
  #resend(): void {
    this.#reads.askAgain();
    this.#intake.tick();
    this.#options.events?.leaderReached?.();
    this.#schedule();
  }

  receive(messages: readonly Message[]): void {
    if (this.#halted) return;
    try {
      if (this.#options.raft.leaseReads) this.#catchUpFor(messages);
      else this.#ticks.wake();
      for (let i = 0; i < messages.length; i++) {
        const message = messages[i]!;
        if (this.#termJumps.rejects(message, this.core.currentTerm)) continue;
        if (this.service.rejects(message)) continue;
        if (!this.#hasJoined) this.#join(message);
        this.#diverged.onMessage(message);
        this.#intake.heardFrom(message.from);
        this.#presence.heardFrom(message.from);
        this.#leases?.received(message);
        const refusal = this.#backpressure.refusal(message, this.core.currentTerm);
        if (refusal === null) this.core.step({ kind: 'receive', message });
        else this.#outgoing.add([refusal]);
      }
    } catch (error) {
      this.#failInternally(error);
    }
    if (this.#hasWork()) this.#schedule();
    else this.#sleepOn();
  }

  #join(message: Message): void {
    if (message.kind !== 'append' || message.term < this.core.currentTerm) return;
    this.#hasJoined = true;
    this.#options.events?.joined?.(Math.max(message.leaderCommit, message.prev.index));
  }

  #persisted(ready: number, afterPersist: readonly Message[], wrote: boolean): void {
    if (this.#halted) return;
    this.#outgoing.add(afterPersist);
    if (wrote) this.step({ kind: 'persisted', ready });
  }

  #applied(index: LogIndex): void {
    this.#appliedIndex = index;
    this.core.step({ kind: 'applied', index });
    this.#snapshots.maker.appliedTo(index);
  }

  #restored(meta: SnapshotMeta): void {
    this.#appliedIndex = meta.last.index;
    this.service.restored();
    this.#snapshots.maker.restored(meta);
    this.#diverged.keepMembers(meta.config);
    this.#options.events?.restored?.(meta);
    this.step({ kind: 'applied', index: meta.last.index });
  }

  #tick(): void {
    if (this.#halted) return;
    const now = this.#options.clock.now();
    try {
      this.#ticks.catchUp(now);
      this.#ticks.plan(now);
      this.#intake.tick();
      if (now - this.#sweptAt >= SWEEP_MS) this.#sweep(now);
      if (this.#hasWork()) this.#schedule();
    } catch (error) {
      this.#failInternally(error);
    }
  }

  /** Prolongs or ends the sleep after an input. Each heartbeat postpones a follower's timer, so the sweep is done here. */
  #sleepOn(): void {
    if (!this.#ticks.isAsleep) return;
    const now = this.#options.clock.now();
    try {
      this.#ticks.plan(now);
      if (now - this.#sweptAt >= SWEEP_MS) this.#sweep(now);
    } catch (error) {
      this.#failInternally(error);
    }
  }

  /** Steps overdue ticks first: a message that renews a lease or asks for a read must be judged by the present time. */
  #catchUpFor(messages: readonly Message[]): void {
    if (messages.some(({ kind }) => kind === 'readIndex')) this.#ticks.catchUpForRead();
    else this.#ticks.catchUp(this.#options.clock.now());
  }

  #sweep(now: number): void {
    this.#sweptAt = now;
    this.#tracker.expire(now, this.#leaderError);
    this.#reads.expire(now, this.#leaderError);
    this.#transfer.check(now);
    this.#snapshots.sweep(now);
    this.#diverged.forgetReturned(now);
    this.#presence.sweep();
  }

  // -------------------------------------------------------------------------- the turn

  /** Most ticks and many answers change nothing: an idle node must not cost a turn for each. */
  #hasWork(): boolean {
    if (this.core.hasReady || this.#leaderChanges.isPending) return true;
    return this.#reads.count > 0 || this.#intake.hasWork;
  }

  #schedule(): void {
    if (this.#inTurn) this.#again = true;
    if (this.#scheduled || this.#inTurn || this.#halted) return;
    this.#scheduled = true;
    this.#options.clock.endOfTurn(this.#runTurn);
  }

  #turn(): void {
    this.#scheduled = false;
    if (this.#halted) return;
    this.#inTurn = true;
    this.#again = false;
    let hasMore = false;
    try {
      this.#ticks.wake();
      hasMore = this.#runRounds();
      this.#leases?.publish();
      this.#options.store.flush();
    } catch (error) {
      this.#failInternally(error);
    }
    this.#inTurn = false;
    this.#commitNotifier.watch();
    this.#sleepOn();
    if (hasMore || this.#again) this.#schedule();
  }

  /** Processes Readys and applies entries. Returns true if work is left for the next turn. */
  #runRounds(): boolean {
    const now = this.#options.clock.now();
    if (!this.#halted) this.#leaderChanges.announce();
    this.#intake.submit();
    this.#requestReadIndex(now);
    for (let round = 0; round < ROUNDS_PER_TURN_MAX; round++) {
      const worked = this.#drain(now);
      if (!this.#halted) this.#outgoing.send();
      // The disk writes while the state machine applies.
      if (!this.#halted) this.#options.store.flush();
      const more = this.#applier.run(this.#persister.persistedReady);
      this.#leaderChanges.appliedTo(this.#appliedIndex);
      this.lag.measure(now);
      this.#backpressure.measure(this.lag.backlogShare, () => this.core.report().last.index);
      if (!this.#applier.isRebuilding && !this.#applier.isStalled)
        this.#reads.appliedTo(this.#appliedIndex);
      if (more) return true;
      if (!worked || this.#halted) return false;
    }
    return true;
  }

  #requestReadIndex(now: number): void {
    const read = this.#reads.nextRequest(now);
    if (read === 0) return;
    if (this.#options.raft.leaseReads) this.#ticks.catchUpForRead();
    this.#leases?.asking(read);
    this.core.step({ kind: 'readIndex', read });
  }

  /** Processes the core's Readys; returns false if there were none. */
  #drain(now: number): boolean {
    let ready = this.core.ready();
    if (ready === null) return false;
    for (let i = 0; ready !== null && i < ROUNDS_PER_TURN_MAX; i++) {
      this.#processReady(ready, now);
      ready = this.#halted ? null : this.core.ready();
    }
    if (ready !== null) this.#processReady(ready, now);
    return true;
  }

  #processReady(ready: Ready, now: number): void {
    if (ready.halt !== null) return this.#fail(haltError(ready.halt, this.#options.words));
    const messages = this.#leases?.prepare(ready) ?? ready.messages;
    const { receipts, reads, snapshotReads, snapshotWrites } = ready;
    const { sender, receiver } = this.#snapshots;
    for (let i = 0; i < receipts.length; i++) this.#tracker.receipt(receipts[i]!);
    this.#outgoing.add(messages);
    this.#announceConfigs(ready);
    this.#persister.submit(ready, now, this.#ticks.stepped);
    if (ready.snapshot !== null) this.#applier.enqueueSnapshot(ready.snapshot, ready.number);
    if (ready.committed.length > 0) this.#options.events?.committed?.(ready.committed);
    this.#applier.enqueue(ready.committed);
    for (let i = 0; i < snapshotReads.length; i++) sender.read(snapshotReads[i]!);
    for (let i = 0; i < snapshotWrites.length; i++) receiver.write(snapshotWrites[i]!);
    for (let i = 0; i < reads.length; i++) {
      if (this.#reads.answer(reads[i]!, now)) this.#requestReadIndex(now);
    }
    const { isUrgent } = this.#options.machine;
    if (isUrgent !== undefined && this.core.isLeader && ready.committed.some(isUrgent))
      this.core.step({ kind: 'tellCommit', index: ready.committed.at(-1)!.index });
  }

  #announceConfigs({ entries }: Ready): void {
    const { events } = this.#options;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      if (entry.config === null) continue;
      this.#diverged.keepMembers(entry.config);
      events?.configAppended?.(entry);
    }
  }

  /** Stops the node after an exception, which means a violated invariant or a faulty state machine. */
  #failInternally(error: unknown): void {
    this.#fail(internalError(error));
  }
}
