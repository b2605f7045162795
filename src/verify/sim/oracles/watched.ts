// Wrappers around a node's production core and store. They forward every call unchanged and report it to the reference
// model. They also count asynchronous calls, so that the simulation knows when promises may be ready (process.ts).

import type { RaftCore } from '../../../core/engine/driver/driver-types.ts';
import type { RaftConfig } from '../../../core/engine/raft/config.ts';
import type { LeaseView } from '../../../core/engine/raft/extensions/lease-view.ts';
import type { Input, Ready } from '../../../core/engine/raft/io.ts';
import { Raft } from '../../../core/engine/raft/raft.ts';
import type { RaftReport } from '../../../core/engine/raft/report.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type {
  Configuration,
  Entry,
  History,
  LogId,
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
  Term,
} from '../../../core/engine/raft/types.ts';
import type { Done } from '../../../core/engine/storage/disk.ts';
import type {
  Identity,
  LogBatch,
  LogStore,
  RecoveryRecord,
  SnapshotReader,
  SnapshotWriter,
} from '../../../core/engine/storage/log-store.ts';
import type { Process } from '../time/process.ts';
import type { NodeShadow } from './node-shadow.ts';

/** An observer of a core's steps. */
export interface CoreObserver {
  begins(config: RaftConfig, state: PersistentState, cursors: Cursors): void;
  step(event: TraceEvent, input: Input, core: WatchableCore): void;
  ready(ready: Ready, commit: LeaderCommit | null, commitIndex: LogIndex): void;
  /** Called now and then with the whole state before and after a step. */
  sample(before: RaftReport, after: RaftReport): void;
}

/** The indexes at which a core starts. */
export interface Cursors {
  readonly commitIndex: LogIndex;
  /** The index that the state machine holds. */
  readonly appliedIndex: LogIndex;
}

/** The queries that an observer may make during a step. They cost more than reading the event. */
export interface WatchableCore {
  report(): RaftReport;
  entryAt(index: LogIndex): Entry | undefined;
}

/** A step in which a leader has moved its commit index. */
export interface LeaderCommit {
  readonly term: Term;
  readonly index: LogIndex;
  /** The configuration in force after the step. */
  readonly config: Configuration;
}

/** The whole state is checked once in this many steps, because one check costs as much as fifty steps. */
const SAMPLE_STEPS = 101;

export class WatchedCore implements RaftCore {
  readonly #raft: Raft;
  readonly #watch: CoreObserver;
  readonly #process: Process;
  #input!: Input;
  #leaderCommit: LeaderCommit | null = null;
  #commitIndex: LogIndex;
  #notedCommit: LogIndex;
  #untilSample = 1;

