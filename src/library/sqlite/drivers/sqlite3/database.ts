// A `Database` of the package `sqlite3`, for sqlite3Driver() and for an unedited application.

import { EventEmitter } from 'node:events';
import { types } from 'node:util';
import { invalid } from '../../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import type { Row } from '../../database.ts';
import { SQLITE_READONLY } from '../../engine/failures.ts';
import { exact } from '../../engine/query.ts';
import { boundaryOf } from '../../sql/control-statements.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import type { Client } from '../client.ts';
import { LibsqlError } from '../session/errors.ts';
import type { Answer } from '../session/session.ts';
import { currentRequest } from '../with-request.ts';
import { asOneGroup, needingColumnTypes } from './column-types.ts';
import { Sqlite3Connection } from './connection.ts';
import { beginsTransaction } from './connection-state.ts';
import { withQuotedStrings } from './quoted-strings.ts';
import type { RealDriver } from './real-drivers.ts';
import { SetUp } from './set-up.ts';
import { type Callback, Statement } from './statement.ts';
import { type Binder, bindWholeAsInteger, copyOf, rowsOf, withErrno } from './values.ts';

/** The settings of a connection that stands in for one to a file. */
export interface FileMode {
  readonly driver: RealDriver;
  readonly isReadOnly: boolean;
}

/** Makes a call. All calls of one `Database` must get the same client. */
export type Send = (client: Client, bind?: Binder) => Promise<Answer>;

type Call = (connection: Sqlite3Connection, sql: string, bind: Binder) => Promise<Answer>;

const SQLITE_MISUSE = 21;
const WRITES: readonly string[] = ['change', 'write'];
const NO_ANSWER: Answer = { columns: [], rows: [], changes: 0, rowId: undefined };
/** Sequelize's bulkCreate() returns ids only if the callback's `this` has a constructor of this name. A bundler could rename a class. */
const STATEMENT = { name: 'Statement' };
const ignore = (): void => {};

export abstract class Database extends EventEmitter {
  readonly filename: string;
  /** The name is that of `sqlite3`. */
  open = true;
  readonly #file: FileMode | null;
  readonly #setUp: SetUp;
  /** Null until the first call is sent. */
  #connection: Sqlite3Connection | null = null;
  #hadKeysOff = false;
  readonly #running = new Set<Promise<void>>();
  /**
   * For each withRequest(), the last call that the running code has made. Only such calls keep their order. All others run
   * side by side, because Sequelize's requests share one connection.
   */
  readonly #previous = new Map<object | undefined, Promise<void>>();

  #isSerializing = false;
  /** The last call of serialize() on a file, for which all later calls wait. Null once it has ended. */
  #serialized: Promise<void> | null = null;

  /** It opens at once, because pools limit that time. */
  constructor(filename: string, file: FileMode | null, onOpen?: Callback) {
    super();
    this.filename = filename;
    this.#file = file;
    this.#setUp = new SetUp(file && !file.driver.hasKeysOn);
    queueMicrotask(() => {
      onOpen?.call(this, null);
      this.emit('open');
    });
  }

  /** Calls `send` once the statement may use the node. */
  protected abstract admit(sql: string, send: Send): Promise<Answer>;

  /** Called before the callback of close(). */
  protected async afterClose(_wasOpen: boolean): Promise<void> {}

  /** Also true while a BEGIN waits. */
  get isInTransaction(): boolean {
    return this.#connection?.session.isInTransaction ?? false;
  }

  run(sql: string, ...rest: unknown[]): this {
    return this.#query(sql, rest, null);
  }

  get(sql: string, ...rest: unknown[]): this {
    return this.#query(sql, rest, rows => rows[0], true);
  }

  all(sql: string, ...rest: unknown[]): this {
    return this.#query(sql, rest, rows => rows);
  }

  each(sql: string, ...rest: unknown[]): this {
    new Statement(this, sql, []).each(...rest);
    return this;
  }

  prepare(sql: string, ...rest: unknown[]): Statement {
    return new Statement(this, sql, rest);
  }

