// The connections of a DataSource of TypeORM. Each query runner has its own, so each call without a runner has a new one.

import { invalid } from '../../../../core/base/check-options.ts';
import { exact } from '../../engine/query.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import { kindOf } from '../../sql/statements.ts';
import { type Client, TransactionClient } from '../client.ts';
import { readsCounters, setsState } from '../session/connection-state.ts';
import { Sqlite3Connection } from './connection.ts';
import { rowsOf, withErrno } from './values.ts';

export interface QueryRunner {
  connect(): Promise<unknown>;
  release(): Promise<void>;
  /** The query builders ask for a structured result. */
  query(sql: string, parameters?: readonly unknown[], isStructured?: boolean): Promise<unknown>;
}

export interface RunsQueries {
  createQueryRunner(): QueryRunner;
  query(sql: string, parameters?: unknown, runner?: QueryRunner): Promise<unknown>;
}

export class Connections {
  readonly #client: Client;
  /** As on a file, the OFF of dataSource.query() applies to all runners, until the next ON of any. */
  #hasKeysOff = false;
  /** The runners on which dataSource.query() is sending PRAGMA foreign_keys = OFF. */
  readonly #settingAll = new WeakSet<QueryRunner>();

  constructor(client: Client) {
    this.#client = client;
  }

  /** Gives a new runner its connection. */
  connect(runner: QueryRunner): QueryRunner {
    const connection = new Sqlite3Connection(this.#client);
    const { session } = connection;
    // Whether the session's keys are off only because those of the data source are.
    let isFollowing = false;
    const followKeys = (kind: string) => {
      if (kind === 'keysOn') this.#hasKeysOff = false;
      if (kind === 'keysOff' && this.#settingAll.has(runner)) this.#hasKeysOff = true;
      if (isFollowing) session.hasKeysOff = false;
      isFollowing = this.#hasKeysOff && !session.hasKeysOff && kind !== 'keysOff';
      if (isFollowing) session.hasKeysOff = true;
    };
    const prepareAsync = async (sql: string) => ({
      async executeAsync(parameters?: unknown) {
        if (!session.isInTransaction) followKeys(kindOf(sql));
        const answer = await connection
          .answer(sql, [parameters])
          .catch(error => Promise.reject(withErrno(error)));
        const { changes, rowId = 0n } = answer;
        return { changes, lastInsertRowId: exact(rowId), getAllAsync: async () => rowsOf(answer) };
      },
      async finalizeAsync() {},
    });
    const release = runner.release.bind(runner);
    runner.connect = async () => ({ prepareAsync });
    runner.release = () => session.rollBackIfOpen().then(release, release);
    return refusingCountersOfBuilders(runner);
  }

  /** Makes query() without a runner keep its foreign keys off, and refuse the statements that need any other state. */
  guardQueries(dataSource: RunsQueries): void {
    const query = dataSource.query.bind(dataSource);
    dataSource.query = (sql, parameters, given) => {
      if (given || typeof sql !== 'string') return query(sql, parameters, given);
      if (kindOf(sql) !== 'keysOff')
        return setsState(sql) || readsCounters(sql) ? refuse(sql) : query(sql, parameters);
      // The OFF of a migration ends with its lock, and one within a transaction has no effect.
      if (this.#client.migrator !== null || this.#client instanceof TransactionClient)
        return query(sql, parameters);
      const runner = dataSource.createQueryRunner();
      this.#settingAll.add(runner);
      return query(sql, parameters, runner).finally(() => runner.release());
    };
  }
}

/** A query builder outside a transaction has a new connection too, on which last_insert_rowid() would be 0. */
function refusingCountersOfBuilders(runner: QueryRunner): QueryRunner {
  const query = runner.query.bind(runner);
  let hasWritten = false;
  runner.query = (sql, parameters, isStructured) => {
    if (!hasWritten && typeof sql === 'string') {
      if (isStructured && readsCounters(sql)) return refuse(sql);
      hasWritten = kindOf(sql) !== 'read';
    }
    return query(sql, parameters, isStructured);
  };
  return runner;
}

function refuse(sql: string): Promise<never> {
  return Promise.reject(
    invalid(
      `${excerptOf(sql)} has not run, because it works only together with other statements, and each call of a DataSource has a new connection. Use transaction(), or run them all on one createQueryRunner().`,
    ),
  );
}