  constructor(
    process: Process,
    watch: CoreObserver,
    config: RaftConfig,
    state: PersistentState,
    appliedIndex: LogIndex,
  ) {
    this.#process = process;
    this.#watch = watch;
    this.#raft = new Raft(config, state, appliedIndex);
    watch.begins(config, state, { commitIndex: this.#raft.report().commitIndex, appliedIndex });
    const stepped = (event: TraceEvent) => this.#stepped(event);
    this.#raft.listener = stepped;
    this.#commitIndex = this.#raft.report().commitIndex;
    this.#notedCommit = 0;
  }

  get leader(): NodeId {
    return this.#raft.leader;
  }

  get membership(): Configuration {
    return this.#raft.membership;
  }

  get history(): History {
    return this.#raft.history;
  }

  get currentTerm(): number {
    return this.#raft.currentTerm;
  }

  get isLeader(): boolean {
    return this.#raft.isLeader;
  }

  get quietTicks(): number {
    return this.#raft.quietTicks;
  }

  get leaseView(): LeaseView {
    return this.#raft.leaseView;
  }

  get untoldCommit(): LogIndex {
    return this.#raft.untoldCommit;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#raft.entryAt(index);
  }

  leadsNow(ticksPassed: number): boolean {
    return this.#raft.leadsNow(ticksPassed);
  }

  step(input: Input): void {
    this.#input = input;
    this.#untilSample -= 1;
    if (this.#untilSample > 0) return this.#raft.step(input);
    this.#untilSample = SAMPLE_STEPS;
    const before = this.#raft.report();
    this.#raft.step(input);
    this.#watch.sample(before, this.#raft.report());
  }

  ready(): Ready | null {
    const { hasReady } = this.#raft;
    const ready = this.#raft.ready();
    if (ready !== null && !hasReady)
      throw new Error('ready() returned a Ready although hasReady was false');
    if (ready === null && this.#commitIndex === this.#notedCommit) return null;
    if (ready !== null) {
      const { snapshotReads, snapshotWrites, snapshot } = ready;
      const asynchronous = snapshotReads.length + snapshotWrites.length > 0 || snapshot !== null;
      if (asynchronous) this.#process.stirred = true;
      this.#watch.ready(ready, this.#leaderCommit, this.#commitIndex);
      this.#leaderCommit = null;
      this.#notedCommit = this.#commitIndex;
    }
    return ready;
  }

  get hasReady(): boolean {
    return this.#raft.hasReady;
  }

  report(): RaftReport {
    return this.#raft.report();
  }

  #stepped(event: TraceEvent): void {
    const { was, now } = event;
    if (now.commitIndex > was.commitIndex) {
      this.#commitIndex = now.commitIndex;
      if (was.role === 'leader' && was.term === now.term) {
        const { membership: config } = this.#raft;
        this.#leaderCommit = { term: now.term, index: now.commitIndex, config };
      }
    }
    this.#watch.step(event, this.#input, this.#raft);
  }
}

export class WatchedStore implements LogStore {
  readonly #store: LogStore;
  readonly #onCompacted: () => void;
  readonly #process: Process;
  readonly #shadow: NodeShadow;

  constructor(store: LogStore, process: Process, shadow: NodeShadow, onCompacted = () => {}) {
    this.#onCompacted = onCompacted;
    this.#store = store;
    this.#process = process;
    this.#shadow = shadow;
    const newestFile = () => store.newestSnapshot;
    shadow.newestFile = newestFile;
  }

  get hasSetAside(): boolean {
    return this.#store.hasSetAside === true;
  }

  get identity(): Identity {
    return this.#store.identity;
  }

  get onFailure(): ((error: Error) => void) | null {
    return this.#store.onFailure;
  }

  set onFailure(tell: ((error: Error) => void) | null) {
    this.#store.onFailure = tell;
  }

  get recovered(): PersistentState | null {
    return this.#store.recovered;
  }

  get newestSnapshot(): SnapshotMeta | null {
    return this.#store.newestSnapshot;
  }

  get logBytes(): number {
    return this.#store.logBytes;
  }

  /** A part of starting, which is tracked itself. */
  bootstrap(state: PersistentState): Promise<void> {
    return this.#store.bootstrap(state).then(() => this.#shadow.didBootstrap());
  }

  append(batch: LogBatch, done: Done): void {
    const process = this.#process;
    const durable = this.#shadow.handOver(batch);
    process.appends += 1;
    process.touch();
    this.#store.append(batch, error => {
      process.appends -= 1;
      if (error === null && !process.isDead) durable();
      done(error);
    });
  }

  flush(): void {
    this.#store.flush();
  }

  compact(meta: SnapshotMeta): Promise<void> {
    const done = this.#tracked(this.#store.compact(meta));
    done.then(this.#onCompacted, () => {});
    return done;
  }

  createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#tracked(this.#store.createSnapshot(meta));
  }

  receiveSnapshot(from: NodeId, meta: SnapshotMeta): Promise<SnapshotWriter> {
    return this.#tracked(this.#store.receiveSnapshot(from, meta));
  }

  openSnapshot(meta: SnapshotMeta): Promise<SnapshotReader | null> {
    return this.#tracked(this.#store.openSnapshot(meta));
  }

  removeSnapshotsExcept(keep: LogId | null): Promise<void> {
    return this.#tracked(this.#store.removeSnapshotsExcept(keep));
  }

  condemn(reason: string): Promise<void> {
    this.#shadow.condemnedFor = reason;
    const done = this.#store.condemn(reason).then(() => this.#shadow.didCondemn());
    return this.#tracked(done);
  }

  useFormats(formats: number): Promise<void> {
    return this.#tracked(this.#store.useFormats?.(formats) ?? Promise.resolve());
  }

  keepHeir(heir: RecoveryRecord | null): Promise<void> {
    return this.#tracked(this.#store.keepHeir(heir));
  }

  close(): Promise<void> {
    return this.#tracked(this.#store.close());
  }

  #tracked<T>(promise: Promise<T>): Promise<T> {
    return tracked(this.#process, promise);
  }
}

/** Counts an asynchronous call of this process until it is settled. */
export function tracked<T>(process: Process, promise: Promise<T>): Promise<T> {
  process.calls += 1;
  process.stirred = true;
  process.touch();
  const settled = () => {
    process.calls -= 1;
  };
  promise.then(settled, settled);
  return promise;
}
