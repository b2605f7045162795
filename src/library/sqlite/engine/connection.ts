// One connection to SQLite. It runs the node's own statements freely, and the user's under the rules of allowed-sql.ts.

import { randomUUID } from 'node:crypto';
import type { SqlParameters, SqlValue } from '../database.ts';
import {
  type Action,
  type NativeDatabase,
  type NativeStatement,
  resultCodeOf,
  SQLITE_ERROR,
  sqlite,
} from '../native.ts';
import {
  denialOf,
  deniedClauseIn,
  deniedDefinition,
  deniedError,
  isReadingPragma,
  RECORDS_TABLE,
} from '../sql/allowed-sql.ts';
import { trimStart, verbOf, withoutComments } from '../sql/tokens.ts';
import type { DeferredKeys } from './deferred-keys.ts';
import { isBindingError, isLocalError } from './failures.ts';
import { fullTextIndexTables } from './full-text.ts';
import { LoadedSchema } from './loaded-schema.ts';
import { StatementCache } from './statement-cache.ts';
import {
  guardSequences,
  isFromSequenceGuard,
  RowIdError,
  UserStatement,
} from './user-statement.ts';

/** Each savepoint makes the full-text tables write the rows that they have buffered. */
const FLUSH = ['SAVEPOINT buffers', 'RELEASE buffers'] as const;
const HAS_STATISTICS = `SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_stat1'`;
const HAS_VIRTUAL_TABLE = `SELECT 1 FROM sqlite_schema WHERE type = 'table' AND rootpage = 0`;
const DEFINITIONS = ['CREATE', 'ALTER', 'DROP', 'ANALYZE'];
const STATISTICS = /^sqlite_stat\d$/i;
/** The command of FTS5 that sets a table's options. The authorizer sees only an insert. */
const SETS_RANK = /\bINTO\W+(?:main\W+)?(\w+)\W*\(\W*(?:\1\W+rank|rank\W+\1)\W*\)/i;
/** A table whose rows would change if the given one is dropped. */
const CHILD_OF = `SELECT t.name FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
  WHERE t.type = 'table' AND k."table" = ?1 COLLATE NOCASE AND t.name <> ?1
    AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`;

/** The function that the node's own triggers call (row-watch.ts). */
export const ROW_FUNCTION: string = `${RECORDS_TABLE}_row`;

export class Connection {
  readonly native: NativeDatabase;
  /** The authorizer can't tell a trigger from a common table expression of the same name, so no user may know this one. */
  readonly ownTriggerPrefix: string = randomUUID();
  /** Set while a table may be dropped although others refer to it. */
  hasKeysOff = false;
  /** Set on the connection that writes for sqliteDatabase(). */
  deferredKeys: DeferredKeys | null = null;
  readonly schema: LoadedSchema = new LoadedSchema({
    hasStatistics: () => this.own(HAS_STATISTICS).get() !== undefined,
    flushVirtualTables: () => this.flushVirtualTables(),
    reset: () => this.resetSchema(),
    forgetStatements: () => this.#users.clear(),
  });
  /** The text from the statement on at which the last execAsUser() has failed; null if it has not. */
  unfinishedScript: string | null = null;
  readonly #hasDrafts: boolean;
  readonly #own = new Map<string, NativeStatement>();
  readonly #users = new StatementCache();
  /** SQLite prepares a statement again after a change of the schema, so this is set while one runs too. */
  #current: UserStatement | null = null;
  #isReading = false;
  #hasLegacyAlter = false;
  #denial: string | null = null;
  #mayHaveVirtualTables: boolean | undefined;
  #actions: Action[] | null = null;

  /** @param hasDrafts Selects the rules of sqliteDatabase(). */
  constructor(native: NativeDatabase, hasDrafts: boolean) {
    this.native = native;
    this.#hasDrafts = hasDrafts;
    const { constants } = sqlite();
    native.setAuthorizer((...action) => {
      const statement = this.#current;
      if (statement === null || action[4]?.startsWith(this.ownTriggerPrefix))
        return constants['SQLITE_OK']!;
      statement.forgetSchema();
      statement.countAction();
      this.#actions?.push(action);
      const [code, table, column] = action;
      if (code === constants['SQLITE_ANALYZE'] && statement.unanalyzed?.includes(table!))
        return constants['SQLITE_IGNORE']!;
      if (
        code === constants['SQLITE_ANALYZE'] ||
        (code !== constants['SQLITE_READ'] && STATISTICS.test(table ?? ''))
      )
        statement.changesStatistics = true;
      if (code === constants['SQLITE_CREATE_VTABLE'] || code === constants['SQLITE_DROP_VTABLE'])
        this.#mayHaveVirtualTables = true;
      if (code === constants['SQLITE_DROP_TABLE']) statement.dropped = table;
      if (code === constants['SQLITE_CREATE_TABLE']) statement.createsTable = true;
      if (code === constants['SQLITE_INSERT'] || code === constants['SQLITE_UPDATE'])
        statement.writes(table!, column);
      const denial =
        this.#isReading && isReadingPragma(action) ? null : denialOf(action, hasDrafts);
      this.#denial ??= denial;
      return constants[denial === null ? 'SQLITE_OK' : 'SQLITE_DENY']!;
    });
  }

