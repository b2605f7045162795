// Runs commands and reads on a database. Each command is a savepoint in a transaction that one or more batches share
// (commit-timer.ts). A draft (drafts.ts) is a savepoint after those, and is never committed. After an error of this node's own
// disk, every further call throws.

import { invalid } from '../../core/base/check-options.ts';
import { KontikiError, messageOf, stoppedError } from '../../core/base/errors.ts';
import type { Slice } from '../node/consistency/scans/state-scanner.ts';
import type { RecordChanges } from '../node/machine/durable-state-machine.ts';
import { RECORDS_TABLE } from './allowed-sql.ts';
import { CommitTimer } from './commit-timer.ts';
import { type Connection, guardedDatabase } from './connection.ts';
import type { Database } from './database.ts';
import { failureOf, isDamage, isLocalError, SQLITE_READONLY } from './failures.ts';
import { DATABASE_FILE, FileStorage } from './file-storage.ts';
import { foreignKeyError, watchDeferredKeys } from './foreign-keys.ts';
import type { FunctionContext } from './functions.ts';
import { MemoryStorage } from './memory-storage.ts';
import { resultCodeOf } from './native.ts';
import { PlainQueries } from './plain-queries.ts';
import { type Query, type Result, runQuery } from './query.ts';
import { scanRows } from './scan.ts';
import { SlowStatements } from './slow-statements.ts';
import { ALL_RECORDS, type DatabaseStorage, DELETE_RECORD, PUT_RECORD } from './storage.ts';
import { RowIdError } from './user-statement.ts';
import { RESET_COUNTERS, setUpWriter } from './writer-set-up.ts';

const HAS_DEFERRED = `SELECT 1 FROM sqlite_schema WHERE sql LIKE '%DEFERRED%'`;
/** The names of the savepoints, which no user's can have. */
const [COMMAND, DRAFT] = [`${RECORDS_TABLE}_command`, `${RECORDS_TABLE}_draft`];
const BEGIN_COMMAND = `SAVEPOINT ${COMMAND}`;
const END_COMMAND = `RELEASE ${COMMAND}`;

export interface TransactionsHost {
  /** Returns the error that must replace that of a statement, if it fails only for lack of a later migration. */
  explain(sql: string, error: unknown, context: FunctionContext | null): KontikiError | null;
  /** True for sqliteDatabase(). */
  readonly hasDrafts: boolean;
  failed(error: unknown): void;
  warn(text: string): void;
}

