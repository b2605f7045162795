// typeormDataSource(). TypeORM 1 has no driver for `sqlite3`, but its driver for Expo is asynchronous too. All its drivers
// for SQLite share one query runner, in which the transactions of concurrent requests would become each other's savepoints.

import { invalid } from '../../../../core/base/check-options.ts';
import type { SqlDriverOptions } from '../driver-options.ts';
import { clientOf } from '../node-client.ts';
import type { SqlClient, SqlSource } from '../sql-client.ts';
import { Connections, type QueryRunner, type RunsQueries } from './typeorm-connections.ts';
import {
  type EntityMetadata,
  keepRawOfUpserts,
  type QueryResult,
  Upserts,
} from './typeorm-upsert.ts';

interface Driver {
  createQueryRunner(mode: 'master'): QueryRunner;
  normalizeType(column: { readonly type?: unknown }): string;
  createGeneratedMap(entity: EntityMetadata, raw: unknown, index: number, count: number): unknown;
}

interface TypeormSource extends RunsQueries {
  readonly entityMetadatas: readonly EntityMetadata[];
  createQueryBuilder(): { insert(): object };
}

const nothing = async (): Promise<void> => {};

/**
 * Returns a DataSource of TypeORM that is not yet initialized. Each of its query runners has a connection of its own, as with
 * PostgreSQL.
 *
 * @param source A node or a cluster, a transaction of database(node), or reports(node).
 * @param DataSource TypeORM's class.
 * @param options Those of TypeORM, such as `entities`, and those for transactions that all drivers have.
 */
export function typeormDataSource<Options, Source extends { readonly driver: object }>(
  source: SqlSource | SqlClient,
  DataSource: new (options: Options) => Source,
  options: Omit<Options, 'type' | 'database' | 'driver'> & SqlDriverOptions,
): Source {
  if (typeof DataSource !== 'function' || typeof options !== 'object' || options === null)
    throw invalid(
      "typeormDataSource(node, DataSource, options) needs TypeORM's class and its options.",
    );
  const client = clientOf(source).withOptions(options);
  // TypeORM opens this dummy connection at its start. The query runners have their own, and never use it.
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
  const connections = new Connections(client);
  driver.createQueryRunner = () => withUpserts(connections.connect(new Runner(driver)), own);
  acceptBuffers(driver);
  acceptIdsOfUpserts(driver);
  keepRawOfUpserts(own.createQueryBuilder().insert());
  connections.guardQueries(own);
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