  /** One of the node's own statements. */
  own(sql: string): NativeStatement {
    let statement = this.#own.get(sql);
    if (statement === undefined) {
      statement = this.native.prepare(sql);
      this.#own.set(sql, statement);
    }
    return statement;
  }

  /** Uses get(), because Node 26 throws from run() while the connection's last row id is above 2^53. */
  runOwn(sql: string, ...values: SqlValue[]): void {
    this.own(sql).get(...values);
  }

  /** Call it only while no virtual table has buffered rows. */
  resetSchema(): void {
    this.native.exec('PRAGMA writable_schema = RESET');
  }

  /** For the connection that writes. */
  get mayHaveVirtualTables(): boolean {
    this.#mayHaveVirtualTables ??= this.own(HAS_VIRTUAL_TABLE).get() !== undefined;
    return this.#mayHaveVirtualTables;
  }

  flushVirtualTables(): void {
    if (this.mayHaveVirtualTables && this.native.isTransaction)
      for (const sql of FLUSH) this.runOwn(sql);
  }

  /** Has no effect within a transaction of SQLite. */
  setKeysOff(areOff: boolean): void {
    if (areOff !== this.hasKeysOff) this.native.exec(`PRAGMA foreign_keys = ${!areOff}`);
    this.hasKeysOff = areOff;
  }

  setLegacyAlter(isOn: boolean): void {
    if (isOn !== this.#hasLegacyAlter) this.native.exec(`PRAGMA legacy_alter_table = ${isOn}`);
    this.#hasLegacyAlter = isOn;
  }

  rollBackTo(savepoint: string): void {
    this.#flushBeforeRollback();
    this.runOwn(`ROLLBACK TO ${savepoint}`);
    this.schema.rolledBack();
  }

  /** Runs the user's SAVEPOINT, RELEASE or ROLLBACK TO. */
  runSavepoint(sql: string): void {
    const isRollback = verbOf(sql) === 'ROLLBACK';
    if (isRollback) this.#flushBeforeRollback();
    this.native.exec(sql);
    if (isRollback) this.schema.rolledBack();
    else this.schema.savepointChanged();
  }

  /** A rollback does not reach a new full-text table, whose buffered rows would then fail a later statement. */
  #flushBeforeRollback(): void {
    try {
      this.flushVirtualTables();
    } catch (error) {
      if (isLocalError(error)) throw error;
    }
  }

  execAsUser(sql: string): void {
    this.unfinishedScript = null;
    this.#checkText(sql);
    let rest = trimStart(sql);
    try {
      for (const statement of this.#statementsIn(sql)) {
        this.#run(statement, one => one.withOptions(false, true).run());
        rest = trimStart(rest.slice(statement.textLength));
      }
    } catch (error) {
      this.unfinishedScript = rest;
      throw error;
    }
  }

  /** @param parameters The values that `run` binds. */
  runAsUser<T>(sql: string, parameters: SqlParameters, run: (statement: UserStatement) => T): T {
    const statement = this.#statementOf(sql, this.schema.isFormat8);
    if (statement.countValues(parameters)) this.#users.keep(sql, statement);
    return this.#run(statement, run);
  }

  /** Allows the PRAGMAs that only read. Not for sqliteMachine(), whose commands could reuse the prepared statement. */
  asRead<T>(read: () => T): T {
    this.#isReading = this.#hasDrafts;
    try {
      return read();
    } finally {
      this.#isReading = false;
    }
  }

  /** What SQLite's authorizer is asked for the user's statement, with the present schema; null if it is invalid. */
  actionsOf(sql: string): readonly Action[] | null {
    this.#actions = [];
    try {
      this.#prepare(sql);
      return this.#actions;
    } catch {
      return null;
    } finally {
      this.#actions = null;
    }
  }

  /** Throws if the user's statement is invalid or not allowed. */
  compile(sql: string): Pick<UserStatement, 'changesStatistics' | 'dropped'> {
    return this.#statementOf(sql, false);
  }

  /** Prepares the statement again, because a cached one learns of a new schema only when it runs. */
  columnsOf(sql: string): UserStatement['columns'] {
    this.own(HAS_STATISTICS).get();
    return this.#prepare(sql).columns;
  }

  schemaVersion(): unknown {
    return this.#ownInteger('PRAGMA schema_version');
  }

  lastRowId(): bigint {
    return this.#ownInteger('SELECT last_insert_rowid()');
  }

