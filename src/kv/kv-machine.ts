// The store as a replicated state machine: what the driver of a node calls. Fits node's Machine
// interface by its shape, for this layer may not import that one.

import { type ErrorStatus, etcdErrors } from '../api/errors.ts';
import type { RangeRequest, TxnRequest } from '../api/kv.ts';
import type { RangeResult, TxnResult } from '../api/results.ts';
import { type Backend, BackendError, type Position, Table, type View } from './backend/backend.ts';
import { copyOf, prefixEnd } from './bytes.ts';
import { applyCommand, type CommandResult, LongCommand } from './commands/command.ts';
import type { Job } from './commands/removal-jobs.ts';
import { TxnJob } from './commands/txn.ts';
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
import { ANSWER_BYTES_MAX, NO_ROOM, ResponseBudget } from './mvcc/response-budget.ts';
import { readImage, writeImage } from './mvcc/snapshot-stream.ts';
import { Store } from './mvcc/store.ts';
import { FrozenStore, type StoreReads } from './mvcc/store-reads.ts';
import { isSwept, sweep } from './mvcc/sweep.ts';

/** Keys that a long command changes in one turn: about a millisecond. */
const LONG_KEYS_A_TURN = 128;
/** Records that the end of each batch sweeps while there is something to sweep. */
const SWEEP_RECORDS_PER_BATCH = 32;
/** Records that it sweeps beside these for each change of the batch, up to what a turn has time for. */
const SWEPT_PER_CHANGE = 2;
const SWEEP_RECORDS_MAX = 1024;
const BOOKKEEPING_PREFIX = 'b:';

const utf8 = new TextEncoder();
const text = new TextDecoder();

interface Command {
  readonly data: Uint8Array;
}

/** The commands whose results somebody reads; those of others are not made. */
interface AwaitedResults {
  has(command: Command): boolean;
}

/** A server's look at each command before the store has it. Deterministic, like the store. */
export interface CommandGate {
  /** The command for the store, or the result of one that the store is not to get. */
  admit(data: Uint8Array): Uint8Array | CommandResult;
  /** The content of the store is another one from now on. */
  restored(): void;
}

const ALL: AwaitedResults = { has: () => true };

/** Commands of which one takes more than one turn. */
interface Underway {
  readonly commands: readonly Command[];
  readonly awaited: AwaitedResults;
  readonly results: CommandResult[];
  readonly command: LongCommand;
  /** What others read until the command is applied as a whole. */
  readonly before: FrozenStore;
}

export class KvMachine {
  readonly store: Store;
  gate: CommandGate | null = null;
  readonly #backend: Backend;
  readonly #sweepPerBatch: number;
  readonly #longKeysATurn: number;
  readonly #answerBytesMax: number;
  #applied: Position;
  #restored: (() => void) | null = null;
  #underway: Underway | null = null;
  #isClosed = false;

