// The reference model of one node's log: the entries passed to storage, and the part that storage has confirmed as
// durable. After a crash the node must recover the durable part, plus at most a prefix of the pending batches.

import type { RaftConfig } from '../../../core/engine/raft/config.ts';
import type { Ready } from '../../../core/engine/raft/io.ts';
import { entryBytes, type PlacedConfig } from '../../../core/engine/raft/log.ts';
import type { RaftReport } from '../../../core/engine/raft/report.ts';
import type {
  Configuration,
  Entry,
  HardState,
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
  Term,
} from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { LogBatch } from '../../../core/engine/storage/log-store.ts';
import {
  applyChange,
  type Change,
  type CrashState,
  crashStates,
  type DurablePast,
  mismatch,
  type Vote,
} from './crash-states.ts';
import { describe, quorumsIntersect } from './quorums.ts';
import { recoveryFault } from './recovery-check.ts';
import { checkSample, exceededBound, Matches } from './samples.ts';
import type { Shadow } from './shadow.ts';
import { chain, ShadowLog } from './shadow-log.ts';
import { checkStep } from './state-check.ts';
import type { CoreObserver, Cursors } from './watched.ts';

/** Messages of older terms have long left. */
const REACHED_TERMS_MAX = 8;

export class NodeShadow {
  readonly id: NodeId;
  handed = new ShadowLog();
  durable = new ShadowLog();
  /** The durable log as it was when a fault last rolled back or replaced the disk. */
  beforeLoss: ShadowLog | null = null;
  /** The term as last seen in a step of the node's core; it never decreases while the disk lives. */
  term: Term = 0;
  commitIndex: LogIndex = 0;
  vote: Vote = { term: 0, votedFor: NO_NODE };
  isLeader = false;
  bootstrapped = false;
  /** A sync of this incarnation failed. */
  syncFailed = false;
  /** The disk has corrupted data. The node may refuse to start, but must not silently lose entries. */
  damaged = false;
  /** The node's snapshot or state machine was damaged or lost, and it has not fetched a new state yet. */
  lacksState = false;
  /** Snapshot files up to this index may be damaged. The log may start at one of them, now or after a crash. */
  damagedStates: LogIndex = -1;
  /** The place of the damage, if it is known. */
  damagedAt: string | null = null;
  /** The snapshot index at which the last recovered log starts. */
  beginsAt: LogIndex = 0;
  /** The last index that the disk had before it was rolled back; 0 if it was not. */
  lostUpTo: LogIndex = 0;
  /** The same for the rollback before, if the node had not caught up since. A repair is such a second rollback. */
  lostEarlierUpTo: LogIndex = 0;
  /** The node has detected that its disk lost entries, and must do nothing more. */
  halted = false;
  /** The reason for which the node began to write its data-loss marker since it last started; empty if it did not. */
  condemnedFor = '';
  #condemned = false;
  /** The hash of the log up to `lostUpTo`. */
  #lost = 0;
  /** Of all entries that this node's log has ever had. */
  #largestEntryBytes = 0;
  /** The next index that the state machine will be given. */
  nextApplied: LogIndex = 1;
  /** The first entry that a write in flight replaces; Infinity when none does. */
  firstInFlight = Infinity;
  #notedCommit: LogIndex = 0;
  /** The newest complete snapshot file of the running store. */
  newestFile: () => SnapshotMeta | null = () => null;
  /** Ticks since the node last heard from a leader. Below `electionTicks` it must ignore other candidates. */
  ticksSilent = 0;
  electionTicks = 0;
  /** Ticks since the node heard a leader or started, with those for which it was paused. */
  ticksSinceLeader = 0;
  /** For this many ticks the node votes for nobody, for a leader may hold a lease; 0: there are no leases. */
  leaseTicks = 0;
  #config: RaftConfig | null = null;
  readonly #matches = new Matches();
  /** The configurations in the log passed to storage, and the one in effect before that log. */
  #configs: PlacedConfig[] = [];
  readonly #shadow: Shadow;
  /** The highest durable index reached by a write of each recent term. */
  readonly #reached = new Map<Term, LogIndex>();
  /** The batches passed to storage and not yet confirmed as durable, in order. */
  #pending: Change[] = [];

