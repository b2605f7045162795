/**
 * A replicated SQLite database on each node's disk: with transactions that run on one node, or with commands that run on all.
 *
 * @module kontiki/sqlite
 */

export type { TransactionOptions } from '../node/transactions/request.ts';
export { database, type RunResult, reports, type SqlClient, type SqlNode } from './client.ts';
export type {
  Database,
  PrepareOptions,
  Row,
  SqlParameters,
  SqlValue,
  Statement,
} from './database.ts';
export { exportDatabase } from './export-database.ts';
export { libsqlClient } from './libsql/client.ts';
export { type LibsqlHandler, libsqlHandler } from './libsql/handler.ts';
export { withMigrationLock } from './libsql/migration-lock.ts';
export type { LibsqlClient } from './libsql/types.ts';
export {
  type SqliteDatabase,
  type SqliteDatabaseOptions,
  sqliteDatabase,
} from './sqlite-database.ts';
export {
  type SqliteContext,
  type SqliteMachine,
  type SqliteMachineOptions,
  sqliteMachine,
} from './sqlite-machine.ts';
export { withRequest } from './with-request.ts';