  constructor(
    backend: Backend,
    options: {
      readonly sweepPerBatch?: number;
      readonly longKeysATurn?: number;
      /** Must be equal on all nodes where commands come from sessions, whose replies are replicated. */
      readonly answerBytesMax?: number;
    } = {},
  ) {
    this.#backend = backend;
    this.#answerBytesMax = options.answerBytesMax ?? ANSWER_BYTES_MAX;
    this.#longKeysATurn = options.longKeysATurn ?? LONG_KEYS_A_TURN;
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
   * Bytes of applied changes that wait in memory for the disk. Commands of the log have to be applied
   * whatever it is, so a server that accepts commands looks at it before.
   */
  get backlogBytes(): number {
    return this.#backend.pendingBytes;
  }

  /**
   * One result a command; null when one of them changes or reads very many keys: resume() goes on
   * with it, and must be called until it gives the results. Meanwhile all that is read here is of the
   * state before that command.
   */
  apply(commands: readonly Command[], awaited = ALL): CommandResult[] | null {
    return this.#goOn(commands, awaited, []);
  }

  resume(): CommandResult[] | null {
    const { commands, awaited, results, command, before } = this.#underway!;
    const result = command.step(this.#longKeysATurn);
    if (result === null) return null;
    this.#underway = null;
    before.release();
    results.push(result);
    return this.#goOn(commands, awaited, results);
  }

  /** Ends a batch, in the turn of its results; its changes reach the disk with all that is here. */
  commit(last: Position, names: ReadonlyMap<string, Uint8Array | null>): void {
    for (const [name, value] of names) this.#keep(name, value);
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

  /** The image holds resources until its content is read to the end or given up. */
  snapshot(): { readonly last: Position; content(): AsyncIterable<Uint8Array> } {
    this.#checkBetweenBatches();
    const last = this.#applied;
    const snapshot = this.#backend.snapshot();
    return { last, content: () => writeImage(snapshot, last) };
  }

  async restore(last: Position, content: AsyncIterable<Uint8Array>): Promise<void> {
    this.#checkBetweenBatches();
    // In one turn with the change of the content: a sweep or a read that comes between would join
    // the old counters to the new content.
    await readImage(this.#backend, last, content, () => {
      this.store.reload();
      this.gate?.restored();
      this.#applied = last;
      this.#restored?.();
    });
  }

  /** Nothing may be read any more: the node has failed, or ends. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** A batch that is not finished is given up: the log has its commands. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#underway?.before.release();
    return this.#backend.close();
  }

  /** One listener for all watches; null to stop. `restored`: the content is another one from now on. */
  changes(listener: ChangeListener | null, restored: (() => void) | null = null): void {
    this.store.listen(listener);
    this.#restored = restored;
  }

  /**
   * Past changes from `from` on, to the end of revision `to`; both at or above the compacted one.
   * What it leaves may begin inside of a revision.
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

  /** The tables as clients see them: without what a command in progress has changed. Good for this turn. */
  get view(): View {
    return this.#reads.view;
  }

  /** A range to evaluate in slices by step(), while commands go on being applied. */
  startRange(request: RangeRequest, room?: ResponseBudget): RangeJob | ErrorStatus {
    if (this.#backend.isCrowded) return etcdErrors.tooManyRequests;
    return this.#reads.startRange(request, room);
  }

  /** The keys of a range up to its limit, without the count of those behind it. */
  startPage(request: RangeRequest, room: ResponseBudget): RangeJob | ErrorStatus {
    if (this.#backend.isCrowded) return etcdErrors.tooManyRequests;
    return this.#reads.startPage(request, room);
  }

  /**
   * A transaction that only reads (see isReadOnlyTxn), outside of the log: in slices, all of one revision,
   * while commands go on being applied.
   */
  startReadTxn(request: TxnRequest, room = new ResponseBudget(Infinity)): ReadTxnJob {
    this.store.counts.txns++;
    return new ReadTxnJob(request, this.#reads, room, () => this.#backend.isCrowded);
  }

  /** The store as clients see it now, to be read for long while commands go on being applied. */
  freeze(): FrozenStore | ErrorStatus {
    return this.#backend.isCrowded ? etcdErrors.tooManyRequests : new FrozenStore(this.#reads);
  }

  /** Begins to hash the store at a revision; 0 is the newest. */
  startHash(revision: number): HashJob | ErrorStatus {
    const { store } = this;
    if (this.#backend.isCrowded) return etcdErrors.tooManyRequests;
    // What a command in progress has written to the log of changes is above every readable revision.
    const error = this.#reads.checkRevision(revision);
    if (error !== null) return error;
    const at = revision === 0 ? store.revision : revision;
    return new HashJob(this.#backend.snapshot(), structuredState(store), at);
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
    if (this.#underway !== null) return false;
    if (isSwept(this.store)) return true;
    const isDone = sweep(this.store, budget);
    this.#endBatch();
    return isDone;
  }

  /** Bytes of the database and how many of them are in use; differs between members. */
  size(): { readonly totalBytes: number; readonly inUseBytes: number } {
    return this.#backend.size();
  }

  #checkBetweenBatches(): void {
    if (this.#underway !== null) throw new BackendError('a batch is under way');
  }

  get #reads(): StoreReads {
    return this.#underway?.before ?? this.store;
  }

  /** Null when a command is left that takes more turns. */
  #goOn(
    commands: readonly Command[],
    awaited: AwaitedResults,
    results: CommandResult[],
  ): CommandResult[] | null {
    const { store } = this;
    for (let i = results.length; i < commands.length; i++) {
      const command = commands[i]!;
      const room = awaited.has(command) ? new ResponseBudget(this.#answerBytesMax) : NO_ROOM;
      const data = this.gate === null ? command.data : this.gate.admit(command.data);
      const result =
        data instanceof Uint8Array ? applyCommand(store, data, this.#longKeysATurn, room) : data;
      if (result instanceof LongCommand) {
        const before = new FrozenStore(store);
        this.#underway = { commands, awaited, results, command: result, before };
        return null;
      }
      results.push(result);
    }
    return results;
  }

  /** More than the batch has written, so that the sweep keeps up with any load. */
  #sweepBudget(): number {
    const written = SWEPT_PER_CHANGE * this.store.changesMade;
    return this.#sweepPerBatch + Math.min(SWEEP_RECORDS_MAX, written);
  }

  #endBatch(): void {
    this.store.endBatch();
    this.#backend.commit(this.#applied);
  }

  #keep(name: string, value: Uint8Array | null): void {
    const key = bookkeepingKey(name);
    const isThere = this.#backend.peek(Table.META, key) !== undefined;
    if (value !== null) this.#backend.put(Table.META, key, copyOf(value), !isThere);
    else if (isThere) this.#backend.remove(Table.META, key);
  }
}

/** Looks at the store itself as long as that is quick, and begins again on a picture of it if not. */
export class ReadTxnJob implements Job<TxnResult | ErrorStatus> {
  readonly #request: TxnRequest;
  readonly #reads: StoreReads;
  readonly #isCrowded: () => boolean;
  readonly #room: ResponseBudget;
  #frozen: FrozenStore | null = null;
  #job: TxnJob | null = null;

  constructor(
    request: TxnRequest,
    reads: StoreReads,
    room: ResponseBudget,
    isCrowded: () => boolean,
  ) {
    this.#request = request;
    this.#room = room;
    this.#reads = reads;
    this.#isCrowded = isCrowded;
  }

  /** The first call must come before anything is applied. */
  step(budget: number): TxnResult | ErrorStatus | null {
    if (this.#job !== null) return this.#stepOn(this.#job, budget);
    const quick = new TxnJob(this.#reads, null, this.#request, this.#room);
    const result = quick.step(budget);
    if (result !== null) return result;
    quick.abandon();
    this.#room.clear();
    if (this.#isCrowded()) return etcdErrors.tooManyRequests;
    this.#frozen = new FrozenStore(this.#reads);
    this.#job = new TxnJob(this.#frozen, null, this.#request, this.#room);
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

function structuredState(store: Store) {
  return { ...store.state, sweptTo: { ...store.state.sweptTo } };
}

function bookkeepingKey(name: string): Uint8Array {
  return utf8.encode(BOOKKEEPING_PREFIX + name);
}
