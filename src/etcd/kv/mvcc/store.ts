// The multi-version key-value store with etcd's semantics: every change gets a revision, every
// readable revision can be read. Deterministic: what it answers follows from its state and the
// request alone, on every member and on every backend.
//
// This file keeps the revisions and writes single changes. Reading is in store-reads.ts, the deletion
// of many keys in commands/removal-jobs.ts; transactions are in commands/txn.ts, leases in lease-table.ts, the removal
// of old versions in sweep.ts, hashing in hash.ts.

import { assert } from '../../../core/engine/raft/assert.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { CompactionRequest, PutRequest } from '../../api/kv.ts';
import type { PutResult } from '../../api/results.ts';
import { readValue } from '../../api/stored-key-value.ts';
import { type Backend, type Snapshot, Table } from '../backend/backend.ts';
import { EMPTY, RecordWriter } from '../bytes.ts';
import { OperationCounts } from '../operation-counts.ts';
import { Change, type ChangeListener } from './changes.ts';
import { LeaseTable } from './lease-table.ts';
import { RangeCache } from './range-cache.ts';
import { advance, decodeEntry, encodeEntry, IndexEntry, writeRecord } from './record.ts';
import type { ResponseBudget } from './response-budget.ts';
import { StoreReads } from './store-reads.ts';
import {
  decodeState,
  encodeState,
  initialState,
  STATE_KEY,
  type StoreState,
} from './store-state.ts';
import { currentKv } from './version-reader.ts';

/** The most changes buffered per batch for watchers. Beyond that they read from the history. */
const GATHERED_CHANGES_MAX = 16_384;
/** The same in bytes, because a small command can rewrite large values. */
const GATHERED_BYTES_MAX = 64 * 1024 * 1024;

/** The answer to a command that changes nothing but the store's own counters. */
export interface RevisionResult {
  readonly revision: number;
}

export function isRefusal(result: object): result is ErrorStatus {
  return 'text' in result;
}

export class Store extends StoreReads {
  readonly backend: Backend;
  readonly leases: LeaseTable;
  override readonly counts = new OperationCounts();
  override rangeCache: RangeCache;
  /** Called for every change as it is made, without a limit per command. */
  onChange: ((change: Change) => void) | null = null;
  #state: StoreState;
  /** Changes made by the command that is being applied; they get one revision together. */
  #changesMade = 0;
  /** Keys created minus keys deleted by that command. */
  #keysGained = 0;
  #batchChanges = 0;
  #stateChanged = false;
  #listener: ChangeListener | null = null;
  /** Changes for the listener; null when they are too many. */
  #changes: Change[] | null = [];
  #changeBytes = 0;
  /** A scratch entry for the key being changed, reused for every change. */
  readonly #entry = new IndexEntry();
  readonly #stateWriter = new RecordWriter();

  constructor(backend: Backend) {
    super();
    this.backend = backend;
    this.leases = new LeaseTable(backend);
    this.#state = this.#load();
    this.rangeCache = new RangeCache(this.revision);
  }

  get state(): Readonly<StoreState> {
    return this.#state;
  }

  /** The revision of the last change; 1 in an empty store. */
  get revision(): number {
    return this.#state.revision;
  }

  override get view(): Backend {
    return this.backend;
  }

  override pin(): Snapshot {
    return this.backend.snapshot();
  }

  override get compactRevision(): number {
    return this.#state.compactRevision;
  }

  /**
   * The revision that reads see. While a command that has changed something is running, it is the
   * one that these changes will have.
   */
  override get readRevision(): number {
    return this.#state.revision + (this.#changesMade > 0 ? 1 : 0);
  }

  /** Changes of keys since the last batch ended. */
  get changesMade(): number {
    return this.#batchChanges;
  }

  /** One listener at a time; null to stop. Nothing is gathered while there is none. */
  listen(listener: ChangeListener | null): void {
    this.#listener = listener;
    this.#changes = [];
  }

