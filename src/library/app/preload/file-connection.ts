// A `Database` of `sqlite3` for the replicated file. It opens at once, because pools limit that time. Its statements wait
// for the start (start.ts), and then go to a connection of sqlite3Driver().

import { AsyncResource } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { invalid } from '../../../core/base/check-options.ts';
import { LibsqlError } from '../../sqlite/drivers/session/errors.ts';
import { asOneGroup } from '../../sqlite/drivers/sqlite3/column-types.ts';
import type { Sqlite3Driver } from '../../sqlite/drivers/sqlite3/driver.ts';
import { SQLITE_READONLY } from '../../sqlite/engine/failures.ts';
import { kindOf, statementsOf } from '../../sqlite/sql/statements.ts';
import { tuningOf } from '../../sqlite/sql/tuning.ts';
import { FileStatement } from './file-statement.ts';
import type { ReplicatedFile } from './replicated-file.ts';
import type { StartConnection } from './start-activity.ts';

export type Callback = (this: unknown, error: Error | null, result?: unknown) => void;
type Method = 'run' | 'get' | 'all' | 'exec';
type Connection = InstanceType<Sqlite3Driver['Database']> & StartConnection;

export interface ConnectionSettings {
  readonly isReadOnly: boolean;
  /** Foreign keys begin off in `sqlite3`, and on in `better-sqlite3`. */
  readonly hasKeysOn: boolean;
}

const WRITES: readonly string[] = ['change', 'write'];
const KEYS: readonly string[] = ['keysOn', 'keysOff'];
const ignore = (): void => {};

export class FileConnection extends EventEmitter {
  readonly filename: string;
  /** The name is that of `sqlite3`. */
  open = true;
  /** Set by Knex, which closes the node itself when it destroys its pool. */
  isPooled = false;
  readonly #replicated: ReplicatedFile;
  readonly #isReadOnly: boolean;
  #hasKeysOn: boolean;
  /** Null until the first statement that is not part of the set-up is admitted. */
  #connection: Connection | null = null;
  #isSettingUp = true;
  /** The number of calls that wait for the start, and close() if it waits for them. */
  #waiting = 0;
  #afterWaiting = ignore;

  constructor(replicated: ReplicatedFile, filename: string, settings: ConnectionSettings) {
    super();
    this.filename = filename;
    this.#replicated = replicated;
    this.#isReadOnly = settings.isReadOnly;
    this.#hasKeysOn = settings.hasKeysOn;
    replicated.opened();
  }

  run(sql: string, ...rest: unknown[]): this {
    return this.#call('run', sql, rest);
  }

  get(sql: string, ...rest: unknown[]): this {
    return this.#call('get', sql, rest);
  }

  all(sql: string, ...rest: unknown[]): this {
    return this.#call('all', sql, rest);
  }

  exec(sql: string, ...rest: unknown[]): this {
    return this.#call('exec', sql, rest);
  }

  each(sql: string, ...rest: unknown[]): this {
    new FileStatement(this, sql, []).each(...rest);
    return this;
  }

  prepare(sql: string, ...rest: unknown[]): FileStatement {
    return new FileStatement(this, sql, rest);
  }

  serialize(calls?: () => void): this {
    asOneGroup(() => calls?.call(this));
    return this;
  }

  parallelize(calls?: () => void): this {
    calls?.call(this);
    return this;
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

  close(callback?: Callback): this {
    const wasOpen = this.open;
    this.open = false;
    const closed = async (): Promise<void> => {
      if (wasOpen) this.#replicated.closed();
      if (!this.isPooled) await this.#replicated.closeIfUnused();
      callback?.call(this, null);
      this.emit('close');
    };
    const close = AsyncResource.bind(() => {
      if (this.#connection === null) queueMicrotask(closed);
      else this.#connection.close(closed);
    });
    if (this.#waiting === 0) close();
    else this.#afterWaiting = close;
    return this;
  }

  #call(method: Method, sql: string, rest: unknown[]): this {
    if (typeof sql !== 'string') throw new TypeError('SQL query expected');
    const given = typeof rest.at(-1) === 'function' ? (rest.pop() as Callback) : undefined;
    const callback: Callback = given ?? (error => error && this.emit('error', error));
    const refusal = this.#refusalOf(sql);
    if (refusal !== null || this.#setsUp(method, sql)) {
      const rows = method === 'all' && refusal === null ? [] : undefined;
      queueMicrotask(() => callback.call({ sql, lastID: 0, changes: 0 }, refusal, rows));
      return this;
    }
    const { start } = this.#replicated;
    this.#waiting += 1;
    start.whenAdmitted(() => {
      this.#send(method, sql, rest, callback);
      if (--this.#waiting === 0) this.#afterWaiting();
    });
    return this;
  }

  #refusalOf(sql: string): Error | null {
    if (!this.open) return new LibsqlError('SQLITE_MISUSE', 'Database is closed');
    if (!this.#isReadOnly || !statementsOf(sql).some(one => WRITES.includes(kindOf(one))))
      return null;
    return new LibsqlError(SQLITE_READONLY, 'attempt to write a readonly database');
  }

  /** Answers the PRAGMAs with which a pool sets up a new connection, because the pool's time limit includes them. */
  #setsUp(method: Method, script: string): boolean {
    if (!this.#isSettingUp) return false;
    const statements = statementsOf(script);
    const keys = statements.map(sql => kindOf(sql)).filter(kind => KEYS.includes(kind));
    const returnsRows = method === 'get' || method === 'all';
    const tunings = returnsRows ? [] : statements.filter(sql => tuningOf(sql) !== null);
    this.#isSettingUp = keys.length + tunings.length === statements.length;
    if (this.#isSettingUp && keys.length > 0) this.#hasKeysOn = keys.at(-1) === 'keysOn';
    return this.#isSettingUp;
  }

  #send(method: Method, sql: string, values: readonly unknown[], callback: Callback): void {
    const { start } = this.#replicated;
    const connection = (this.#connection ??= this.#connect());
    // The callback must have the application's own context, not that of the lock.
    const caller = new AsyncResource('KontikiStatement');
    start.send(isOfStart => {
      const send = connection[method] as (sql: string, ...rest: unknown[]) => unknown;
      if (!isOfStart) return void send.call(connection, sql, ...values, callback);
      const ended = start.activity.sent(connection, sql);
      send.call(connection, sql, ...values, function (this: { changes?: number }, ...results: []) {
        ended(this.changes ?? 0);
        caller.runInAsyncScope(callback as () => void, this, ...results);
      });
    });
  }

  /** Outside the lock, so that the state of foreign keys belongs to this connection, and outlasts the start. */
  #connect(): Connection {
    const connection = new this.#replicated.driver.Database(this.filename) as Connection;
    if (!this.#hasKeysOn) connection.run('PRAGMA foreign_keys = OFF', ignore);
    return connection;
  }
}