export class Transactions {
  /** For commands, while they run. */
  readonly writable: Database = guardedDatabase((sql, run) => this.#write(sql, run));
  readonly readOnly: Database = guardedDatabase((sql, run) => this.#read(sql, run));
  /** The number of migrations that the database has. */
  schemaVersion = 0;
  /** A new object for each draft; null while there is none. */
  draft: { readonly hasOwnTransaction: boolean } | null = null;
  readonly isInMemory: boolean;
  readonly #host: TransactionsHost;
  readonly #slow: SlowStatements;
  readonly #storage: DatabaseStorage;
  /** The records of the batches in the open transaction. */
  readonly #records = new Map<string, Uint8Array | null>();
  readonly #commitTimer = new CommitTimer(() => this.#commitWhenDue());
  #context: FunctionContext | null = null;
  #plainQueries!: PlainQueries;
  #isMidBatch = false;
  /** Whether the open transaction has rows that a read must see. */
  #hasNewRows = false;
  #defersAllKeys = false;
  #violatesDeferredKeys: () => boolean = () => false;
  /** Never rejects. */
  #importing: Promise<void> | null = null;
  /** A command that catches one of these errors has still failed. */
  #failure: unknown = null;
  #commandError: Error | null = null;

  constructor(directory: string | null, host: TransactionsHost) {
    this.#host = host;
    this.#slow = new SlowStatements(host.warn);
    this.isInMemory = directory === null;
    const events = {
      hasDrafts: host.hasDrafts,
      connected: (writer: Connection) => this.#setUp(writer, directory),
      settle: () => this.#settle(),
      failed: (error: unknown) => void this.#fail(error),
    };
    try {
      this.#storage =
        directory === null ? new MemoryStorage(events) : new FileStorage(directory, events);
    } catch (error) {
      throw failureOf(error, `${directory}/${DATABASE_FILE}`);
    }
  }

  get paused(): Promise<void> | null {
    return this.#storage.paused;
  }

  get draftsPaused(): Promise<void> | null {
    return this.paused ?? this.#importing;
  }

  get unfinishedScript(): string | null {
    return this.#storage.writer.unfinishedScript;
  }

  temporaryFile(): string | null {
    return this.#storage.temporaryFile();
  }

  records(): Map<string, Uint8Array> {
    const rows = this.#own(writer => writer.own(ALL_RECORDS).all());
    return new Map(rows.map(({ name, value }) => [name as string, value as Uint8Array]));
  }

  /** Runs a command, and rolls it back if it throws. */
  command<T>(context: FunctionContext, run: () => T): T {
    this.#isMidBatch = this.#hasNewRows = true;
    return this.#inSavepoint(context, run, false);
  }

  /** Runs a command between two batches, and rolls it back in any case. */
  tryOut(context: FunctionContext, run: () => unknown): void {
    try {
      this.#inSavepoint(context, run, true);
    } finally {
      if (!this.#commitTimer.isRunning) this.#settle();
    }
  }

  /** Runs a statement of a draft, or of a transaction that a command repeats. */
  statement<T>(context: FunctionContext, run: (connection: Connection) => T): T {
    const outer = this.#context;
    this.#context = context;
    try {
      return this.#write('', run);
    } finally {
      this.#context = outer;
      this.#commandError = null;
    }
  }

  query(query: Query): Result {
    return this.#read(query.sql, connection => runQuery(connection, query));
  }

  report(query: Query, ended: AbortSignal): Promise<Result> {
    // The report's own connection knows no rules, and sees only what is committed.
    this.#commitForReader();
    this.#read(query.sql, connection => connection.compile(query.sql));
    return this.#storage.report(query, ended);
  }

  timed<T>(sql: string, run: () => T): T {
    return this.#slow.timed(sql, run);
  }

  /**
   * Turns foreign keys off for the next batch or draft. SQLite does that only between its transactions, so the earlier batches
   * are committed first.
   */
  turnKeysOff(): void {
    this.#settle();
    this.#setKeys(false);
  }

  /** Defers all foreign keys until the end of the command. */
  deferKeys(): void {
    this.#defersAllKeys = true;
    this.#own(({ native }) => native.exec('PRAGMA defer_foreign_keys = ON'));
  }

  /** Throws what COMMIT would. That comes later and is shared, so it must never fail. */
  checkDeferredKeys(): void {
    const mayViolate = this.#defersAllKeys || this.#storage.writer.mayDeferKeys;
    if (mayViolate && this.#own(this.#violatesDeferredKeys)) throw foreignKeyError();
  }

  openDraft(hasKeysOff: boolean): void {
    if (hasKeysOff) this.turnKeysOff();
    this.#own(writer => {
      const hasOwnTransaction = !writer.native.isTransaction;
      writer.runOwn(hasOwnTransaction ? 'BEGIN IMMEDIATE' : `SAVEPOINT ${DRAFT}`);
      this.draft = { hasOwnTransaction };
    });
  }

  /** Never throws. The host has been told of a failure. */
  abandonDraft(): void {
    try {
      this.#dropDraft();
    } catch {}
  }

  /** Begins a command, or a transaction within a draft. */
  beginSavepoint(): void {
    this.#own(writer => {
      if (!writer.native.isTransaction) writer.runOwn('BEGIN IMMEDIATE');
      writer.runOwn(RESET_COUNTERS);
      writer.runOwn(BEGIN_COMMAND);
    });
  }

