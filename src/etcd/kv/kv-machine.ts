// The store as a replicated state machine. It implements the driver's Machine interface structurally, because this
// layer may not import that type.

import { type ErrorStatus, etcdErrors } from '../api/errors.ts';
import type { RangeRequest, TxnRequest } from '../api/kv.ts';
import type { RangeResult, TxnResult } from '../api/results.ts';
import { type Backend, BackendError, type Position, Table, type View } from './backend/backend.ts';
import { copyOf, prefixEnd } from './bytes.ts';
import { applyCommand, type CommandResult, LongCommand } from './commands/command.ts';
import { CACHED_BYTES_MAX } from './commands/session-responses.ts';
import { TxnJob } from './commands/txn.ts';
import { type Job, type JobPosition, runSlice } from './job.ts';
import {
  type Change,
  type ChangeListener,
  type History,
  previousKv,
  readHistory,
} from './mvcc/changes.ts';
import { HashJob, type HashResult } from './mvcc/hash.ts';
import type { RangeJob } from './mvcc/range.ts';
import type { Revision } from './mvcc/record.ts';
import {
  ANSWER_BYTES_MAX,
  ANSWER_TOO_LARGE,
  fitsInBatch,
  NO_RESPONSE,
  NOTHING_COLLECTED,
  ResponseBudget,
} from './mvcc/response-budget.ts';
import { readImage, writeImage } from './mvcc/snapshot-stream.ts';
import { Store } from './mvcc/store.ts';
import { FrozenStore, type StoreReads } from './mvcc/store-reads.ts';
import { isSwept, sweep, sweepJob } from './mvcc/sweep.ts';

/** Keys that a long command changes in one turn: about a millisecond. */
const KEYS_PER_SLICE = 128;
/** The records swept at the end of each batch while compacted versions remain. */
const SWEEP_RECORDS_PER_BATCH = 32;
/** The additional records swept for each change in the batch, up to SWEEP_RECORDS_MAX. */
const SWEPT_PER_CHANGE = 2;
const SWEEP_RECORDS_MAX = 1024;
const BOOKKEEPING_PREFIX = 'b:';

const utf8 = new TextEncoder();
const text = new TextDecoder();

interface Command {
  readonly index?: number;
  readonly data: Uint8Array;
}

/** The commands whose results a local caller is waiting for. No response data is collected for the others. */
interface AwaitedResults {
  has(command: Command): boolean;
}

/** A server's filter for each command before the store applies it. It must be deterministic. */
export interface CommandGate {
  /** Returns the command to apply, or a result if the store must not see the command. */
  admit(data: Uint8Array): Uint8Array | CommandResult;
  /** Called after a snapshot has replaced the store's contents. */
  restored(): void;
}

const ALL: AwaitedResults = { has: () => true };

/** A batch that is suspended at a command which takes several turns. */
interface SuspendedBatch {
  readonly commands: readonly Command[];
  readonly awaited: AwaitedResults;
  readonly results: CommandResult[];
  readonly command: LongCommand;
  readonly responseBudget: ResponseBudget;
  /** The view that readers see until the command is fully applied. */
  readonly before: FrozenStore;
}

export class KvMachine {
  readonly store: Store;
  gate: CommandGate | null = null;
  readonly #backend: Backend;
  readonly #sweepPerBatch: number;
  readonly #longKeysATurn: number;
  readonly #answerBytesMax: number;
  readonly #heapBytes: number;
  /** What the large results of the current batch hold. */
  #held = NOTHING_COLLECTED;
  #applied: Position;
  #restored: (() => void) | null = null;
  #suspended: SuspendedBatch | null = null;
  #isClosed = false;

