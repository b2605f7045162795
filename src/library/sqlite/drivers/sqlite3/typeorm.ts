// typeormDataSource(). TypeORM 1 has no driver for `sqlite3`, but its driver for Expo is asynchronous too. All its drivers
// for SQLite share one query runner, in which the transactions of concurrent requests would become each other's savepoints.

import { invalid } from '../../../../core/base/check-options.ts';
import type { Client } from '../client.ts';
import { clientOf } from '../node-client.ts';
import type { SqlClient, SqlSource } from '../sql-client.ts';
import { Sqlite3Connection } from './connection.ts';

interface QueryRunner {
  connect(): Promise<unknown>;
  release(): Promise<void>;
}

interface Driver {
  createQueryRunner(mode: 'master'): QueryRunner;
}

const nothing = async (): Promise<void> => {};

/**
 * Returns a DataSource of TypeORM that is not yet initialized. Each of its query runners has a connection of its own, as with
 * PostgreSQL.
 *
 * @param source A node or a cluster, a transaction of database(node), or reports(node).
 * @param DataSource TypeORM's class.
 * @param options Those of TypeORM, such as `entities`. `holdMs` is the time for each transaction, in place of 5 seconds.
 */
export function typeormDataSource<Options, Source extends { readonly driver: object }>(
  source: SqlSource | SqlClient,
  DataSource: new (options: Options) => Source,
  options: Omit<Options, 'type' | 'database' | 'driver'> & { readonly holdMs?: number },
): Source {
  if (typeof DataSource !== 'function' || typeof options !== 'object' || options === null)
    throw invalid(
      "typeormDataSource(node, DataSource, options) needs TypeORM's class and its options.",
    );
  const client = clientOf(source).withHold(options.holdMs);
  // The runners do not use this connection.
  const openDatabaseAsync = async () => ({ runAsync: nothing, closeAsync: nothing });
  const dataSource = new DataSource({
    ...options,
    type: 'expo',
    database: 'kontiki',
    driver: { openDatabaseAsync },
  } as Options);
  const driver = dataSource.driver as Driver;
  const Runner = driver.createQueryRunner('master').constructor as new (
    driver: Driver,
  ) => QueryRunner;
  driver.createQueryRunner = () => withOwnConnection(new Runner(driver), client);
  return dataSource;
}

function withOwnConnection(runner: QueryRunner, client: Client): QueryRunner {
  const connection = new Sqlite3Connection(client);
  const prepareAsync = async (sql: string) => ({
    async executeAsync(parameters?: unknown) {
      const { rows, changes, lastID } = await connection.query(sql, [parameters]);
      return { changes, lastInsertRowId: lastID, getAllAsync: async () => rows };
    },
    finalizeAsync: nothing,
  });
  const release = runner.release.bind(runner);
  runner.connect = async () => ({ prepareAsync });
  runner.release = () => connection.session.rollBackIfOpen().then(release, release);
  return runner;
}
