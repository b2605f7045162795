// Applies committed entries to the state machine, in batches that fit a time slice. Also installs snapshots in log
// order, skips duplicate session commands, and answers the proposers.

import type { Clock } from '../../../base/clock.ts';
import { KontikiError } from '../../../base/errors.ts';
import { assert } from '../../raft/assert.ts';
import { Marks } from '../../raft/extensions/marks.ts';
import type { Entry, LogId, LogIndex, PersistentState, SnapshotMeta } from '../../raft/types.ts';
import type { LogStore } from '../../storage/log-store.ts';
import type { DriverEvents, DriverLimits, ReplyCodec } from '../driver-types.ts';
import { HalfAppliedError, machineError, storageError } from '../errors.ts';
import type { AwaitedResults, Machine } from '../machine.ts';
import type { ProposalTracker } from '../proposals.ts';
import { ApplyBatch, resultOf, sessionError } from './apply-batch.ts';
import { ApplyQueue } from './apply-queue.ts';
import { BatchSize } from './batch-size.ts';
import { ConfigHistory } from './config-history.ts';
import { replayEntries, restoreMachine } from './rebuild.ts';
import { SESSION_PREFIX, SessionTable } from './sessions.ts';

/** The part of the driver that the applier needs. */
export interface ApplierHost {
  /** The state machine has applied all entries up to this index. */
  applied(index: LogIndex): void;
  /** A snapshot has replaced the state. Called outside of a turn; run() has work again. */
  restored(meta: SnapshotMeta): void;
  /** The log entry at this index; undefined if it has been compacted. */
  entryAt(index: LogIndex): Entry | undefined;
  /** The snapshot from which the log continues; ORIGIN before the first snapshot. */
  logBase(): LogId;
  /** Schedules a turn, because run() has work again. */
  wake(): void;
  /**
   * The state was rebuilt, and run() has work again. A snapshot should follow soon, so that no restart meets the
   * command that broke the machine.
   */
  rebuilt(): void;
  /** The machine can't apply the batch that ends at `index`. Returns whether the node keeps running. */
  stall(error: unknown, index: LogIndex): boolean;
  fail(error: KontikiError): void;
}

/** A batch that the state machine has started and not finished. */
interface UnfinishedBatch {
  readonly entries: readonly Entry[];
  readonly slice: ApplyBatch;
}

/** The applier's current activity. Each phase begins and ends at `idle`; `paused` interrupts `midBatch`. */
type Phase =
  /** The applier takes the next batch from the queue. */
  | { readonly kind: 'idle' }
  /** The machine needs more turns for a batch. */
  | { readonly kind: 'midBatch'; readonly batch: UnfinishedBatch }
  /** The unfinished batch is paused until the machine's disk or thread has caught up. */
  | { readonly kind: 'paused'; readonly batch: UnfinishedBatch }
  /** Applying is paused between two batches while the machine flushes to disk. */
  | { readonly kind: 'flushing' }
  /** The state is being replaced, by a snapshot or by applying the log again. */
  | { readonly kind: 'restoring' };

/** The condition of the machine's state. Only a completed `restoring` makes it `whole` again. */
type StateCondition = 'whole' | 'lost' | 'halfApplied' | 'stalled';

const IDLE: Phase = { kind: 'idle' };
/** A command that takes many turns is paused while more than this many bytes wait for the machine's disk. */
const COMMAND_BACKLOG_BYTES_MAX = 64 * 1024 * 1024;
const DISK_POLL_MS = 5;

