// sqlite3Driver(): the callback interface of the package `sqlite3`, as far as Knex and Sequelize use it.

import { EventEmitter } from 'node:events';
import { checkNames, invalid } from '../../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import { boundaryOf } from '../../sql/control-statements.ts';
import type { Client } from '../client.ts';
import { DRIVER_OPTIONS, type SqlDriverOptions } from '../driver-options.ts';
import { clientOf } from '../node-client.ts';
import type { SqlClient, SqlSource } from '../sql-client.ts';
import { currentRequest } from '../with-request.ts';
import { asOneGroup, needingColumnTypes } from './column-types.ts';
import { Sqlite3Connection, type Sqlite3Result } from './connection.ts';
import { beginsTransaction } from './connection-state.ts';
import { withQuotedStrings } from './quoted-strings.ts';
import { SetUp } from './set-up.ts';

type Callback = (error: Error | null, result?: unknown) => void;

/** One connection. A call without a callback emits its error as `error`. */
interface Sqlite3Database extends EventEmitter {
  readonly filename: string;
  /** The callback's `this` has `lastID` and `changes`. */
  run(sql: string, ...parametersAndCallback: unknown[]): this;
  get(sql: string, ...parametersAndCallback: unknown[]): this;
  all(sql: string, ...parametersAndCallback: unknown[]): this;
  exec(script: string, callback?: Callback): this;
  /** Waits for the earlier calls, and rolls an open transaction back. The node keeps running. */
  close(callback?: Callback): void;
  /** Calls the function. If that is async, its statements fail after its PRAGMA table_info has failed. */
  serialize(calls?: () => void): void;
  parallelize(calls?: () => void): void;
  /** Has no effect. */
  configure(option: string, value: unknown): void;
}

/** Stands in for the module `sqlite3`. */
export interface Sqlite3Driver {
  readonly Database: new (
    filename: string,
    mode?: number | Callback,
    callback?: Callback,
  ) => Sqlite3Database;
  readonly OPEN_READWRITE: number;
  readonly OPEN_CREATE: number;
  /** Its `Database` throws, because TypeORM 0.3 opens connections in this way. Use typeormDataSource(). */
  verbose(): Sqlite3Driver;
}

const OPEN_READWRITE = 2;
const OPEN_CREATE = 4;
/** Sequelize's bulkCreate() returns ids only if the callback's `this` has a constructor of this name. A bundler could rename a class. */
const STATEMENT = { name: 'Statement' };
const ignore = (): void => {};

/**
 * Returns the module for Sequelize's `dialectModule`. Knex needs knexClient(). Each `Database` is a connection to the node's
 * database, whatever its file name, and begins with foreign keys on.
 *
 * @param source A node or a cluster, a transaction of database(node), or reports(node).
 */
export function sqlite3Driver(
  source: SqlSource | SqlClient,
  options: SqlDriverOptions = {},
): Sqlite3Driver {
  checkNames(options, DRIVER_OPTIONS);
  const client = clientOf(source).withOptions(options);
  const driver: Sqlite3Driver = {
    Database: Database.bind(null, client),
    OPEN_READWRITE,
    OPEN_CREATE,
    verbose: () => ({ ...driver, Database: refuseTypeorm as never }),
  };
  return driver;
}

/**
 * Of the ORMs, only TypeORM 0.3 calls verbose(). The refusal comes from `Database`, because TypeORM would hide an error of
 * verbose().
 */
function refuseTypeorm(): never {
  throw invalid(
    "TypeORM needs typeormDataSource() in place of sqlite3Driver(), or a rollback could undo other requests' writes. Without TypeORM, leave out verbose().",
  );
}

class Database extends EventEmitter implements Sqlite3Database {
  readonly filename: string;
  readonly #client: Client;
  readonly #connection: Sqlite3Connection;
  readonly #setUp: SetUp;
  readonly #running = new Set<Promise<void>>();
  /**
   * For each withRequest(), the last call that the running code has made. Only such calls keep their order. All others run
   * side by side, because Sequelize's requests share one connection.
   */
  readonly #previous = new Map<object | undefined, Promise<void>>();