  constructor(id: NodeId, shadow: Shadow) {
    this.id = id;
    this.#shadow = shadow;
  }

  /** Whether the disk has everything that it confirmed, and the node has an intact state. */
  get isWhole(): boolean {
    return this.hasWholeLog && !this.lacksState;
  }

  get hasWholeLog(): boolean {
    return !this.damaged && !this.lacksSome;
  }

  /**
   * Whether the node still lacks a durable copy of entries that its disk lost, or has other entries in place of
   * committed ones.
   */
  get lacksSome(): boolean {
    const { lostUpTo: last, durable } = this;
    if (last === 0) return false;
    const hash = durable.chainAt(last);
    const back =
      hash !== undefined && [this.#lost, this.#shadow.committed.chainAt(last)].includes(hash);
    if (!back && durable.base <= last) return true;
    this.lostUpTo = 0;
    return false;
  }

  /** The newest configuration in the log passed to storage, or null. */
  get configuration(): Configuration | null {
    return this.#configs[this.#configs.length - 1]?.config ?? null;
  }

  past(): DurablePast {
    return { log: this.durable.clone(), vote: this.vote };
  }

  /** Whether term and vote are the same as they were then. */
  votesAsIn({ vote: { term, votedFor } }: DurablePast): boolean {
    return term === this.vote.term && votedFor === this.vote.votedFor;
  }

  /** Whether the log has only grown since then, and by no configuration entry. */
  hasOnlyEntriesMore({ log }: DurablePast): boolean {
    const { durable } = this;
    const last = log.lastIndex;
    if (durable.lastIndex <= last || this.#configIndex > last) return false;
    const hash = durable.chainAt(last) ?? this.#shadow.committed.chainAt(last);
    return hash === log.chainAt(last);
  }

  /** Rolls the model back with the disk: everything that became durable since then is lost. */
  rollBack({ log, vote }: DurablePast): void {
    this.lostEarlierUpTo = this.lostUpTo;
    this.lostUpTo = this.durable.lastIndex;
    this.#lost = this.durable.chainAt(this.lostUpTo)!;
    this.#condemned = false;
    this.beforeLoss = this.durable;
    this.durable = log.clone();
    this.vote = vote;
    this.#dropInFlight();
    this.#shadow.spec.lost(this.id, log.lastIndex);
  }

  /** Resets the model for an empty disk: the node has no log and no vote. */
  forgetAll(): void {
    this.rollBack({ log: new ShadowLog(), vote: { term: 0, votedFor: NO_NODE } });
    this.handed = new ShadowLog();
    this.term = 0;
    this.bootstrapped = false;
    this.#shadow.forgetVotes(this.id);
    this.#shadow.spec.lost(this.id, null);
  }

  /** The node was removed before its disk was emptied, so no leader may count on what it had. */
  forgetLoss(): void {
    this.lostUpTo = 0;
    this.lostEarlierUpTo = 0;
    this.beforeLoss = null;
    this.forgetDamage();
  }

  /** The damaged files have been set aside. */
  forgetDamage(): void {
    this.damaged = false;
    this.damagedAt = null;
    this.damagedStates = -1;
    this.lacksState = false;
    this.halted = false;
  }

  /** Records a Ready: the core's log now contains its entries and snapshot. */
  ready(ready: Ready, commitIndex: LogIndex): void {
    const { entries, snapshot, committed } = ready;
    if (snapshot !== null) this.#installHanded(snapshot);
    if (entries.length > 0) this.#append(entries);
    if (commitIndex > this.#notedCommit) {
      this.#shadow.noteCommit(this, commitIndex);
      this.#notedCommit = commitIndex;
    }
    if (committed.length > 0) this.#checkCommitted(committed);
    this.#shadow.spec.applies(this.id, committed);
  }

  /** Returns the callback that receives each Ready of the node's core. */
  watchReady(shadow: Shadow): CoreObserver['ready'] {
    return (ready, commit, commitIndex) => {
      this.ready(ready, commitIndex);
      if (commit !== null) shadow.leaderCommitted(this, commit);
    };
  }

  /** Checks and records the recovered state with which a new core starts. */
  begins(config: RaftConfig, state: PersistentState, cursors: Cursors): void {
    const { judge, committed, spec } = this.#shadow;
    this.electionTicks = config.checkQuorum ? config.electionTicks : 0;
    this.leaseTicks = config.leaseReads ? config.electionTicks : 0;
    this.ticksSinceLeader = 0;
    this.#config = config;
    this.#configs = configsOf(state);
    this.nextApplied = cursors.appliedIndex + 1;
    this.#notedCommit = 0;
    this.isLeader = false;
    const { appliedIndex: applied } = cursors;
    const mayLack = !this.isWhole || state.snapshot.last.index <= this.damagedStates;
    // A log that was rolled back can also begin at a snapshot that has been deleted since.
    this.lacksState = applied < state.snapshot.last.index;
    if (this.lacksState) judge.mark('startedWithoutState');
    const recovery = { state, file: this.newestFile(), applied, mayLack };
    checkSample(judge, 'A-31', this.id, recoveryFault(recovery, committed));
    if (state.entries.length > 0) judge.mark('recoveredLog');
    if (state.snapshot.last.index > 0) judge.mark('recoveredSnapshot');
    spec.begins(config, state, cursors.commitIndex);
  }

  /** Checks the whole state before and after a step. Called for a sample of the steps. */
  sample(before: RaftReport, after: RaftReport): void {
    const { judge, spec } = this.#shadow;
    checkStep(judge, before, after);
    this.#checkConfig(after);
    if (this.#config !== null)
      checkSample(
        judge,
        'A-49',
        this.id,
        exceededBound(after, this.#config, this.#largestEntryBytes),
      );
    spec.checkSample(after);
    if (after.role !== 'leader') return;
    const fault = this.#matches.fault(after, this, id => this.#shadow.node(id));
    checkSample(judge, 'A-17', this.id, fault);
  }

  /** Records a batch passed to storage. Call the returned function when storage confirms it as durable. */
  handOver(batch: LogBatch): () => void {
    const { entries, hardState, snapshot } = batch;
    const change: Change = {
      vote: hardState === null ? null : voteOf(hardState),
      snapshot,
      snapshotHash: snapshot === null ? 0 : (this.#snapshotHash(snapshot) ?? 0),
      first: entries[0]?.index ?? 0,
      terms: entries.map(({ term }) => term),
      chains: entries.map(({ index }) => this.handed.chainAt(index) ?? 0),
    };
    const { term } = this;
    this.#pending.push(change);
    this.#updateFirstInFlight();
    this.#shadow.spec.handedOver(this.id, batch);
    return () => {
      if (this.#pending[0] !== change) {
        this.#shadow.judge.fail('A-27', this.id, 'storage completes its batches out of order');
        return;
      }
      this.#pending.shift();
      this.#updateFirstInFlight();
      this.#settle(change);
      this.#noteReached(term);
      this.#shadow.spec.durable(this.id);
    };
  }

  /**
   * Whether a write of this term or a later one made the log durable up to `index`. One sync can cover two writes, of
   * which the second truncates entries for a newer leader. The ack to the older leader is then late but still true:
   * every earlier vote of this node was cast with those entries in its log.
   */
  wasDurable(index: LogIndex, since: Term): boolean {
    for (const [term, reached] of this.#reached) if (term >= since && reached >= index) return true;
    return false;
  }

  /** Checks the state that storage recovered after a restart; null if it found none. */
  recovered(state: PersistentState | null): void {
    const { judge } = this.#shadow;
    this.syncFailed = false;
    this.#reached.clear();
    this.beginsAt = state?.snapshot.last.index ?? 0;
    this.condemnedFor = '';
    judge.check('loss', this.id, !this.#condemned, () => {
      return `node ${this.id} reopens its data despite its data-loss marker`;
    });
    if (state === null) {
      judge.check('A-28', this.id, !this.bootstrapped, () => {
        return `node ${this.id} had a log and recovered none`;
      });
      this.#dropInFlight();
      return;
    }
    const states = this.#crashStates();
    const match = states.find(left => left.matches(state));
    judge.check(this.damaged ? 'A-30' : 'A-28', this.id, match !== undefined, () => {
      return `node ${this.id} recovered ${mismatch(state, states)}`;
    });
    this.#dropInFlight();
    if (match === undefined) return;
    this.durable = match.logOf(state);
    this.vote = match.vote;
    this.handed = this.durable.clone();
    this.term = Math.max(this.vote.term, 0);
    this.commitIndex = 0;
    this.#shadow.voteDurable(this.id, this.vote.term, this.vote.votedFor);
  }

  /** The first state of a new node is durable. */
  didBootstrap(): void {
    this.bootstrapped = true;
  }

  /** Records that the node's data-loss marker is durable. */
  didCondemn(): void {
    this.#condemned = true;
  }

  /**
   * Captures what the disk must hold now. The returned function compares a recovered state with that, and returns the
   * mismatch or null.
   */
  comparer(): (state: PersistentState | null) => string | null {
    const states = this.#crashStates();
    const { bootstrapped } = this;
    return state => {
      if (state === null) return bootstrapped ? 'there is no log' : null;
      if (states.some(left => left.matches(state))) return null;
      return mismatch(state, states);
    };
  }

  /** Checks that the configuration in effect is the newest one in the log, once the model has seen the whole log. */
  #checkConfig({ last, configIndex }: RaftReport): void {
    const { handed } = this;
    if (last.index !== handed.lastIndex || last.term !== handed.lastTerm) return;
    this.#shadow.judge.check('config', this.id, configIndex === this.#configIndex, () => {
      const text = `node ${this.id} uses the configuration of entry ${configIndex}`;
      return `${text}; the newest one in its log is that of ${this.#configIndex}`;
    });
  }

  get #configIndex(): LogIndex {
    return this.#configs[this.#configs.length - 1]?.index ?? 0;
  }

  #updateFirstInFlight(): void {
    let first = Infinity;
    for (const change of this.#pending) {
      if (change.terms.length > 0) first = Math.min(first, change.first);
    }
    this.firstInFlight = first;
  }

