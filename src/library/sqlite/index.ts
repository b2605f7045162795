/**
 * A replicated SQLite database on each node's disk: with transactions that run on one node, or with commands that run on all.
 *
 * @module kontiki/sqlite
 */

export type { TransactionOptions } from '../node/transactions/request.ts';
export type {
  Database,
  PrepareOptions,
  Row,
  SqlParameters,
  SqlValue,
  Statement,
} from './database.ts';
export type { SqlDriverOptions } from './drivers/driver-options.ts';
export { libsqlClient } from './drivers/libsql/client.ts';
export { type LibsqlHandler, libsqlHandler } from './drivers/libsql/handler.ts';
export { withMigrationLock } from './drivers/libsql/migration-lock.ts';
export type { LibsqlClient } from './drivers/libsql/types.ts';
export { database } from './drivers/node-client.ts';
export { type PrismaAdapter, prismaAdapter } from './drivers/prisma/adapter.ts';
export { migratePrisma } from './drivers/prisma/migrate.ts';
export { reports } from './drivers/report-client.ts';
export type { RunResult, SqlClient, SqlNode } from './drivers/sql-client.ts';
export { type Sqlite3Driver, sqlite3Driver } from './drivers/sqlite3/driver.ts';
export { knexClient } from './drivers/sqlite3/knex.ts';
export { typeormDataSource } from './drivers/sqlite3/typeorm.ts';
export { type RequestOptions, withRequest } from './drivers/with-request.ts';
export type { BackupPoint } from './import-export/backup-point.ts';
export { exportDatabase } from './import-export/export-database.ts';
export {
  type SqliteDatabase,
  type SqliteDatabaseOptions,
  sqliteDatabase,
} from './machine/sqlite-database.ts';
export {
  type SqliteContext,
  type SqliteMachine,
  type SqliteMachineOptions,
  sqliteMachine,
} from './machine/sqlite-machine.ts';