  /** An array is several times faster than an object of `node:sqlite`. */
  #ownInteger(sql: string): bigint {
    const isNew = !this.#own.has(sql);
    const statement = this.own(sql);
    if (isNew) {
      statement.setReadBigInts(true);
      statement.setReturnArrays(true);
    }
    return statement.get()![0] as bigint;
  }

  /** Throws if a statement does not fit the present schema. */
  checkScript(sql: string): void {
    Array.from(this.#statementsIn(sql));
  }

  compiles(sql: string): boolean {
    try {
      this.checkScript(sql);
      return true;
    } catch {
      return false;
    }
  }

  close(): void {
    if (this.native.isOpen) this.native.close();
  }

  #run<T>(statement: UserStatement, run: (statement: UserStatement) => T): T {
    const version = statement.isDefinition ? this.schemaVersion() : null;
    try {
      const result = this.#asUser(statement, run);
      if (statement.createsTable && this.native.isTransaction) guardSequences(this.native);
      return result;
    } catch (error) {
      if (resultCodeOf(error) === SQLITE_ERROR) statement.forgetSchema();
      if (isBindingError(error)) statement.hasFailedToBind = true;
      throw isFromSequenceGuard(error) ? new RowIdError() : error;
    } finally {
      // Also after an error, because OR FAIL keeps the earlier rows.
      this.#afterRun(statement, version);
    }
  }

  #afterRun(statement: UserStatement, versionBefore: unknown): void {
    this.schema.ran(statement);
    try {
      statement.checkRowIds(this);
    } finally {
      if (statement.isDefinition && this.schemaVersion() !== versionBefore)
        this.schema.schemaChanged();
    }
  }

  /** `node:sqlite` checks the names of parameters only at the first run of a statement. */
  #statementOf(sql: string, reusesFailed: boolean): UserStatement {
    const cached = this.#users.get(sql);
    const isUsable =
      cached?.dropped === null &&
      cached.unanalyzed === null &&
      (reusesFailed || !cached.hasFailedToBind);
    return isUsable ? cached : this.#prepare(sql);
  }

  #prepare(sql: string): UserStatement {
    this.#checkText(sql);
    const text = trimStart(sql);
    const statement = text === '' ? null : this.#prepareFirst(text);
    // SQLite would ignore the rest.
    if (statement === null || trimStart(text.slice(statement.textLength)) !== '') {
      statement?.close();
      throw new Error(
        `${this.#hasDrafts ? 'this call' : 'prepare()'} takes one statement. Use exec() for several.`,
      );
    }
    statement.hasColumns = statement.native.columns().length > 0;
    this.#users.keep(sql, statement);
    return statement;
  }

  /** Prepares each statement only when it is needed, because it may use what an earlier one creates. */
  *#statementsIn(sql: string): Iterable<UserStatement> {
    for (let rest = trimStart(sql); rest !== '';) {
      const statement = this.#prepareFirst(rest);
      try {
        yield statement;
      } finally {
        statement.close();
      }
      rest = trimStart(rest.slice(statement.textLength));
    }
  }

  #prepareFirst(sql: string): UserStatement {
    const statement = new UserStatement();
    const verb = verbOf(sql);
    if (verb === 'ANALYZE') {
      const indexes = this.schema.isFormat8 ? [] : fullTextIndexTables(this.native);
      statement.unanalyzed = [RECORDS_TABLE, ...indexes];
      // It also deletes the old statistics of a table that it skips.
      statement.changesStatistics = indexes.length > 0;
    }
    const native = this.#asUser(statement, () => this.native.prepare(sql));
    const text = native.sourceSQL;
    statement.prepared(native, text.length);
    const denial = deniedDefinition(text) ?? deniedClauseIn(text, this.#hasDrafts);
    if (denial !== null) throw deniedError(denial);
    statement.setsRank = /rank/i.test(text) && SETS_RANK.test(withoutComments(text));
    statement.isDefinition = DEFINITIONS.includes(verb);
    if (statement.dropped !== null) this.#checkDrop(statement.dropped);
    return statement;
  }

  #checkText(sql: string): void {
    if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
    const denial = deniedClauseIn(sql, this.#hasDrafts);
    if (denial !== null) throw deniedError(denial);
    this.deferredKeys?.noteText(sql);
  }

  /** A rebuild that does not turn foreign keys off would lose rows. sqliteDatabase() behaves as SQLite does. */
  #checkDrop(table: string): void {
    if (this.hasKeysOff || this.#hasDrafts) return;
    const child = this.own(CHILD_OF).get(table)?.['name'];
    if (child === undefined) return;
    throw new Error(
      `DROP TABLE ${table} would delete or change the rows of ${child} that refer to it. To rebuild ${table}, create and fill new versions of both tables, drop ${child} first, and then rename the new ones.`,
    );
  }

  #asUser<T>(statement: UserStatement, run: (statement: UserStatement) => T): T {
    this.#current = statement;
    this.#denial = null;
    try {
      return run(statement);
    } catch (error) {
      throw this.#denial === null ? error : deniedError(this.#denial);
    } finally {
      this.#current = null;
    }
  }
}