  constructor(client: Client, filename: string, mode?: number | Callback, callback?: Callback) {
    super();
    if (filename === ':memory:')
      throw invalid(
        "sqlite3Driver() has no database ':memory:', for which Sequelize would run all transactions on one connection. Give any other name, as with storage: 'kontiki'.",
      );
    if (typeof mode === 'number' && (mode & OPEN_READWRITE) === 0)
      throw invalid(
        'for connections that only read, use sqlite3Driver(reports(node)) without a mode.',
      );
    this.filename = filename;
    this.#client = client;
    this.#connection = new Sqlite3Connection(client);
    this.#setUp = new SetUp(client);
    queueMicrotask(() => {
      (typeof mode === 'function' ? mode : callback)?.call(this, null);
      this.emit('open');
    });
  }

  /** For the start of a preloaded application. Also true while a BEGIN waits. */
  get isInTransaction(): boolean {
    return this.#connection.session.isInTransaction;
  }

  run(sql: string, ...rest: unknown[]): this {
    return this.#query(sql, rest, ignore);
  }

  get(sql: string, ...rest: unknown[]): this {
    return this.#query(sql, rest, rows => rows[0]);
  }

  all(sql: string, ...rest: unknown[]): this {
    return this.#query(sql, rest, rows => rows);
  }

  exec(script: string, callback?: Callback): this {
    const kept = this.#setUp.filter(script);
    this.#inOrder(script, () => this.#connection.exec(kept)).then(
      () => callback?.call(this, null),
      error => this.#fail(error, callback),
    );
    return this;
  }

  close(callback?: Callback): void {
    void this.#close().then(() => {
      callback?.call(this, null);
      this.emit('close');
    });
  }

  serialize(calls?: () => void): void {
    asOneGroup(() => calls?.call(this));
  }

  parallelize(calls?: () => void): void {
    calls?.call(this);
  }

  configure(): void {}

  async #close(): Promise<void> {
    await Promise.all(this.#running);
    await this.#connection.session.close().catch(ignore);
  }

  #query(sql: string, rest: unknown[], pick: (rows: Sqlite3Result['rows']) => unknown): this {
    const callback = typeof rest.at(-1) === 'function' ? (rest.pop() as Callback) : undefined;
    const kept = this.#setUp.filter(sql);
    const call = () => withQuotedStrings(kept, text => this.#connection.query(text, rest));
    this.#inOrder(sql, needingColumnTypes(sql, call)).then(
      ({ rows, lastID, changes }) =>
        callback?.call({ constructor: STATEMENT, sql, lastID, changes }, null, pick(rows)),
      error => {
        this.#logFailedCommit(sql, error);
        this.#fail(error, callback);
      },
    );
    return this;
  }

  #inOrder<T>(sql: string, call: () => Promise<T>): Promise<T> {
    if (this.#previous.size === 0) queueMicrotask(() => this.#previous.clear());
    const request = currentRequest();
    const previous = this.#previous.get(request);
    const result = previous?.then(call) ?? call();
    const turn = result.then(ignore, error => {
      const hasNotBegun =
        error instanceof KontikiError && !this.#connection.session.isInTransaction;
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
    this.#previous.set(request, turn);
    const ended: Promise<void> = turn.catch(ignore).then(() => void this.#running.delete(ended));
    this.#running.add(ended);
    return result;
  }

  /** Knex hides this error from the caller of commit(), unless its client is that of knexClient(). */
  #logFailedCommit(sql: string, error: unknown): void {
    if (typeof sql !== 'string' || boundaryOf(sql)?.verb !== 'COMMIT') return;
    this.#client.warn(
      `a COMMIT of sqlite3Driver() has failed. With Knex, trx.commit() reports that only if the client is knexClient(). ${messageOf(error)}`,
    );
  }

  #fail(error: Error, callback: Callback | undefined): void {
    if (callback === undefined) this.emit('error', error);
    else callback.call(this, error);
  }
}