  constructor(
    backend: Backend,
    options: {
      readonly sweepPerBatch?: number;
      readonly longKeysATurn?: number;
      /** Must be equal on all nodes where commands come from sessions, whose replies are replicated. */
      readonly answerBytesMax?: number;
      /** The size of the heap, which limits the results of a batch. */
      readonly heapBytes?: number;
    } = {},
  ) {
    this.#backend = backend;
    this.#answerBytesMax = options.answerBytesMax ?? ANSWER_BYTES_MAX;
    this.#heapBytes = options.heapBytes ?? Infinity;
    this.#longKeysATurn = options.longKeysATurn ?? KEYS_PER_SLICE;
    this.#sweepPerBatch = options.sweepPerBatch ?? SWEEP_RECORDS_PER_BATCH;
    this.store = new Store(backend);
    this.#applied = backend.durable;
  }

  get applied(): Position {
    return this.#applied;
  }

  get durable(): Position {
    return this.#backend.durable;
  }

  /**
   * The bytes of applied changes not yet on disk. Committed commands must be applied regardless, so a server checks
   * this before it accepts new writes.
   */
  get backlogBytes(): number {
    return this.#backend.pendingBytes;
  }

  /**
   * Applies a batch and returns one result per command. Returns null if a command touches very many keys: call resume()
   * until it returns the results. Until then, reads see the state before that command.
   */
  apply(commands: readonly Command[], awaited = ALL): CommandResult[] | null {
    this.#held = NOTHING_COLLECTED;
    return this.#applyRemaining(commands, awaited, []);
  }

  /** The log index of the command that resume() continues. */
  get unfinishedIndex(): number | undefined {
    return this.#suspended?.commands[this.#suspended.results.length]?.index;
  }