  exec(script: string, callback?: Callback): this {
    this.#call(script, false, (connection, text) =>
      connection.exec(text).then(() => NO_ANSWER),
    ).then(
      () => callback?.call(this, null),
      error => this.#fail(error, callback),
    );
    return this;
  }

  /** As all(), with a promise of the answer. */
  answer(sql: string, parameters: readonly unknown[], returnsRows = true): Promise<Answer> {
    return this.#call(sql, returnsRows, (connection, text, bind) =>
      connection.answer(text, parameters, bind),
    );
  }

  close(callback?: Callback): this {
    void this.#close().then(() => {
      callback?.call(this, null);
      this.emit('close');
    });
    return this;
  }

  /** Sequelize passes an async function for each query. Its requests share one connection, and must run side by side. */
  serialize(calls?: () => void): this {
    const isAsync = calls !== undefined && types.isAsyncFunction(calls);
    return this.#inMode(
      this.#file !== null && !isAsync,
      calls && (() => asOneGroup(() => calls.call(this))),
    );
  }

  parallelize(calls?: () => void): this {
    return this.#inMode(false, calls?.bind(this));
  }

  configure(): this {
    return this;
  }

  loadExtension(): never {
    throw invalid("the replicated database can't load extensions.");
  }

  backup(): never {
    throw invalid('the replicated database has no backup(). Use the option `backups`.');
  }

  /** Without `calls`, the mode stays. */
  #inMode(isSerializing: boolean, calls: (() => void) | undefined): this {
    const before = this.#isSerializing;
    this.#isSerializing = isSerializing;
    try {
      calls?.();
    } finally {
      if (calls) this.#isSerializing = before;
    }
    return this;
  }

  /** The callbacks of the running calls may still make further calls. */
  async #close(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
    const wasOpen = this.open;
    this.open = false;
    await this.#connection?.session.close().catch(ignore);
    await this.afterClose(wasOpen);
  }

  #query(
    sql: string,
    rest: unknown[],
    pick: ((rows: Row[]) => unknown) | null,
    isFirstOnly = false,
  ): this {
    const callback = typeof rest.at(-1) === 'function' ? (rest.pop() as Callback) : undefined;
    const parameters = rest.map(copyOf);
    this.#call(sql, pick !== null, (connection, text, bind) =>
      withQuotedStrings(text, one => connection.answer(one, parameters, bind, isFirstOnly)),
    ).then(
      answer => {
        const { changes, rowId = 0n } = answer;
        const statement = { constructor: STATEMENT, sql, lastID: exact(rowId), changes };
        callback?.call(statement, null, pick?.(rowsOf(answer)));
      },
      error => this.#fail(error, callback),
    );
    return this;
  }

  #call(sql: string, returnsRows: boolean, call: Call): Promise<Answer> {
    const refusal = this.#refusalOf(sql);
    if (refusal !== null) return Promise.reject(this.#errorOf(refusal));
    const kept = this.#setUp.filter(sql, returnsRows);
    if (kept === null) return Promise.resolve(NO_ANSWER);
    const checked = needingColumnTypes(sql);
    const isSerialized = this.#isSerializing;
    const send: Send = (client, bind = bindWholeAsInteger) => {
      const connection = this.#connect(client);
      return this.#inOrder(sql, isSerialized, () =>
        checked(() => call(connection, kept, bind)),
      ).catch(error => {
        logFailedCommit(client, sql, error);
        throw this.#errorOf(error);
      });
    };
    const answer = this.admit(sql, send);
    const ended: Promise<void> = answer
      .then(ignore, ignore)
      .then(() => void this.#running.delete(ended));
    this.#running.add(ended);
    return answer;
  }

  #refusalOf(sql: string): Error | null {
    const file = this.#file;
    if (file === null)
      return this.open ? null : new LibsqlError('CLIENT_CLOSED', 'the connection is closed.');
    if (typeof sql !== 'string') throw new TypeError('SQL query expected');
    if (!this.open) return new LibsqlError(SQLITE_MISUSE, 'Database is closed');
    if (!file.isReadOnly || !statementsOf(sql).some(one => WRITES.includes(kindOf(one))))
      return null;
    return new LibsqlError(SQLITE_READONLY, 'attempt to write a readonly database');
  }

  /** The keys of the set-up go to the session directly, so that they belong to this connection and outlast a migration. */
  #connect(client: Client): Sqlite3Connection {
    const { hasKeysOff } = this.#setUp;
    this.#setUp.warnOfKey(client);
    this.#connection ??= new Sqlite3Connection(client);
    if (hasKeysOff !== this.#hadKeysOff) this.#connection.session.hasKeysOff = hasKeysOff;
    this.#hadKeysOff = hasKeysOff;
    return this.#connection;
  }

  #inOrder<T>(sql: string, isSerialized: boolean, call: () => Promise<T>): Promise<T> {
    if (this.#previous.size === 0) queueMicrotask(() => this.#previous.clear());
    const request = currentRequest();
    const previous = this.#previous.get(request);
    const serialized = this.#serialized;
    const inTurn = serialized === null ? call : () => serialized.then(call);
    const result = previous?.then(inTurn) ?? inTurn();
    const turn = result.then(ignore, error => {
      const hasNotBegun = error instanceof KontikiError && !this.isInTransaction;
      // Only a failed BEGIN, which `previous` passes on, fails the later statements. Any other failure concerns only its own
      // call.
      if (!hasNotBegun || typeof sql !== 'string' || !beginsTransaction(sql)) return previous;
      // The statements behind a BEGIN that has failed must not be committed alone.
      throw new KontikiError(
        error.code,
        'not-applied',
        'the statement has not run, because the BEGIN that was sent before it has failed.',
        { cause: error },
      );
    });
    turn.catch(ignore);
    this.#previous.set(request, turn);
    if (isSerialized) {
      const ended: Promise<void> = turn.catch(ignore).then(() => {
        if (this.#serialized === ended) this.#serialized = null;
      });
      this.#serialized = ended;
    }
    return result;
  }

  #errorOf(error: unknown): unknown {
    return this.#file === null ? withErrno(error) : this.#file.driver.errorOf(error);
  }

  #fail(error: Error, callback: Callback | undefined): void {
    if (callback === undefined) this.emit('error', error);
    else callback.call(this, error);
  }
}

/** Knex hides this error from the caller of commit(), unless its client is that of knexClient(). */
function logFailedCommit(client: Client, sql: string, error: unknown): void {
  if (typeof sql !== 'string' || boundaryOf(sql)?.verb !== 'COMMIT') return;
  client.warn(
    `a COMMIT of sqlite3Driver() has failed. With Knex, trx.commit() reports that only if the client is knexClient(). ${messageOf(error)}`,
  );
}
