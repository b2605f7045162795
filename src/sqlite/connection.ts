// One connection to SQLite. It runs the node's own statements freely, and the user's under the rules of allowed-sql.ts.

import { denialOf, deniedClauseIn, RECORDS_TABLE, trimStart } from './allowed-sql.ts';
import type { Database, SqlParameters, Statement } from './database.ts';
import { type NativeDatabase, type NativeStatement, sqlite } from './native.ts';

const STATEMENTS_MAX = 500;
/** A table whose rows would change if the given one is dropped. */
const CHILD_OF = `SELECT t.name FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
  WHERE t.type = 'table' AND k."table" = ?1 COLLATE NOCASE AND t.name <> ?1
    AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`;

/** Runs one of the user's statements. `sql` is its text, and `run` calls `ran` after each statement. */
export type Guard = <T>(sql: string, run: (connection: Connection, ran: () => void) => T) => T;

export class Connection {
  readonly native: NativeDatabase;
  readonly #own = new Map<string, NativeStatement>();
  /** The user's statements, oldest first. */
  readonly #users = new Map<string, NativeStatement>();
  /** SQLite prepares a statement again after a change of the schema, so this is set while one runs too. */
  #isUsers = false;
  #denial: string | null = null;
  /** The table that the statement being prepared would drop. */
  #dropped: string | null = null;

  constructor(native: NativeDatabase) {
    this.native = native;
    const { constants } = sqlite();
    native.setAuthorizer((...action) => {
      if (!this.#isUsers) return constants['SQLITE_OK']!;
      const [code, table] = action;
      if (code === constants['SQLITE_ANALYZE'] && table === RECORDS_TABLE)
        return constants['SQLITE_IGNORE']!;
      if (code === constants['SQLITE_DROP_TABLE']) this.#dropped = table;
      const denial = denialOf(action);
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

  /** @param ran Called after each statement. */
  execAsUser(sql: string, ran: () => void): void {
    checkText(sql);
    for (const statement of this.#statementsIn(sql)) {
      this.#asUser(() => statement.run());
      ran();
    }
  }

  runAsUser<T>(sql: string, run: (statement: NativeStatement) => T): T {
    const statement = this.#users.get(sql) ?? this.#prepare(sql);
    return this.#asUser(() => run(statement));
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

  #prepare(sql: string): NativeStatement {
    checkText(sql);
    const [statement] = this.#statementsIn(sql);
    // SQLite would ignore the rest.
    if (!statement || trimStart(trimStart(sql).slice(statement.sourceSQL.length)) !== '')
      throw new Error('prepare() takes one statement. Use exec() for several.');
    if (this.#dropped !== null) return statement;
    if (this.#users.size === STATEMENTS_MAX) this.#users.delete(this.#users.keys().next().value!);
    this.#users.set(sql, statement);
    return statement;
  }

  /** Prepares each statement only when it is needed, because it may use what an earlier one creates. */
  *#statementsIn(sql: string): Iterable<NativeStatement> {
    for (let rest = trimStart(sql); rest !== ''; ) {
      this.#dropped = null;
      const statement = this.#asUser(() => this.native.prepare(rest));
      if (this.#dropped !== null) this.#checkDrop(this.#dropped);
      yield statement;
      rest = trimStart(rest.slice(statement.sourceSQL.length));
    }
  }

  /** The usual way to rebuild a table turns foreign keys off first, which is impossible inside a transaction. */
  #checkDrop(table: string): void {
    const child = this.own(CHILD_OF).get(table)?.['name'];
    if (child === undefined) return;
    throw new Error(
      `DROP TABLE ${table} would delete or change the rows of ${child} that refer to it. To rebuild ${table}, create and fill new versions of both tables, drop ${child} first, and then rename the new ones.`,
    );
  }

  #asUser<T>(run: () => T): T {
    const wasUsers = this.#isUsers;
    this.#isUsers = true;
    this.#denial = null;
    try {
      return run();
    } catch (error) {
      throw this.#denial === null ? error : deniedError(this.#denial);
    } finally {
      this.#isUsers = wasUsers;
    }
  }
}

/** The user's view of whichever connection the guard chooses. A statement is prepared when it runs. */
export function guardedDatabase(guard: Guard): Database {
  const prepare = (sql: string): Statement => {
    const use =
      <Method extends 'get' | 'all' | 'run'>(method: Method) =>
      (...given: SqlParameters) =>
        guard(sql, (connection, ran) => {
          const parameters = bindable(given);
          const result = connection.runAsUser(sql, one => one[method](...parameters));
          ran();
          return result as ReturnType<Statement[Method]>;
        });
    return { get: use('get'), all: use('all'), run: use('run') };
  };
  const exec = (sql: string): void =>
    guard(sql, (connection, ran) => connection.execAsUser(sql, ran));
  return { prepare: prepare as Database['prepare'], exec };
}

/** `node:sqlite` takes a Date in first place for named parameters, and its versions differ in what else they accept. */
function bindable(parameters: SqlParameters): SqlParameters {
  return parameters.map((value: unknown, i) => {
    if (i > 0 || Object.prototype.toString.call(value) !== '[object Object]')
      return sqlValueOf(value);
    return Object.fromEntries(Object.entries(value as object).map(([k, v]) => [k, sqlValueOf(v)]));
  }) as SqlParameters;
}

function sqlValueOf(value: unknown): unknown {
  const type = typeof value;
  if (type === 'number' || type === 'string' || type === 'bigint') return value;
  if (type === 'boolean') return Number(value);
  if (value === null || ArrayBuffer.isView(value)) return value;
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  throw new Error(
    `a parameter of SQL must be a string, number, bigint, boolean, bytes or null, but one is ${kind}.`,
  );
}

function checkText(sql: string): void {
  if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
  const denial = deniedClauseIn(sql);
  if (denial !== null) throw deniedError(denial);
}

function deniedError(denial: string): Error {
  return new Error(`a replicated database can't use ${denial}.`);
}
