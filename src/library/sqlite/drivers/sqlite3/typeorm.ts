// typeormDataSource(). TypeORM 1 has no driver for `sqlite3`, but its driver for Expo is asynchronous too. All its drivers
// for SQLite share one query runner, in which the transactions of concurrent requests would become each other's savepoints.

import { invalid } from '../../../../core/base/check-options.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import { kindOf } from '../../sql/statements.ts';
import type { Client } from '../client.ts';
import { clientOf } from '../node-client.ts';
import type { SqlClient, SqlSource } from '../sql-client.ts';
import { Sqlite3Connection } from './connection.ts';
import { readsCounters, setsState } from './connection-state.ts';
import { type EntityMetadata, type QueryResult, Upserts } from './typeorm-upsert.ts';

interface QueryRunner {
  connect(): Promise<unknown>;
  release(): Promise<void>;
  /** The query builders ask for a structured result. */
  query(sql: string, parameters?: readonly unknown[], isStructured?: boolean): Promise<unknown>;
}

interface Driver {
  createQueryRunner(mode: 'master'): QueryRunner;
  normalizeType(column: { readonly type?: unknown }): string;
  createGeneratedMap(entity: EntityMetadata, raw: unknown, index: number, count: number): unknown;
}

interface TypeormSource {
  readonly entityMetadatas: readonly EntityMetadata[];
  query(sql: string, parameters?: unknown, runner?: QueryRunner): Promise<unknown>;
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
  const own = dataSource as unknown as TypeormSource;
  driver.createQueryRunner = () => withUpserts(withOwnConnection(new Runner(driver), client), own);
  acceptBuffers(driver);
  acceptIdsOfUpserts(driver);
  refuseForgottenState(own, client);
  return dataSource;
}

/** As TypeORM's driver for better-sqlite3 does. */
function acceptBuffers(driver: Driver): void {
  const normalizeType = driver.normalizeType.bind(driver);
  driver.normalizeType = column =>
    typeof column.type === 'function' && column.type.prototype instanceof Uint8Array
      ? 'blob'
      : normalizeType(column);
}

/** If the `raw` of an INSERT is a list, TypeORM passes the row of each entity here. */
function acceptIdsOfUpserts(driver: Driver): void {
  const create = driver.createGeneratedMap.bind(driver);
  driver.createGeneratedMap = (entity, raw, index, count) =>
    typeof raw === 'object' && raw !== null
      ? create(entity, Object.values(raw)[0], 0, 1)
      : create(entity, raw, index, count);
}

/** Without a runner, query() has a connection for one statement. Within withMigrationLock(), all share their foreign keys. */
function refuseForgottenState(dataSource: TypeormSource, client: Client): void {
  const query = dataSource.query.bind(dataSource);
  dataSource.query = (sql, parameters, runner) => {
    if (runner || typeof sql !== 'string' || !setsState(sql)) return query(sql, parameters, runner);
    const isKept = kindOf(sql) === 'keysOff' && (client.migrator !== null || client.hasKeysOff);
    return isKept ? query(sql, parameters) : Promise.reject(ownConnectionError(sql));
  };
}

function ownConnectionError(sql: string): Error {
  return invalid(
    `${excerptOf(sql)} has not run, because it works only together with other statements, and each call of a DataSource has a new connection. Use transaction(), or run them all on one createQueryRunner().`,
  );
}

function withUpserts(runner: QueryRunner, dataSource: TypeormSource): QueryRunner {
  const query = runner.query.bind(runner);
  const upserts = new Upserts(
    (sql, parameters) => query(sql, parameters, true) as Promise<QueryResult>,
    () => dataSource.entityMetadatas,
  );
  runner.query = (sql, parameters, isStructured) =>
    isStructured ? upserts.query(sql, parameters ?? []) : query(sql, parameters);
  return runner;
}

function withOwnConnection(runner: QueryRunner, client: Client): QueryRunner {
  const connection = new Sqlite3Connection(client);
  let hasWritten = false;
  const prepareAsync = async (sql: string) => ({
    async executeAsync(parameters?: unknown) {
      // The query builders have a new connection too, on which last_insert_rowid() would be 0.
      if (!hasWritten && readsCounters(sql)) throw ownConnectionError(sql);
      hasWritten ||= kindOf(sql) !== 'read';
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