  endSavepoint(isKept: boolean): void {
    this.#own(writer => {
      if (!isKept) writer.rollBackTo(COMMAND);
      writer.runOwn(END_COMMAND);
    });
    this.#endDeferral();
  }

  /** Sees the open transaction, but no draft. Damage stops the node, as it does in any read. */
  scan(cursor: unknown, share?: number): Slice {
    const scan = ({ native }: Connection) => scanRows(native, cursor, share);
    try {
      if (!this.#keepsDraft) this.#dropDraft();
      return this.draft === null ? scan(this.#storage.writer) : this.#storage.read(scan);
    } catch (error) {
      throw isLocalError(error) ? this.#fail(error) : error;
    }
  }

  /** Whether the statements fit the schema. */
  compiles(sql: string): boolean {
    return this.#storage.writer.compiles(sql);
  }

  /** Call it last in a command. */
  setSchemaVersion(version: number): void {
    this.#own(({ native }) => native.exec(`PRAGMA user_version = ${version}`));
    this.schemaVersion = version;
  }

  endBatch(records: RecordChanges): void {
    this.#check();
    this.#isMidBatch = false;
    for (const [name, value] of records) this.#records.set(name, value);
    // The records can wait for a draft, because the log has their commands.
    if (this.isInMemory && this.draft !== null) return;
    const hasKeysOff = this.#storage.writer.hasKeysOff && this.draft === null;
    if (this.isInMemory || hasKeysOff) this.#settle();
    else this.#commitTimer.batchEnded();
  }

  async flush(): Promise<void> {
    this.#settle();
    await this.#storage.flush().catch(error => Promise.reject(this.#fail(error)));
  }

  exportState(): AsyncIterable<Uint8Array> {
    this.#settle();
    try {
      return this.#storage.exportState();
    } catch (error) {
      throw isLocalError(error) ? this.#fail(error) : error;
    }
  }

  async importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void> {
    this.#settle();
    const imported = this.#storage.importState(bytes, records);
    const ended = () => {
      this.#importing = null;
    };
    this.#importing = imported.then(ended, ended);
    await imported.catch(error => {
      throw failureOf(error, this.#storage.name);
    });
  }

  async close(): Promise<void> {
    try {
      if (!this.#isMidBatch) this.#settle();
    } catch {
      // The log has the commands, so the next start applies them again.
    }
    this.#failure ??= stoppedError('not-applied');
    this.#commitTimer.stop();
    await this.#storage.close();
  }

  #setUp(writer: Connection, directory: string | null): void {
    setUpWriter(writer, `${directory}/${DATABASE_FILE}`, () => this.#context);
    this.#plainQueries = new PlainQueries(writer);
    if (this.#host.hasDrafts) {
      this.#violatesDeferredKeys = watchDeferredKeys(writer.native);
      writer.mayDeferKeys = writer.own(HAS_DEFERRED).get() !== undefined;
    }
    this.schemaVersion = Number(writer.own('PRAGMA user_version').get()!['user_version']);
  }

  /** Whether the reader has all that was applied, so that a read need not disturb the draft. */
  get #keepsDraft(): boolean {
    return this.draft !== null && !this.#hasNewRows && !this.isInMemory;
  }

  #dropDraft(): void {
    const { draft } = this;
    if (draft === null) return;
    this.draft = null;
    this.#own(writer => {
      if (draft.hasOwnTransaction) {
        writer.runOwn('ROLLBACK');
        return writer.reloadStatistics();
      }
      writer.rollBackTo(DRAFT);
      writer.runOwn(`RELEASE ${DRAFT}`);
    });
    this.#endDeferral();
    this.#setKeys(true);
  }

  #endDeferral(): void {
    if (this.#defersAllKeys)
      this.#own(({ native }) => native.exec('PRAGMA defer_foreign_keys = OFF'));
    this.#defersAllKeys = false;
  }

  #setKeys(areOn: boolean): void {
    if (this.#storage.writer.hasKeysOff !== areOn) return;
    this.#own(writer => {
      writer.native.exec(`PRAGMA foreign_keys = ${areOn}`);
      writer.hasKeysOff = !areOn;
    });
  }

  #inSavepoint<T>(context: FunctionContext, run: () => T, isTrial: boolean): T {
    this.#dropDraft();
    this.beginSavepoint();
    this.#context = context;
    let outcome: { readonly result: T } | { readonly error: unknown };
    try {
      outcome = { result: run() };
    } catch (error) {
      outcome = { error };
    }
    if (this.#commandError !== null) outcome = { error: this.#commandError };
    this.#context = this.#commandError = null;
    this.endSavepoint(!isTrial && !('error' in outcome));
    if ('error' in outcome) throw outcome.error;
    return outcome.result;
  }

  #write<T>(sql: string, run: (connection: Connection) => T): T {
    if (this.#context === null)
      throw invalid("a command's database can be used only until the command returns.");
    this.#check();
    const { writer } = this.#storage;
    try {
      return run(writer);
    } catch (error) {
      if (isLocalError(error) || !writer.native.isTransaction) throw this.#fail(error);
      this.#commandError ??=
        error instanceof RowIdError ? error : this.#host.explain(sql, error, this.#context);
      throw this.#commandError ?? error;
    }
  }

  #read<T>(sql: string, run: (connection: Connection) => T): T {
    if (this.#context !== null)
      throw new Error('a command must use the database that it is given.');
    const { writer } = this.#storage;
    // Only the writer sees the rows of its open transaction, which Raft has committed. It would see a draft too.
    const mayUseWriter = this.#hasNewRows && !this.#isMidBatch && this.draft === null;
    const isOnWriter = this.#own(() => mayUseWriter && this.#plainQueries.includes(sql));
    if (!isOnWriter) this.#commitForReader();
    try {
      return this.timed(sql, () => (isOnWriter ? run(writer) : this.#storage.read(run, sql)));
    } catch (error) {
      if (resultCodeOf(error) === SQLITE_READONLY)
        throw invalid(
          `a read can't write to the database. ${this.#host.hasDrafts ? 'Use database(node)' : 'Propose a command'} instead.`,
        );
      if (isLocalError(error) || (isOnWriter && !writer.native.isTransaction))
        throw this.#fail(error);
      throw this.#host.explain(sql, error, null) ?? error;
    }
  }

  #commitForReader(): void {
    if (this.#hasNewRows || this.isInMemory) this.#settle();
  }

  #commitWhenDue(): void {
    if (this.#keepsDraft && this.#failure === null) return;
    // The host has been told of a failure.
    try {
      this.#settle();
    } catch {}
  }

  /** Commits the batches that have ended. */
  #settle(): void {
    const ageMs = this.#commitTimer.stop();
    this.#check();
    this.#dropDraft();
    if (this.#records.size === 0 && !this.#storage.writer.native.isTransaction) return;
    // Only a batch that has stopped the node is still open when other code runs.
    if (this.#isMidBatch) throw stoppedError('not-applied');
    this.#own(writer => {
      if (!writer.native.isTransaction) writer.runOwn('BEGIN IMMEDIATE');
      for (const [name, value] of this.#records) {
        if (value === null) writer.runOwn(DELETE_RECORD, name);
        else writer.runOwn(PUT_RECORD, name, value);
      }
      this.#records.clear();
      writer.runOwn('COMMIT');
      writer.reloadStatistics();
      this.#hasNewRows = false;
      this.#commitTimer.committed(this.#storage.committed(), ageMs);
    });
    this.#setKeys(true);
  }

  /** Any error of the node's own statements is a failure. */
  #own<T>(run: (writer: Connection) => T): T {
    this.#check();
    try {
      return run(this.#storage.writer);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #check(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  #fail(error: unknown): unknown {
    if (this.#failure !== null) return this.#failure;
    if (isDamage(error)) this.#storage.markDamaged(messageOf(error));
    const failure = failureOf(error, this.#storage.name);
    const isKnown = failure instanceof KontikiError || Object.hasOwn(failure as object, 'syscall');
    this.#failure = isKnown
      ? failure
      : new KontikiError('STORAGE_FAILED', 'unknown', messageOf(error), { cause: error });
    // Not from within the node's own call.
    queueMicrotask(() => this.#host.failed(this.#failure));
    return this.#failure;
  }
}
