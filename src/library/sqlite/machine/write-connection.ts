// The state of the connection that writes. Applied batches share one transaction of SQLite (commit-timer.ts). A draft
// (drafts.ts) comes after them, and is never committed. After an error of this node's own disk, every call throws.

import { KontikiError, messageOf, stoppedError } from '../../../core/base/errors.ts';
import { assert } from '../../../core/engine/raft/assert.ts';
import type { RecordChanges } from '../../node/interfaces/durable-state-machine.ts';
import type { Connection } from '../engine/connection.ts';
import { failureOf, isDamage } from '../engine/failures.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { type DatabaseStorage, DELETE_RECORD, PUT_RECORD } from '../storage/storage.ts';
import { CommitTimer } from './commit-timer.ts';
import { RESET_COUNTERS } from './writer-set-up.ts';

/** The names of the savepoints, which no user's can have. */
const COMMAND = `${RECORDS_TABLE}_command`;
const DRAFT = `${RECORDS_TABLE}_draft`;
const BEGIN_COMMAND = `SAVEPOINT ${COMMAND}`;
const END_COMMAND = `RELEASE ${COMMAND}`;

/**
 * The mode of a draft. An `exclusive` draft has one transaction of the user, and no uncommitted batch below it. So has one
 * with `keysOff`.
 */
export type DraftMode = 'shared' | 'exclusive' | 'keysOff';

export interface DraftState {
  readonly kind: 'draft';
  readonly mode: DraftMode;
  /** Whether each transaction in it begins with a savepoint. Otherwise a rollback drops the whole draft. */
  readonly hasSavepoints: boolean;
  /** The state that returns when it is dropped. */
  readonly over: 'committed' | 'applied';
}

type State =
  /** SQLite has no transaction, and other connections see all applied rows. */
  | { readonly kind: 'committed' }
  /** A batch has run a command, and has not ended. Other code meets this state only if the batch has failed. */
  | { readonly kind: 'applying' }
  /** SQLite's transaction has whole batches, which only this connection sees. */
  | { readonly kind: 'applied' }
  | DraftState
  | { readonly kind: 'stopped'; readonly error: unknown };

export class WriteConnection {
  readonly #storage: DatabaseStorage;
  readonly #failed: (error: unknown) => void;
  /** The records of the batches since the last commit. */
  readonly #records = new Map<string, Uint8Array | null>();
  readonly #commitTimer = new CommitTimer(() => this.#commitWhenDue());
  #state: State = { kind: 'committed' };
  /** Applies the commands since the last commit again. Null if one of them can't be repeated. */
  #repeats: (() => void)[] | null = [];
  #draftWaiters: (() => void)[] = [];
  /** Writes what applied commands have left in memory. */
  #deferred: (() => void) | null = null;

  constructor(storage: DatabaseStorage, failed: (error: unknown) => void) {
    this.#storage = storage;
    this.#failed = failed;
  }

  get state(): State['kind'] {
    return this.#state.kind;
  }

  /** A new object for each draft. */
  get draft(): DraftState | null {
    return this.#state.kind === 'draft' ? this.#state : null;
  }

  get hasExclusiveDraft(): boolean {
    return (this.draft?.mode ?? 'shared') !== 'shared';
  }

  /** Whether the connection for reads has all applied rows, and no draft. */
  get isReaderCurrent(): boolean {
    if (this.draft === null) return this.state === 'committed';
    return this.draft.over === 'committed' && !this.#storage.isInMemory;
  }

  /** Call it before each command. SQLite turns foreign keys off only between its transactions. */
  beginApplying(hasKeysOff: boolean, repeat?: () => void): void {
    this.dropDraft();
    if (hasKeysOff) this.commit();
    if (repeat === undefined) this.#repeats = null;
    else this.#repeats?.push(repeat);
    this.own(writer => {
      if (this.state === 'committed') begin(writer, hasKeysOff);
      assert(writer.hasKeysOff === hasKeysOff, 'a command without foreign keys is a whole batch');
      if (this.state !== 'applying') this.#enter({ kind: 'applying' });
    });
  }

