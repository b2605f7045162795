// One connection to SQLite. It runs the node's own statements freely, and the user's under the rules of allowed-sql.ts.

import {
  denialOf,
  deniedClauseIn,
  deniedDefinition,
  RECORDS_TABLE,
  trimStart,
} from './allowed-sql.ts';
import type {
  Database,
  PrepareOptions,
  Row,
  SqlParameters,
  SqlValue,
  Statement,
} from './database.ts';
import { isLocalError } from './failures.ts';
import {
  type Action,
  allRows,
  type NativeDatabase,
  type NativeStatement,
  resultCodeOf,
  SQLITE_ERROR,
  sqlite,
} from './native.ts';
import {
  guardSequences,
  isFromSequenceGuard,
  RowIdError,
  UserStatement,
} from './user-statement.ts';

const STATEMENTS_MAX = 500;
const STATISTICS = /^sqlite_stat\d$/i;
/** The command of FTS5 that sets a table's options. The authorizer sees only an insert. */
const SETS_RANK = /\bINTO\W+(?:main\W+)?(\w+)\W*\(\W*(?:\1\W+rank|rank\W+\1)\W*\)/i;
/** A table whose rows would change if the given one is dropped. */
const CHILD_OF = `SELECT t.name FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
  WHERE t.type = 'table' AND k."table" = ?1 COLLATE NOCASE AND t.name <> ?1
    AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`;

/** Runs one of the user's statements. `sql` is its text. */
export type Guard = <T>(sql: string, run: (connection: Connection) => T) => T;

export class Connection {
  readonly native: NativeDatabase;
  /** Set while a table may be dropped although others refer to it. */
  hasKeysOff = false;
  /** Whether the schema or a statement may have deferred a foreign key. */
  mayDeferKeys = false;
  /** The text from the statement on at which the last execAsUser() has failed; null if it has not. */
  unfinishedScript: string | null = null;
  readonly #hasDrafts: boolean;
  readonly #own = new Map<string, NativeStatement>();
  /** The user's statements, oldest first. */
  readonly #users = new Map<string, UserStatement>();
  /** SQLite prepares a statement again after a change of the schema, so this is set while one runs too. */
  #current: UserStatement | null = null;
  #denial: string | null = null;
  #actions: Action[] | null = null;
  /** Whether the open transaction has changed the query planner's statistics, or how a full-text table ranks. */
  #hasNewStatistics = false;