/** Applies committed entries and snapshots to the state machine in log order, and answers the proposers. */
export class Applier {
  /** While true, no further batch begins. */
  isHeld = false;
  readonly #machine: Machine;
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #limits: DriverLimits;
  readonly #events: DriverEvents;
  readonly #replies: ReplyCodec | null;
  readonly #tracker: ProposalTracker;
  readonly #host: ApplierHost;
  readonly #sessions: SessionTable;
  readonly #batchSize: BatchSize;
  readonly #queue = new ApplyQueue();
  /** Measures the lag by timing one command at a time through the queue. */
  #probe: { readonly index: LogIndex; readonly from: number } | null = null;
  #lagMs = 0;
  /** The last entries that were queued, and that were given to the machine. */
  #queuedIndex: LogIndex = 0;
  #takenIndex: LogIndex = 0;
  #phase: Phase = IDLE;
  #condition: StateCondition;
  #whenSettled: ((isSettled: boolean) => void)[] = [];
  #stopped = false;
  readonly #awaited: AwaitedResults = {
    has: ({ session, index, term }) => session !== 0 || this.#tracker.awaits(index, term),
  };
  readonly #configs: ConfigHistory;
  /** The leadership marks (raft/extensions/marks.ts) of the applied entries. */
  #marks: Marks;

  constructor(
    parts: {
      readonly machine: Machine;
      readonly store: LogStore;
      readonly clock: Clock;
      readonly limits: DriverLimits;
      readonly events: DriverEvents;
      readonly replies: ReplyCodec | null;
      readonly tracker: ProposalTracker;
      readonly state: PersistentState;
    },
    host: ApplierHost,
  ) {
    this.#machine = parts.machine;
    this.#store = parts.store;
    this.#clock = parts.clock;
    this.#limits = parts.limits;
    this.#events = parts.events;
    this.#replies = parts.replies;
    this.#tracker = parts.tracker;
    this.#host = host;
    this.#batchSize = new BatchSize(parts.limits, parts.events.log, parts.clock);
    this.#sessions = new SessionTable(parts.limits.sessionsMax);
    this.#sessions.load(parts.machine.bookkeeping(SESSION_PREFIX));
    this.#configs = new ConfigHistory(parts.state, parts.machine.applied.index);
    this.#marks = new Marks(parts.state);
    this.#marks.truncate(parts.machine.applied.index + 1);
    this.#condition =
      parts.machine.applied.index < parts.state.snapshot.last.index ? 'lost' : 'whole';
  }

  get backlog(): number {
    return this.#queue.backlog;
  }

  /** The size of the queued commands, which stay in memory until they are applied. */
  get backlogBytes(): number {
    return this.#queue.backlogBytes;
  }

  /** The time between the commit of a command and its application. */
  lagMs(now: number): number {
    if (this.#queue.backlog === 0 && !this.isMidBatch) return 0;
    return Math.max(this.#lagMs, this.#probe === null ? 0 : now - this.#probe.from);
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  get restoring(): boolean {
    return this.#phase.kind === 'restoring';
  }

  /** The machine's state is older than the start of the log, until a leader's snapshot arrives (docs/adr/0020). */
  get lacksState(): boolean {
    return this.#condition === 'lost';
  }

  /** Whether the state is being rebuilt and has not reached its former index. No read may see it meanwhile. */
  get isRebuilding(): boolean {
    return this.#condition === 'halfApplied';
  }

  /** Whether the machine has failed within a batch. Only a snapshot or a restart gives it a usable state again. */
  get isStalled(): boolean {
    return this.#condition === 'stalled';
  }

  /** The lowest index of a snapshot that can replace the state; null while one is about to. */
  get replaceableAt(): LogIndex | null {
    if (this.restoring || this.#queue.hasSnapshot) return null;
    return this.isStalled
      ? this.#takenIndex
      : Math.max(this.#takenIndex, this.#machine.applied.index) + 1;
  }

  /** Whether the machine is in the middle of a batch. */
  get isMidBatch(): boolean {
    return this.#phase.kind === 'midBatch' || this.#phase.kind === 'paused';
  }

  /**
   * Resolves to true when the batch in flight has ended, though the next may have begun; to false if the applier stops
   * first.
   */
  settled(): Promise<boolean> {
    return new Promise(resolve => {
      if (!this.isMidBatch || this.#stopped) resolve(!this.isMidBatch);
      else this.#whenSettled.push(resolve);
    });
  }

  enqueue(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    this.#queue.push(entries);
    const { index } = entries[entries.length - 1]!;
    this.#queuedIndex = index;
    this.#probe ??= { index, from: this.#clock.now() };
  }

  enqueueSnapshot(meta: SnapshotMeta, ready: number): void {
    this.#queue.pushSnapshot({ meta, ready });
    // The core hands out the entries after a wanted snapshot again.
    if (this.#isSuspended || this.#queuedIndex > meta.last.index) this.#skipToSnapshot();
    this.#queuedIndex = meta.last.index;
  }

  get #isSuspended(): boolean {
    return this.isHeld || this.isStalled;
  }

  /** The metadata for a snapshot of the state at `last`. */
  metaAt(last: LogId): SnapshotMeta {
    const marks = this.#marks.upTo(last.index);
    return { last, ...this.#configs.at(last.index), ...(marks.length > 0 && { marks }) };
  }

  /** Forgets older configurations: no snapshot before this index will be taken again. */
  forgetBefore(index: LogIndex): void {
    this.#configs.forgetBefore(index);
  }

  /**
   * Applies until nothing is left or the time slice is used up; true when it should be called
   * again in the next turn. A restore waits until the log has recorded it (`persistedReady`).
   */
  run(persistedReady: number): boolean {
    const phase = this.#phase;
    if (this.#stopped || phase.kind === 'paused') return false;
    if (phase.kind === 'midBatch') {
      if (this.#pauseIfBacklogged(phase.batch)) return false;
      // A machine in another thread is always in the middle of a batch under load, unless a snapshot gets a turn.
      const isAwaited = this.#whenSettled.length > 0 && this.#machine.working !== undefined;
      if (!this.#resume(phase.batch) || isAwaited) return true;
    }
    if (this.#queue.isEmpty || this.#waitsForDisk()) return false;
    const until = this.#clock.now() + this.#limits.applySliceMs;
    while (!this.restoring && !this.#stopped) {
      if (this.#queue.isEmpty) return false;
      const { snapshot } = this.#queue;
      if (snapshot !== null) {
        if (snapshot.ready > persistedReady) return false;
        this.#queue.passSnapshot();
        this.#restore(snapshot.meta);
        return false;
      }
      if (this.#isSuspended) return false;
      if (!this.#applyBatch(this.#takeBatch())) return true;
      if (this.#waitsForDisk()) return false;
      if (this.#clock.now() >= until) return !this.#queue.isEmpty;
    }
    return false;
  }

  /**
   * Pauses while the machine's disk is behind, for applied changes would fill the memory. Entries that wait in the
   * queue cost nothing more: the log holds them anyway.
   */
  #waitsForDisk(): boolean {
    if (this.#phase.kind === 'flushing') return true;
    const { backlogBytes = 0 } = this.#machine;
    if (backlogBytes <= this.#limits.machineBacklogBytesMax || this.restoring) return false;
    this.#phase = { kind: 'flushing' };
    this.#machine.flush().then(
      () => {
        this.#phase = IDLE;
        if (!this.#stopped) this.#host.wake();
      },
      error => {
        if (!this.#stopped) this.#host.fail(storageError(error));
      },
    );
    return true;
  }

  /**
   * Pauses a batch until the machine's thread has answered or its disk has caught up. The disk's progress has no
   * event, so it is polled.
   */
  #pauseIfBacklogged(batch: UnfinishedBatch): boolean {
    const { backlogBytes = 0, working = null } = this.#machine;
    const isLong = backlogBytes > COMMAND_BACKLOG_BYTES_MAX;
    if (working === null && !isLong) return false;
    this.#phase = { kind: 'paused', batch };
    const goOn = () => {
      this.#phase = { kind: 'midBatch', batch };
      if (!this.#stopped) this.#host.wake();
    };
    if (working === null) this.#clock.after(DISK_POLL_MS, goOn);
    else void working.then(goOn);
    return true;
  }

  stop(): void {
    this.#stopped = true;
    this.#queue.clear();
    this.#settle();
  }

  #takeBatch(): readonly Entry[] {
    const entries = this.#queue.take(this.#batchSize.max);
    const { runsAlone } = this.#machine;
    if (runsAlone === undefined || entries.length === 1) return entries;
    const at = entries.findIndex(entry => entry.kind === 'config' || runsAlone(entry));
    if (at < 0) return entries;
    const length = Math.max(1, at);
    this.#queue.putBack(entries.slice(length));
    return entries.slice(0, length);
  }

  /** Applies one batch. Returns false if the machine needs more turns for it. */
  #applyBatch(entries: readonly Entry[]): boolean {
    assert(
      entries[0]!.index === this.#machine.applied.index + 1,
      'a batch continues the applied entries',
    );
    const slice = new ApplyBatch(this.#sessions, this.#replies);
    slice.admit(entries);
    this.#takenIndex = entries[entries.length - 1]!.index;
    this.#tracker.applyingTo(this.#takenIndex);
    let results: readonly unknown[] | null;
    this.#batchSize.begin();
    const from = this.#clock.now();
    try {
      results = this.#callMachine({ entries, slice });
      const isInternal = this.#machine.isInternal?.(slice.commands);
      this.#batchSize.recordDuration(slice.commands.length, this.#clock.now() - from, isInternal);
    } catch (error) {
      this.#rebuildAfter(error, entries);
      return true;
    }
    if (results === null) this.#phase = { kind: 'midBatch', batch: { entries, slice } };
    else this.#finishBatch(entries, slice, results);
    return results !== null;
  }

  /** Rebuilds the state without the half-applied command, and gives the machine the batch again. */
  #rebuildAfter(error: unknown, entries: readonly Entry[]): void {
    if (!(error instanceof HalfAppliedError)) return this.#stall(error, entries);
    this.#queue.putBack(entries);
    this.#phase = IDLE;
    this.#condition = 'halfApplied';
    if (this.#skipToSnapshot()) return;
    this.#phase = { kind: 'restoring' };
    this.#rebuild(this.#machine.applied).then(
      () => {
        this.#phase = IDLE;
        this.#condition = 'whole';
        if (this.#stopped) return;
        this.#sessions.load(this.#machine.bookkeeping(SESSION_PREFIX));
        this.#host.rebuilt();
      },
      error => {
        this.#phase = IDLE;
        if (!this.#stopped && !this.#skipToSnapshot()) this.#host.fail(storageError(error));
      },
    );
  }

  #stall(error: unknown, entries: readonly Entry[]): void {
    if (!this.#host.stall(error, this.#takenIndex)) throw error;
    this.#phase = IDLE;
    this.#condition = 'stalled';
    // In a replay, the batch may have the entry that makes this node a member.
    this.#recordConfigsAndMarks(entries);
    this.#skipToSnapshot();
  }

  /** Skips ahead to a queued snapshot, if any. It replaces the state anyway, so earlier entries can be dropped. */
  #skipToSnapshot(): boolean {
    if (!this.#queue.skipToSnapshot()) return false;
    this.#probe = null;
    this.#host.wake();
    return true;
  }

  async #rebuild(last: LogId): Promise<void> {
    const machine = this.#machine;
    const { sessionsMax } = this.#limits;
    const parts = { machine, clock: this.#clock, replies: this.#replies };
    const entryAt = (index: LogIndex) => this.#host.entryAt(index);
    const again = { ...parts, sessionsMax, entryAt, isStopped: () => this.#stopped };
    let from = -1;
    do {
      const base = this.#host.logBase();
      if (base.index === from || base.index > last.index) {
        const text = `the state can't be rebuilt: the log begins at index ${base.index}.`;
        throw new KontikiError('MACHINE_FAILED', 'unknown', text);
      }
      from = base.index;
      if (from > 0) await restoreMachine(machine, this.#store, this.metaAt(base), this.#clock);
      else await machine.reset!();
    } while (!(await replayEntries(again, last)));
  }

  #resume({ entries, slice }: UnfinishedBatch): boolean {
    let results: readonly unknown[] | null;
    try {
      results = this.#callMachine(null);
      if (results === null) return false;
      this.#phase = IDLE;
      this.#finishBatch(entries, slice, results);
    } catch (error) {
      this.#rebuildAfter(error, entries);
    }
    this.#settle();
    return true;
  }

  #finishBatch(entries: readonly Entry[], slice: ApplyBatch, results: readonly unknown[]): void {
    const { commands } = slice;
    if (results.length !== commands.length) {
      const counts = `${results.length} results for ${commands.length} commands`;
      throw new KontikiError('MACHINE_FAILED', 'unknown', `the state machine gave ${counts}.`);
    }
    const { term, index } = entries[entries.length - 1]!;
    if (this.#probe !== null && index >= this.#probe.index) {
      this.#lagMs = this.#clock.now() - this.#probe.from;
      this.#probe = null;
    }
    this.#commit({ term, index }, slice, results);
    assert(
      this.#machine.applied.index === index,
      'a commit moves the state to the end of its batch',
    );
    assert(this.#machine.durable.index <= index, 'only applied entries are flushed');
    this.#recordConfigsAndMarks(entries);
    if (commands.length > 0) this.#events.applied?.(commands, results);
    this.#answer(entries, slice, results);
    this.#tracker.appliedTo(index);
    this.#host.applied(index);
  }

  /** Applies the batch or, given null, resumes the batch in flight. */
  #callMachine(batch: UnfinishedBatch | null): unknown[] | null {
    try {
      return batch === null
        ? this.#machine.resume!()
        : this.#machine.apply(batch.slice.commands, this.#awaited, batch.entries);
    } catch (error) {
      throw machineError(error);
    }
  }

  /** Commits the commands and their session records to the state atomically. */
  #commit(last: LogId, slice: ApplyBatch, results: readonly unknown[]): void {
    try {
      this.#machine.commit(last, slice.settle(results, this.#machine));
    } catch (error) {
      throw machineError(error);
    }
  }

  #settle(): void {
    const waiting = this.#whenSettled;
    this.#whenSettled = [];
    for (const resolve of waiting) resolve(!this.isMidBatch);
  }

  #recordConfigsAndMarks(entries: readonly Entry[]): void {
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      if (entry.kind === 'noop') this.#marks.record(entry);
      if (entry.config === null) continue;
      this.#configs.add(entry.index, entry.config);
      this.#events.configApplied?.(entry);
    }
  }

  #answer(entries: readonly Entry[], slice: ApplyBatch, results: readonly unknown[]): void {
    if (this.#tracker.count === 0) return;
    let next = 0;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      const applied = slice.isApplied(entry);
      const result = applied ? results[next++] : undefined;
      if (applied || entry.kind !== 'command') {
        this.#tracker.applied(entry.index, entry.term, applied ? result : resultOf(entry));
        continue;
      }
      const verdict = slice.verdictOn(entry);
      if (typeof verdict === 'string') {
        this.#tracker.rejected(entry.index, entry.term, sessionError(entry, verdict));
      } else {
        assert(verdict.reply !== null, 'a repeated command has the reply of the first');
        const reply = this.#replies!.decode(verdict.reply);
        this.#tracker.applied(entry.index, entry.term, reply);
      }
    }
  }

  #restore(meta: SnapshotMeta): void {
    this.#phase = { kind: 'restoring' };
    const loadSessions = () => {
      if (!this.#stopped) this.#sessions.load(this.#machine.bookkeeping(SESSION_PREFIX));
    };
    const restored = restoreMachine(this.#machine, this.#store, meta, this.#clock);
    restored.then(loadSessions).then(
      () => {
        this.#phase = IDLE;
        this.#condition = 'whole';
        if (this.#stopped) return;
        const { last, config, configIndex } = meta;
        this.#probe = null;
        this.#configs.restart(configIndex, config);
        this.#marks = new Marks({ snapshot: meta, entries: [] });
        this.#tracker.skippedTo(last.index);
        this.#host.restored(meta);
      },
      error => {
        this.#phase = IDLE;
        if (!this.#stopped) this.#host.fail(storageError(error));
      },
    );
  }
}