  resume(): CommandResult[] | null {
    const { commands, awaited, results, command, responseBudget, before } = this.#suspended!;
    const result = command.step(this.#longKeysATurn, this.unfinishedIndex);
    if (result === null) return null;
    this.#suspended = null;
    before.release();
    results.push(this.#withinBatchLimit(result, responseBudget));
    return this.#applyRemaining(commands, awaited, results);
  }

  /** Ends a batch, in the same turn that returned its results. Its changes and `names` are persisted atomically. */
  commit(last: Position, names: ReadonlyMap<string, Uint8Array | null>): void {
    for (const [name, value] of names) this.#writeBookkeeping(name, value);
    if (this.#sweepPerBatch > 0 && !this.isSwept) sweep(this.store, this.#sweepBudget());
    this.#applied = last;
    this.#endBatch();
  }

  async flush(): Promise<Position> {
    await this.#backend.flush();
    return this.durable;
  }

  *bookkeeping(prefix: string): Iterable<[name: string, value: Uint8Array]> {
    const from = bookkeepingKey(prefix);
    const found: [string, Uint8Array][] = [];
    const cursor = this.#backend.scan(Table.META, from, prefixEnd(from));
    while (cursor.next()) {
      const name = text.decode(cursor.key.subarray(BOOKKEEPING_PREFIX.length));
      found.push([name, cursor.value]);
    }
    cursor.close();
    yield* found;
  }

  /** Takes a snapshot. It holds resources until its content is read to the end or abandoned. */
  snapshot(): { readonly last: Position; content(): AsyncIterable<Uint8Array> } {
    this.#checkBetweenBatches();
    const last = this.#applied;
    const snapshot = this.#backend.snapshot();
    return { last, content: () => writeImage(snapshot, last) };
  }

  async restore(last: Position, content: AsyncIterable<Uint8Array>): Promise<void> {
    this.#checkBetweenBatches();
    // Reload in the same turn as the switch. A sweep or read in between would combine the old counters with the new
    // contents.
    await readImage(this.#backend, last, content, () => {
      this.store.reload();
      this.gate?.restored();
      this.#applied = last;
      this.#restored?.();
    });
  }

  /** True once the node has failed or is stopping. Nothing may be read after that. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Closes the store. An unfinished batch is discarded, and replayed from the log on restart. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#suspended?.before.release();
    return this.#backend.close();
  }

  /** Sets the single change listener, or removes it with null. `restored` is called after a snapshot is installed. */
  changes(listener: ChangeListener | null, restored: (() => void) | null = null): void {
    this.store.listen(listener);
    this.#restored = restored;
  }

  /**
   * Reads past changes from `from` through revision `to`, neither of which may be compacted. The result may end in the
   * middle of a revision.
   */
  history(from: Revision, to: number, max: number): History {
    return readHistory(this.#backend, from, to, max);
  }

  previousKv(change: Change): Uint8Array | null {
    return previousKv(this.#backend, change, this.store.compactRevision);
  }

  range(request: RangeRequest): RangeResult | ErrorStatus {
    return this.#reads.range(request);
  }

  /** The tables as clients see them, without the changes of an unfinished command. Valid for this turn only. */
  get view(): View {
    return this.#reads.view;
  }

  /** A range to evaluate in slices by step(), while commands go on being applied. */
  startRange(request: RangeRequest, responseBudget?: ResponseBudget): RangeJob | ErrorStatus {
    if (this.#backend.isAtSnapshotLimit) return etcdErrors.tooManyRequests;
    return this.#reads.startRange(request, responseBudget);
  }

  /** Like startRange(), but does not count the keys beyond the limit. */
  startPage(request: RangeRequest, responseBudget: ResponseBudget): RangeJob | ErrorStatus {
    if (this.#backend.isAtSnapshotLimit) return etcdErrors.tooManyRequests;
    return this.#reads.startPage(request, responseBudget);
  }

  /**
   * A transaction that only reads (see isReadOnlyTxn), outside of the log: in slices, all of one revision,
   * while commands go on being applied.
   */
  startReadTxn(request: TxnRequest, responseBudget = new ResponseBudget(Infinity)): ReadTxnJob {
    this.store.counts.txns++;
    return new ReadTxnJob(
      request,
      this.#reads,
      responseBudget,
      () => this.#backend.isAtSnapshotLimit,
    );
  }

  /** Returns a point-in-time view for a long read, while commands continue to be applied. */
  freeze(): FrozenStore | ErrorStatus {
    return this.#backend.isAtSnapshotLimit
      ? etcdErrors.tooManyRequests
      : new FrozenStore(this.#reads);
  }

  /** Begins to hash the store at a revision; 0 is the newest. */
  startHash(revision: number): HashJob | ErrorStatus {
    const { store } = this;
    if (this.#backend.isAtSnapshotLimit) return etcdErrors.tooManyRequests;
    // The changes of an unfinished command are above every readable revision, so they do not affect the hash.
    const error = this.#reads.checkRevision(revision);
    if (error !== null) return error;
    const at = revision === 0 ? store.revision : revision;
    return new HashJob(this.#backend.snapshot(), copyState(store), at);
  }

  hash(revision: number): HashResult | ErrorStatus {
    const job = this.startHash(revision);
    return job instanceof HashJob ? job.step(Infinity)! : job;
  }

  /** Whether all that compaction has hidden is removed. */
  get isSwept(): boolean {
    return isSwept(this.store);
  }

  /**
   * Removes some of what compaction has hidden; true when nothing is left. Each batch does a little;
   * a server does the rest when it is idle. Then flush() makes the removal physical.
   */
  sweep(budget: number): boolean {
    if (this.#suspended !== null) return false;
    if (isSwept(this.store)) return true;
    const isDone = runSlice(sweepJob(this.store), budget) ?? false;
    this.#endBatch();
    return isDone;
  }

  /** Bytes of the database and how many of them are in use; differs between members. */
  size(): { readonly totalBytes: number; readonly inUseBytes: number } {
    return this.#backend.size();
  }

  #checkBetweenBatches(): void {
    if (this.#suspended !== null) throw new BackendError('a batch is still being applied');
  }

  get #reads(): StoreReads {
    return this.#suspended?.before ?? this.store;
  }

  /** Applies the remaining commands. Returns null if it stops at one that takes several turns. */
  #applyRemaining(
    commands: readonly Command[],
    awaited: AwaitedResults,
    results: CommandResult[],
  ): CommandResult[] | null {
    const { store } = this;
    for (let i = results.length; i < commands.length; i++) {
      const command = commands[i]!;
      const responseBudget = awaited.has(command)
        ? new ResponseBudget(this.#answerBytesMax, this.#heapBytes)
        : NO_RESPONSE;
      const data = this.gate === null ? command.data : this.gate.admit(command.data);
      const result =
        data instanceof Uint8Array
          ? applyCommand(store, data, this.#longKeysATurn, responseBudget)
          : data;
      if (result instanceof LongCommand) {
        const before = new FrozenStore(store);
        this.#suspended = { commands, awaited, results, command: result, responseBudget, before };
        return null;
      }
      results.push(this.#withinBatchLimit(result, responseBudget));
    }
    return results;
  }

  /**
   * Drops a large result if the batch holds too many, because all of them stay in memory until the batch ends. A result
   * that a session could cache is always kept, so that the caches of all members are equal.
   */
  #withinBatchLimit(result: CommandResult, { collected }: ResponseBudget): CommandResult {
    const { bytes, items } = collected;
    if (bytes <= CACHED_BYTES_MAX || result === ANSWER_TOO_LARGE) return result;
    const total = { bytes: this.#held.bytes + bytes, items: this.#held.items + items };
    if (this.#held.bytes > 0 && !fitsInBatch(total, this.#heapBytes)) return ANSWER_TOO_LARGE;
    this.#held = total;
    return result;
  }

  /** Sweeps more records than the batch wrote, so that the sweep keeps up with any load. */
  #sweepBudget(): number {
    const written = SWEPT_PER_CHANGE * this.store.changesMade;
    return this.#sweepPerBatch + Math.min(SWEEP_RECORDS_MAX, written);
  }

  #endBatch(): void {
    this.store.endBatch();
    this.#backend.commit(this.#applied);
  }

  #writeBookkeeping(name: string, value: Uint8Array | null): void {
    const key = bookkeepingKey(name);
    const isThere = this.#backend.peek(Table.META, key) !== undefined;
    if (value !== null) this.#backend.put(Table.META, key, copyOf(value), !isThere);
    else if (isThere) this.#backend.remove(Table.META, key);
  }
}

/** A read-only transaction. Tries to finish in one step on the live store, and otherwise restarts on a frozen view. */
export class ReadTxnJob implements Job<TxnResult | ErrorStatus> {
  readonly #request: TxnRequest;
  readonly #reads: StoreReads;
  readonly #isAtSnapshotLimit: () => boolean;
  readonly #responseBudget: ResponseBudget;
  #frozen: FrozenStore | null = null;
  #job: TxnJob | null = null;

  constructor(
    request: TxnRequest,
    reads: StoreReads,
    responseBudget: ResponseBudget,
    isAtSnapshotLimit: () => boolean,
  ) {
    this.#request = request;
    this.#responseBudget = responseBudget;
    this.#reads = reads;
    this.#isAtSnapshotLimit = isAtSnapshotLimit;
  }

  get position(): JobPosition {
    return this.#job?.position ?? [];
  }

  /** The first call must come before anything is applied. */
  step(budget: number): TxnResult | ErrorStatus | null {
    if (this.#job !== null) return this.#stepOn(this.#job, budget);
    const quick = new TxnJob(this.#reads, null, this.#request, this.#responseBudget);
    const result = quick.step(budget);
    if (result !== null) return result;
    quick.abandon();
    this.#responseBudget.clear();
    if (this.#isAtSnapshotLimit()) return etcdErrors.tooManyRequests;
    this.#frozen = new FrozenStore(this.#reads);
    this.#job = new TxnJob(this.#frozen, null, this.#request, this.#responseBudget);
    return null;
  }

  abandon(): void {
    this.#job?.abandon();
    this.#frozen?.release();
    this.#frozen = null;
  }

  #stepOn(job: TxnJob, budget: number): TxnResult | ErrorStatus | null {
    const result = job.step(budget);
    if (result !== null) this.abandon();
    return result;
  }
}

function copyState(store: Store) {
  return { ...store.state, sweptTo: { ...store.state.sweptTo } };
}

function bookkeepingKey(name: string): Uint8Array {
  return utf8.encode(BOOKKEEPING_PREFIX + name);
}