  #crashStates(): CrashState[] {
    return crashStates({ log: this.durable, vote: this.vote }, this.#pending);
  }

  #dropInFlight(): void {
    this.#pending = [];
    this.firstInFlight = Infinity;
  }

  #append(entries: readonly Entry[]): void {
    const { handed } = this;
    const first = entries[0]!;
    const { judge } = this.#shadow;
    // Use the commit index of the previous Ready: this one may both replace an entry and commit its replacement.
    judge.check('A-15', this.id, first.index > this.#notedCommit, () => {
      return `node ${this.id} overwrites entry ${first.index}, committed up to ${this.#notedCommit}`;
    });
    for (const entry of entries)
      this.#largestEntryBytes = Math.max(this.#largestEntryBytes, entryBytes(entry));
    handed.truncate(first.index);
    while (this.#configIndex >= first.index) this.#configs.pop();
    if (first.index !== handed.lastIndex + 1) {
      judge.fail('A-09', this.id, `node ${this.id} leaves a hole before entry ${first.index}`);
      return;
    }
    let hash = handed.chainAt(handed.lastIndex)!;
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      hash = chain(hash, entry);
      handed.push(entry.term, hash);
      this.#shadow.noteChain(this.id, entry.term, entry.index, hash);
      if (entry.kind === 'config') this.#appendConfig(entry);
    }
  }

  #appendConfig(entry: Entry): void {
    const before = this.#configIndex;
    const { judge } = this.#shadow;
    const old = this.#configs[this.#configs.length - 1]?.config;
    this.#configs.push({ index: entry.index, config: entry.config! });
    this.#shadow.noteConfig(entry);
    if (!this.isLeader || entry.term !== this.term) return;
    judge.check('A-19', this.id, this.handed.termAt(this.commitIndex) === this.term, () => {
      const text = `leader ${this.id} begins a membership change at entry ${entry.index}`;
      return `${text} before an entry of its term ${this.term} is committed`;
    });
    judge.check('A-18', this.id, before <= this.commitIndex, () => {
      const text = `leader ${this.id} begins a membership change at entry ${entry.index}`;
      return `${text}, while the one at ${before} is not committed`;
    });
    if (old === undefined) return;
    judge.check('A-18', this.id, quorumsIntersect(old, entry.config!), () => {
      const text = `leader ${this.id} goes from ${describe(old)} to ${describe(entry.config!)}`;
      return `${text} at entry ${entry.index}: two quorums may decide without each other`;
    });
  }

  #installHanded(snapshot: SnapshotMeta): void {
    const { term, index } = snapshot.last;
    const hash = this.#snapshotHash(snapshot);
    this.#shadow.judge.check('A-11', this.id, hash !== null, () => {
      return `node ${this.id} installs a snapshot at ${index}/${term}, which was never committed`;
    });
    if (hash === null) return;
    // IS6: a log that has the snapshot's last entry keeps what follows it.
    if (this.handed.chainAt(index) !== hash) {
      this.handed.reset(index, term, hash);
      this.#configs = [{ index: snapshot.configIndex, config: snapshot.config }];
    }
    this.nextApplied = index + 1;
  }

  #snapshotHash({ last }: SnapshotMeta): number | null {
    const { committed } = this.#shadow;
    if (committed.termAt(last.index) !== last.term) return null;
    return committed.chainAt(last.index) ?? null;
  }

  #checkCommitted(entries: readonly Entry[]): void {
    const { judge } = this.#shadow;
    for (let i = 0; i < entries.length; i++) {
      const { index, term } = entries[i]!;
      judge.count('A-12');
      if (index !== this.nextApplied) {
        const text = `node ${this.id} is about to apply entry ${index} after ${this.nextApplied - 1}`;
        judge.fail('A-12', this.id, text);
      }
      this.nextApplied = index + 1;
      if (this.#shadow.committed.termAt(index) !== term) {
        const text = `node ${this.id} is about to apply entry ${index} of term ${term}`;
        judge.fail('A-12', this.id, `${text}, which is not committed`);
      }
    }
  }

  #noteReached(term: Term): void {
    const before = this.#reached.get(term) ?? 0;
    this.#reached.set(term, Math.max(before, this.durable.lastIndex));
    if (this.#reached.size > REACHED_TERMS_MAX)
      this.#reached.delete(Math.min(...this.#reached.keys()));
  }

  #settle(change: Change): void {
    applyChange(this.durable, change);
    if (change.vote === null) return;
    this.vote = change.vote;
    this.#shadow.voteDurable(this.id, change.vote.term, change.vote.votedFor);
  }
}

function configsOf({ snapshot, entries }: PersistentState): PlacedConfig[] {
  const configs = [{ index: snapshot.configIndex, config: snapshot.config }];
  for (const { index, config } of entries) {
    if (config !== null && index > snapshot.last.index) configs.push({ index, config });
  }
  return configs;
}

function voteOf({ currentTerm, votedFor }: HardState): Vote {
  return { term: currentTerm, votedFor };
}
