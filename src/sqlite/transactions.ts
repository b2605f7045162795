// Runs commands and reads on a database. Each command is a savepoint in a transaction that one or more batches share, and
// that ends before anything reads. After an error of this node's own disk, every further call throws.

import { invalid } from '../base/check-options.ts';
import { KontikiError, messageOf, stoppedError } from '../base/errors.ts';
import type { Slice } from '../node/consistency/state-scanner.ts';
import type { CommandContext } from '../node/machine/command-context.ts';
import type { RecordChanges } from '../node/machine/durable-state-machine.ts';
import { RECORDS_TABLE } from './allowed-sql.ts';
import { type Connection, guardedDatabase } from './connection.ts';
import type { Database } from './database.ts';
import { failureOf, isDamage, isLocalError, SQLITE_READONLY } from './failures.ts';
import { DATABASE_FILE, FileStorage } from './file-storage.ts';
import { replaceFunctions } from './functions.ts';
import { MemoryStorage } from './memory-storage.ts';
import { resultCodeOf } from './native.ts';
import { scanRows } from './scan.ts';
import {
  ALL_RECORDS,
  CREATE_RECORDS,
  type DatabaseStorage,
  DELETE_RECORD,
  PUT_RECORD,
} from './storage.ts';
import { guardSequences, RowIdError } from './user-statement.ts';

/** Gives last_insert_rowid() and changes() the same value on all nodes, whatever their connections did before. */
const RESET_COUNTERS = `REPLACE INTO temp.${RECORDS_TABLE}_reset (rowid) VALUES (0)`;
/** Has a row if the database has tables, but not that of the records. */
const IS_FOREIGN = `SELECT count(*) FROM sqlite_schema HAVING max(name = '${RECORDS_TABLE}') = 0`;
const SET_UP = `
  PRAGMA temp_store = MEMORY;
  PRAGMA foreign_keys = ON;
  CREATE TEMP TABLE ${RECORDS_TABLE}_reset (unused);
  ${CREATE_RECORDS}`;

export interface TransactionsHost {
  /** Returns the error that must replace that of a statement, if it fails only for lack of a later migration. */
  explain(sql: string, error: unknown, context: CommandContext | null): KontikiError | null;
  failed(error: unknown): void;
}

export class Transactions {
  /** For commands, while they run. */
  readonly writable: Database = guardedDatabase((sql, run) => this.#write(sql, run));
  readonly readOnly: Database = guardedDatabase((sql, run) => this.#read(sql, run));
  /** The number of migrations that the database has. */
  schemaVersion = 0;
  readonly #host: TransactionsHost;
  readonly #storage: DatabaseStorage;
  /** The records of the batches in the open transaction. */
  readonly #records = new Map<string, Uint8Array | null>();
  #context: CommandContext | null = null;
  #isMidBatch = false;
  #commitTimer: NodeJS.Timeout | null = null;
  /** A command that catches one of these errors has still failed. */
  #failure: unknown = null;
  #commandError: Error | null = null;

  constructor(directory: string | null, host: TransactionsHost) {
    this.#host = host;
    const events = {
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

  records(): Map<string, Uint8Array> {
    const rows = this.#own(writer => writer.own(ALL_RECORDS).all());
    return new Map(rows.map(({ name, value }) => [name as string, value as Uint8Array]));
  }

  /** Runs a command, and rolls it back if it throws. */
  command<T>(context: CommandContext, run: () => T): T {
    this.#isMidBatch = true;
    return this.#inSavepoint(context, run, false);
  }

  /** Runs a command between two batches, and rolls it back in any case. */
  tryOut(context: CommandContext, run: () => unknown): void {
    try {
      this.#inSavepoint(context, run, true);
    } finally {
      if (this.#commitTimer === null) this.#settle();
    }
  }

  /** Sees the open transaction. Damage stops the node, as it does in any read. */
  scan(cursor: unknown, share?: number): Slice {
    try {
      return scanRows(this.#storage.writer.native, cursor, share);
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
    if (this.#storage.commitDelayMs === 0) return this.#settle();
    this.#commitTimer ??= setTimeout(() => {
      // The host has been told of a failure.
      try {
        this.#settle();
      } catch {}
    }, this.#storage.commitDelayMs);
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
    await this.#storage.importState(bytes, records).catch(error => {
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
    if (this.#commitTimer !== null) clearTimeout(this.#commitTimer);
    await this.#storage.close();
  }

  #setUp(writer: Connection, directory: string | null): void {
    if (writer.own(IS_FOREIGN).get() !== undefined) {
      const text = `${directory}/${DATABASE_FILE} is a database that no node has made, so the other nodes would lack its rows. Move it away, and propose its rows as commands.`;
      throw new KontikiError('STORAGE_MISMATCH', 'not-applied', text);
    }
    writer.native.exec(SET_UP);
    guardSequences(writer.native);
    replaceFunctions(writer.native, () => this.#context);
    this.schemaVersion = Number(writer.own('PRAGMA user_version').get()!['user_version']);
  }

  #inSavepoint<T>(context: CommandContext, run: () => T, isTrial: boolean): T {
    this.#own(writer => {
      if (!writer.native.isTransaction) writer.runOwn('BEGIN IMMEDIATE');
      writer.runOwn(RESET_COUNTERS);
      writer.runOwn('SAVEPOINT command');
    });
    this.#context = context;
    let outcome: { readonly result: T } | { readonly error: unknown };
    try {
      outcome = { result: run() };
    } catch (error) {
      outcome = { error };
    }
    if (this.#commandError !== null) outcome = { error: this.#commandError };
    this.#context = this.#commandError = null;
    this.#own(writer => {
      if (isTrial || 'error' in outcome) rollBack(writer);
      writer.runOwn('RELEASE command');
    });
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
    this.#settle();
    try {
      return this.#storage.read(run);
    } catch (error) {
      if (resultCodeOf(error) === SQLITE_READONLY)
        throw invalid("a read can't write to the database. Propose a command instead.");
      throw isLocalError(error)
        ? this.#fail(error)
        : (this.#host.explain(sql, error, null) ?? error);
    }
  }

  /** Commits the batches that have ended. */
  #settle(): void {
    this.#check();
    if (this.#commitTimer !== null) clearTimeout(this.#commitTimer);
    this.#commitTimer = null;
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
      this.#storage.committed();
    });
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

/**
 * A rollback does not reach a full-text table that the command has created, whose buffered rows would then fail the next
 * command. Another savepoint makes the table write them first.
 */
function rollBack(writer: Connection): void {
  try {
    writer.runOwn('SAVEPOINT buffers');
  } catch (error) {
    if (isLocalError(error)) throw error;
  }
  writer.runOwn('ROLLBACK TO command');
}