  /** Runs `run` without the deferred writes. `deferred` makes them before any other use of the connection. */
  deferring<T>(run: () => T, deferred = this.#deferred): T {
    this.#deferred = null;
    try {
      return run();
    } finally {
      this.#deferred = deferred;
    }
  }

  endBatch(records: RecordChanges): void {
    const end = () => this.state === 'applying' && this.#enter({ kind: 'applied' });
    this.deferring(() => this.own(end));
    for (const [name, value] of records) this.#records.set(name, value);
    const { isInMemory, writer } = this.#storage;
    // The records can wait for a draft, because the log has their commands.
    if (this.draft === null && (isInMemory || writer.hasKeysOff)) this.commit();
    else if (!isInMemory) this.#commitTimer.batchEnded();
  }

  openDraft(mode: DraftMode, hasSavepoints = true): void {
    this.#checkBetweenBatches();
    if (mode !== 'shared') this.commit();
    this.own(writer => {
      const over = this.state;
      assert(over === 'committed' || over === 'applied', 'there is one draft at a time');
      if (over === 'committed') begin(writer, mode === 'keysOff');
      else writer.runOwn(`SAVEPOINT ${DRAFT}`);
      this.#enter({ kind: 'draft', mode, hasSavepoints, over });
    });
  }

  dropDraft(): void {
    const { draft } = this;
    if (draft === null) return;
    this.own(writer => {
      if (draft.over === 'committed') end(writer, 'ROLLBACK');
      else {
        writer.rollBackTo(DRAFT);
        writer.runOwn(`RELEASE ${DRAFT}`);
      }
      writer.deferredKeys?.reset();
      this.#enter({ kind: draft.over });
      this.#storage.draftDropped?.(false);
    });
  }