  /** Whether a put can be done; asked before anything of its command is written. */
  checkPutState(request: PutRequest): ErrorStatus | null {
    if (request.lease !== 0n && !this.leases.has(request.lease)) return etcdErrors.leaseNotFound;
    if (!request.ignoreValue && !request.ignoreLease) return null;
    const isThere = this.backend.peek(Table.LIVE, request.key) !== undefined;
    return isThere ? null : etcdErrors.keyNotFound;
  }

  /** Applies a put, alone or inside a transaction. checkPutState() must have accepted it. */
  put(request: PutRequest, responseBudget: ResponseBudget): PutResult {
    this.counts.puts++;
    const { key } = request;
    const isAsked = request.prevKv && responseBudget.isWanted && !responseBudget.isExceeded;
    const needsPrevious = isAsked || request.ignoreValue;
    const previous = needsPrevious ? (currentKv(this.backend, key) ?? null) : null;
    const value = request.ignoreValue && previous !== null ? readValue(previous) : request.value;
    this.#put(key, value, request.ignoreLease ? null : request.lease);
    const isKept = isAsked && previous !== null && responseBudget.take(previous.length);
    return { revision: this.readRevision, encodedPrevKv: isKept ? previous : null };
  }

  /** Deletes a key, which must be there. `ofLease` is the lease that is being revoked. */
  deleteKey(key: Uint8Array, ofLease?: bigint): void {
    const { backend } = this;
    const entry = this.#entry;
    const main = this.#state.revision + 1;
    const isLive = this.#loadLive(key);
    assert(isLive, 'a deleted key exists');
    assert(ofLease === undefined || entry.lease === ofLease, 'a revoked key names its lease');
    const previousMain = entry.main;
    const previousSub = entry.sub;
    const oldLease = entry.lease;

    advance(entry, main, this.#changesMade++);
    entry.createRevision = 0;
    entry.version = 0;
    entry.lease = 0n;
    const record = writeRecord(key, EMPTY, entry, previousMain, previousSub);
    backend.put(Table.LOG, record.logKey, record.logValue, true);
    backend.remove(Table.LIVE, key);
    this.rangeCache.changed(key, main);
    backend.put(Table.DEAD, record.key, encodeEntry(entry), true);
    this.#state.deadCount++;
    this.#keysGained--;
    if (oldLease !== 0n) this.leases.move(key, oldLease, 0n);
    this.#gather(main, entry.sub, record.logValue);
  }

  /** Hides all versions that are superseded at `revision`. What it hides is swept away later. */
  compact(request: CompactionRequest): RevisionResult | ErrorStatus {
    if (request.revision <= this.compactRevision) return etcdErrors.compacted;
    if (request.revision > this.revision) return etcdErrors.futureRevision;
    // The tombstones of the previous compaction revision can be removed only now. A sweep that is inside that revision
    // has skipped some, so it restarts there.
    const { main } = this.#state.sweptTo;
    if (main === this.compactRevision) this.#state.sweptTo = { main, sub: 0 };
    this.#state.compactRevision = request.revision;
    this.#stateChanged = true;
    return { revision: this.revision };
  }

  /** Advances the revision without a change, and compacts all history. For a store that may have lost writes. */
  skipRevisions(count: number): void {
    this.#state.revision += count;
    this.compact({ revision: this.revision, physical: false });
  }

  /** Ends a command: its changes, if any, now have their revision. */
  endCommand(): void {
    if (this.#changesMade === 0) return;
    this.counts.keysGained += this.#keysGained;
    this.#keysGained = 0;
    this.#batchChanges += this.#changesMade;
    this.#changesMade = 0;
    this.#state.revision++;
    this.#stateChanged = true;
  }

  /** Ends a batch of commands: writes the counters and tells the listener. */
  endBatch(): void {
    assert(this.#changesMade === 0, 'a batch ends between commands');
    this.#batchChanges = 0;
    if (this.#stateChanged) {
      const isNew = this.backend.peek(Table.META, STATE_KEY) === undefined;
      const bytes = encodeState(this.#state, this.#stateWriter);
      this.backend.put(Table.META, STATE_KEY, bytes, isNew);
      this.#stateChanged = false;
    }
    if (this.#changes?.length === 0) return;
    const changes = this.#changes;
    this.#changes = [];
    this.#listener?.(changes);
  }

  /** Records the sweep's progress, which clients can't observe. */
  recordSweep(sweep: Pick<StoreState, 'sweptTo' | 'sweptRevision' | 'deadCount'>): void {
    Object.assign(this.#state, sweep);
    this.#stateChanged = true;
  }

  /** Reads the counters again, after the backend's content was replaced. */
  reload(): void {
    this.counts.reloads++;
    this.#keysGained = 0;
    this.#state = this.#load();
    this.rangeCache = new RangeCache(this.revision);
    this.#changesMade = 0;
    this.#stateChanged = false;
    this.#changes = [];
  }

  /** `lease` is null to keep the key's lease. */
  #put(key: Uint8Array, value: Uint8Array, lease: bigint | null): void {
    const { backend } = this;
    const entry = this.#entry;
    const main = this.#state.revision + 1;
    const isNew = !this.#loadLive(key);
    const wasDead = isNew && this.#loadDead(key);
    const previousMain = entry.main;
    const previousSub = entry.sub;
    const oldLease = entry.lease;
    const newLease = lease ?? oldLease;
    assert(previousMain <= main, 'the revisions of a key rise');

    advance(entry, main, this.#changesMade++);
    if (isNew) entry.createRevision = main;
    entry.version++;
    entry.lease = newLease;
    const record = writeRecord(key, value, entry, previousMain, previousSub);
    backend.put(Table.LOG, record.logKey, record.logValue, true);
    backend.put(Table.LIVE, record.key, encodeEntry(entry), isNew);
    this.rangeCache.changed(key, main);
    if (isNew) this.#keysGained++;
    if (wasDead) this.#forgetDead(key);
    if (oldLease !== newLease) this.leases.move(record.key, oldLease, newLease);
    this.#gather(main, entry.sub, record.logValue);
  }

  #loadLive(key: Uint8Array): boolean {
    const found = this.backend.peek(Table.LIVE, key);
    if (found !== undefined) decodeEntry(found, this.#entry);
    return found !== undefined;
  }

  /**
   * Readies the entry for a key that is not live: after its tombstone, if it has one. A tombstone
   * below the compacted revision counts as gone, whether or not it has been swept away already:
   * members sweep at different times, and their records must be equal.
   */
  #loadDead(key: Uint8Array): boolean {
    const entry = this.#entry;
    const found = this.#state.deadCount === 0 ? undefined : this.backend.peek(Table.DEAD, key);
    if (found !== undefined) decodeEntry(found, entry);
    if (found === undefined || entry.main < this.compactRevision) {
      entry.main = 0;
      entry.sub = 0;
      entry.depth = 0;
      entry.anchors.length = 0;
    }
    entry.version = 0;
    entry.lease = 0n;
    return found !== undefined;
  }

  #forgetDead(key: Uint8Array): void {
    this.backend.remove(Table.DEAD, key);
    this.#state.deadCount--;
  }

  #gather(main: number, sub: number, logValue: Uint8Array): void {
    this.onChange?.(new Change({ main, sub }, logValue));
    if (this.#listener === null || this.#changes === null) return;
    this.#changeBytes = (this.#changes.length === 0 ? 0 : this.#changeBytes) + logValue.length;
    const isFull =
      this.#changes.length >= GATHERED_CHANGES_MAX || this.#changeBytes > GATHERED_BYTES_MAX;
    if (isFull) this.#changes = null;
    else this.#changes.push(new Change({ main, sub }, logValue));
  }

  #load(): StoreState {
    const bytes = this.backend.get(Table.META, STATE_KEY);
    return bytes === undefined ? initialState() : decodeState(bytes);
  }
}