  /** @param hasDrafts Selects the rules of sqliteDatabase(). */
  constructor(native: NativeDatabase, hasDrafts: boolean) {
    this.native = native;
    this.#hasDrafts = hasDrafts;
    const { constants } = sqlite();
    native.setAuthorizer((...action) => {
      const statement = this.#current;
      if (statement === null) return constants['SQLITE_OK']!;
      statement.forgetCheck();
      this.#actions?.push(action);
      const [code, table, column] = action;
      if (code === constants['SQLITE_ANALYZE'] && table === RECORDS_TABLE)
        return constants['SQLITE_IGNORE']!;
      if (
        code === constants['SQLITE_ANALYZE'] ||
        (code !== constants['SQLITE_READ'] && STATISTICS.test(table ?? ''))
      )
        statement.changesStatistics = true;
      if (code === constants['SQLITE_DROP_TABLE']) statement.dropped = table;
      if (code === constants['SQLITE_CREATE_TABLE']) statement.createsTable = true;
      if (code === constants['SQLITE_INSERT'] || code === constants['SQLITE_UPDATE'])
        statement.writes(table!, column);
      const denial = denialOf(action, hasDrafts);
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

  /**
   * Call it after any rollback, and after a commit. SQLite keeps statistics in memory that a rollback has removed from the
   * database. This node would then choose other indexes than the others, and change other rows where their order matters.
   * FTS5 does the same with its ranking function.
   */
  reloadStatistics(): void {
    if (!this.#hasNewStatistics) return;
    this.native.exec('PRAGMA writable_schema = RESET');
    this.#hasNewStatistics = this.native.isTransaction;
  }

  /**
   * A rollback does not reach a full-text table that the command has created, whose buffered rows would then fail the next
   * command. Another savepoint makes the table write them first.
   */
  rollBackTo(savepoint: string): void {
    try {
      this.runOwn('SAVEPOINT buffers');
    } catch (error) {
      if (isLocalError(error)) throw error;
    }
    this.runOwn(`ROLLBACK TO ${savepoint}`);
    this.reloadStatistics();
  }

  execAsUser(sql: string): void {
    this.unfinishedScript = null;
    this.#checkText(sql);
    let rest = trimStart(sql);
    try {
      for (const statement of this.#statementsIn(sql)) {
        this.#run(statement, one => runExactly(one, []));
        rest = trimStart(rest.slice(statement.native.sourceSQL.length));
      }
    } catch (error) {
      this.unfinishedScript = rest;
      throw error;
    }
  }

  runAsUser<T>(sql: string, run: (statement: UserStatement) => T): T {
    return this.#run(this.#users.get(sql) ?? this.#prepare(sql), run);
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
  compile(sql: string): void {
    if (!this.#users.has(sql)) this.#prepare(sql);
  }

  lastRowId(): bigint {
    const statement = this.own('SELECT last_insert_rowid() AS id');
    statement.setReadBigInts(true);
    return statement.get()!['id'] as bigint;
  }

  compiles(sql: string): boolean {
    try {
      Array.from(this.#statementsIn(sql));
      return true;
    } catch {
      return false;
    }
  }

  close(): void {
    if (this.native.isOpen) this.native.close();
  }

  #run<T>(statement: UserStatement, run: (statement: UserStatement) => T): T {
    try {
      const result = this.#asUser(statement, run);
      if (statement.createsTable && this.native.isTransaction) guardSequences(this.native);
      return result;
    } catch (error) {
      if (resultCodeOf(error) === SQLITE_ERROR) statement.forgetCheck();
      throw isFromSequenceGuard(error) ? new RowIdError() : error;
    } finally {
      this.#hasNewStatistics ||= statement.setsRank;
      if (statement.changesStatistics) {
        this.#hasNewStatistics = true;
        this.reloadStatistics();
      }
      // Also after an error, because OR FAIL keeps the earlier rows.
      statement.checkRowIds(this.native);
    }
  }

  #prepare(sql: string): UserStatement {
    this.#checkText(sql);
    const [statement] = this.#statementsIn(sql);
    // SQLite would ignore the rest.
    if (!statement || trimStart(trimStart(sql).slice(statement.native.sourceSQL.length)) !== '')
      throw new Error(
        `${this.#hasDrafts ? 'this call' : 'prepare()'} takes one statement. Use exec() for several.`,
      );
    statement.hasColumns = statement.native.columns().length > 0;
    if (statement.dropped !== null) return statement;
    if (this.#users.size === STATEMENTS_MAX) this.#users.delete(this.#users.keys().next().value!);
    this.#users.set(sql, statement);
    return statement;
  }

  /** Prepares each statement only when it is needed, because it may use what an earlier one creates. */
  *#statementsIn(sql: string): Iterable<UserStatement> {
    for (let rest = trimStart(sql); rest !== ''; ) {
      const statement = new UserStatement();
      statement.native = this.#asUser(statement, () => this.native.prepare(rest));
      const denial = deniedDefinition(statement.native.sourceSQL);
      if (denial !== null) throw deniedError(denial);
      statement.setsRank = SETS_RANK.test(statement.native.sourceSQL);
      if (statement.dropped !== null) this.#checkDrop(statement.dropped);
      yield statement;
      rest = trimStart(rest.slice(statement.native.sourceSQL.length));
    }
  }

  #checkText(sql: string): void {
    if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
    const denial = deniedClauseIn(sql, this.#hasDrafts);
    if (denial !== null) throw deniedError(denial);
    this.mayDeferKeys ||= this.#hasDrafts && /DEFERRED/i.test(sql);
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

/** The user's view of whichever connection the guard chooses. A statement is prepared when it runs. */
export function guardedDatabase(guard: Guard): Database {
  const prepare = (sql: string, options?: PrepareOptions): Statement => {
    const { returnArrays = false, readBigInts = false } = options ?? {};
    const use = <T>(given: SqlParameters, run: Call<T>): T =>
      guard(sql, connection => {
        const parameters = bindable(given);
        return connection.runAsUser(sql, one => run(one, parameters, returnArrays, readBigInts));
      });
    return {
      get: (...given) => use(given, getRow),
      all: (...given) => use(given, getRows),
      run: (...given) => use(given, runExactly),
    };
  };
  const exec = (sql: string): void => guard(sql, connection => connection.execAsUser(sql));
  return { prepare: prepare as Database['prepare'], exec };
}

type Call<T> = (
  statement: UserStatement,
  parameters: SqlParameters,
  returnArrays: boolean,
  readBigInts: boolean,
) => T;

const getRow: Call<Row | undefined> = (statement, parameters, returnArrays, readBigInts) =>
  statement.withOptions(returnArrays, readBigInts).get(...parameters);

const getRows: Call<Row[]> = (statement, parameters, returnArrays, readBigInts) =>
  allRows(statement.withOptions(returnArrays, readBigInts), parameters);

/** By default `node:sqlite` rounds a row id above 2^53, or throws. */
function runExactly(
  statement: UserStatement,
  parameters: SqlParameters,
): ReturnType<Statement['run']> {
  const { changes, lastInsertRowid } = statement.withOptions(false, true).run(...parameters);
  const id = Number(lastInsertRowid);
  return {
    changes: Number(changes),
    lastInsertRowid: Number.isSafeInteger(id) ? id : lastInsertRowid,
  };
}

/** `node:sqlite` takes a Date in first place for named parameters, and its versions differ in what else they accept. */
export function bindable(parameters: SqlParameters, bytesOf?: BytesOf): SqlParameters {
  if (parameters.every(isBindable)) return parameters;
  return parameters.map((value: unknown, i) => {
    if (i > 0 || Object.prototype.toString.call(value) !== '[object Object]')
      return sqlValueOf(value, bytesOf);
    return Object.fromEntries(
      Object.entries(value as object).map(([k, v]) => [k, sqlValueOf(v, bytesOf)]),
    );
  }) as SqlParameters;
}

type BytesOf = (view: ArrayBufferView) => Uint8Array;

function isBindable(value: unknown): boolean {
  const type = typeof value;
  return type === 'number' || type === 'string' || type === 'bigint' || value === null;
}

function sqlValueOf(value: unknown, bytesOf?: BytesOf): unknown {
  if (isBindable(value)) return value;
  if (typeof value === 'boolean') return Number(value);
  if (ArrayBuffer.isView(value)) return bytesOf?.(value) ?? value;
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  throw new Error(
    `a parameter of SQL must be a string, number, bigint, boolean, bytes or null, but one is ${kind}.`,
  );
}

function deniedError(denial: string): Error {
  return new Error(`a replicated database can't use ${denial}.`);
}