  /** Drops a draft that has filled the disk, and frees its space before the log needs any. */
  dropOversizedDraft(cause: unknown): void {
    const { draft } = this;
    if (draft?.over === 'applied' && !this.#storage.writer.native.isTransaction)
      this.#applyAgain(draft, cause);
    this.commit();
    this.own(() => this.#storage.draftDropped?.(true));
  }

  /** Never throws. The host has been told of a failure. */
  abandonDraft(): void {
    try {
      this.dropDraft();
    } catch {}
  }

  /** Null unless a commit would drop an exclusive draft. The hold of its transaction bounds the wait. */
  exclusiveDraftEnded(): Promise<void> | null {
    return this.hasExclusiveDraft ? new Promise(ended => this.#draftWaiters.push(ended)) : null;
  }

  /** Begins a command or a transaction of the user. A savepoint makes SQLite copy each page before it changes. */
  beginUnit(hasSavepoint: boolean, isFormat8: boolean): void {
    this.own(writer => {
      assert(this.state === 'applying' || this.state === 'draft', 'only batches and drafts write');
      writer.schema.useFormat(isFormat8);
      writer.runOwn(RESET_COUNTERS);
      // A draft may have failed before its step that turns this off.
      writer.setLegacyAlter(false);
      if (hasSavepoint) writer.runOwn(BEGIN_COMMAND);
    });
  }

  endUnit(hasSavepoint: boolean): void {
    this.own(writer => {
      if (hasSavepoint) writer.runOwn(END_COMMAND);
      writer.deferredKeys?.reset();
    });
  }

  rollBackUnit(): void {
    this.own(writer => writer.rollBackTo(COMMAND));
    this.endUnit(true);
  }

  commitForReader(): void {
    if (!this.isReaderCurrent) this.commit();
  }

  /** Keeps an exclusive draft if nothing waits for a commit, because its statements would have to run again. */
  commitForFlush(): void {
    if (!this.hasExclusiveDraft || this.#records.size > 0) this.commit();
  }

  /** Drops the draft, and commits the batches that have ended. */
  commit(): void {
    const ageMs = this.#commitTimer.stop();
    this.#checkBetweenBatches();
    this.dropDraft();
    if (this.#records.size === 0 && this.state === 'committed') return;
    this.own(writer => {
      if (this.state === 'committed') begin(writer, false);
      for (const [name, value] of this.#records) {
        if (value === null) writer.runOwn(DELETE_RECORD, name);
        else writer.runOwn(PUT_RECORD, name, value);
      }
      this.#records.clear();
      this.#repeats = [];
      this.#storage.committing?.();
      const hasNewSchema = end(writer, 'COMMIT');
      this.#enter({ kind: 'committed' });
      this.#commitTimer.committed(this.#storage.committed(hasNewSchema), ageMs);
    });
  }

  stop(): void {
    try {
      this.commit();
    } catch {
      // The log has the commands, so the next start applies them again.
    }
    if (this.state !== 'stopped')
      this.#enter({ kind: 'stopped', error: stoppedError('not-applied') });
  }

  /** Throws if the database has stopped. */
  connection(): Connection {
    if (this.#state.kind === 'stopped') throw this.#state.error;
    this.#storage.activate();
    if (this.#deferred !== null) this.deferring(this.#deferred, null);
    return this.#storage.writer;
  }

  /** Any error of the node's own statements is a failure. */
  own<T>(run: (writer: Connection) => T): T {
    const writer = this.connection();
    try {
      return run(writer);
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Stops the node, and returns the error to throw. */
  fail(cause: unknown): unknown {
    if (this.#state.kind === 'stopped') return this.#state.error;
    if (isDamage(cause)) this.#storage.markDamaged(messageOf(cause));
    const failure = failureOf(cause, this.#storage.name);
    const isKnown = failure instanceof KontikiError || Object.hasOwn(failure as object, 'syscall');
    const error = isKnown
      ? failure
      : new KontikiError('STORAGE_FAILED', 'unknown', messageOf(cause), { cause });
    this.#enter({ kind: 'stopped', error });
    // Not from within the node's own call.
    queueMicrotask(() => this.#failed(error));
    return error;
  }

  /** On a full disk SQLite may roll back its whole transaction, with the applied batches below the draft. */
  #applyAgain(draft: DraftState, cause: unknown): void {
    const repeats = this.#repeats;
    if (repeats === null) throw this.fail(cause);
    this.#state = { ...draft, over: 'committed' };
    this.dropDraft();
    this.own(() => {
      this.#storage.draftDropped?.(true);
      this.beginApplying(false);
      for (const repeat of repeats) repeat();
      this.#enter({ kind: 'applied' });
    });
  }

  #enter(state: State): void {
    if (state.kind !== 'stopped') {
      const { native, hasKeysOff } = this.#storage.writer;
      const isOpen = state.kind !== 'committed';
      assert(native.isTransaction === isOpen, "SQLite's transaction matches the state");
      const mayLackKeys = state.kind === 'draft' ? state.mode === 'keysOff' : isOpen;
      assert(mayLackKeys || !hasKeysOff, 'foreign keys are off for one transaction only');
    }
    this.#state = state;
    for (const ended of this.#draftWaiters.splice(0)) ended();
  }

  #checkBetweenBatches(): void {
    if (this.#state.kind === 'stopped') throw this.#state.error;
    if (this.state === 'applying') throw stoppedError('not-applied');
  }

  #commitWhenDue(): void {
    if (this.draft !== null && this.isReaderCurrent) return;
    // The host has been told of a failure.
    try {
      this.commit();
    } catch {}
  }
}

function begin(writer: Connection, hasKeysOff: boolean): void {
  writer.setKeysOff(hasKeysOff);
  writer.runOwn('BEGIN IMMEDIATE');
}

/** Returns whether the schema or the statistics have changed. */
function end(writer: Connection, verb: 'COMMIT' | 'ROLLBACK'): boolean {
  // SQLite may roll back by itself when the disk is full.
  if (verb === 'COMMIT' || writer.native.isTransaction) writer.runOwn(verb);
  writer.setKeysOff(false);
  return writer.schema.transactionEnded();
}
