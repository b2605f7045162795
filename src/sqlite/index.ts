/**
 * A replicated state machine whose state is an SQLite database on each node's disk.
 *
 * @module kontiki/sqlite
 */

export type { Database, Row, SqlParameters, SqlValue, Statement } from './database.ts';
export {
  type SqliteContext,
  type SqliteMachine,
  type SqliteMachineOptions,
  sqliteMachine,
} from './sqlite-machine.ts';
