// One connection to SQLite. It runs the node's own statements freely, and the user's under the rules of allowed-sql.ts.

import { denialOf, deniedClauseIn, isBlank } from './allowed-sql.ts';
import type { Database, Statement } from './database.ts';
import { type NativeDatabase, type NativeStatement, sqlite } from './native.ts';

const STATEMENTS_MAX = 500;

/** Runs one of the user's statements. `sql` is its text. */
export type Guard = <T>(sql: string, run: (connection: Connection) => T) => T;

export class Connection {
  readonly native: NativeDatabase;
  readonly #own = new Map<string, NativeStatement>();
  /** The user's statements, oldest first. */
  readonly #users = new Map<string, NativeStatement>();
  /** SQLite prepares a statement again after a change of the schema, so this is set while one runs too. */
  #isUsers = false;
  #denial: string | null = null;

  constructor(native: NativeDatabase) {
    this.native = native;
    const { SQLITE_OK = 0, SQLITE_DENY = 1 } = sqlite().constants;
    native.setAuthorizer((...action) => {
      const denial = this.#isUsers ? denialOf(action) : null;
      this.#denial ??= denial;
      return denial === null ? SQLITE_OK : SQLITE_DENY;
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

  execAsUser(sql: string): void {
    checkText(sql);
    this.#asUser(() => this.native.exec(sql));
  }

  runAsUser<T>(sql: string, run: (statement: NativeStatement) => T): T {
    return this.#asUser(() => run(this.#users.get(sql) ?? this.#prepare(sql)));
  }

  compiles(sql: string): boolean {
    try {
      for (let rest = sql; !isBlank(rest); )
        rest = rest.slice(this.#asUser(() => this.native.prepare(rest)).sourceSQL.length);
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
    if (isBlank(sql)) throw new Error('prepare() needs a statement.');
    const statement = this.native.prepare(sql);
    // SQLite would ignore the rest.
    if (!isBlank(sql.slice(statement.sourceSQL.length)))
      throw new Error('prepare() takes one statement. Use exec() for several.');
    if (this.#users.size === STATEMENTS_MAX) this.#users.delete(this.#users.keys().next().value!);
    this.#users.set(sql, statement);
    return statement;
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
    const use = <T>(run: (statement: NativeStatement) => T): T =>
      guard(sql, connection => connection.runAsUser(sql, run));
    return {
      get: (...parameters) => use(statement => statement.get(...parameters)),
      all: (...parameters) => use(statement => statement.all(...parameters)),
      run: (...parameters) => use(statement => statement.run(...parameters)),
    };
  };
  const exec = (sql: string): void => guard(sql, connection => connection.execAsUser(sql));
  return { prepare: prepare as Database['prepare'], exec };
}

function checkText(sql: string): void {
  if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
  const denial = deniedClauseIn(sql);
  if (denial !== null) throw deniedError(denial);
}

function deniedError(denial: string): Error {
  return new Error(`a replicated database can't use ${denial}.`);
}
