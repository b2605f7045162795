// Prepares a new connection that writes: the node's own tables, the guards of row ids, and the replaced functions.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Connection } from '../engine/connection.ts';
import { type FunctionContext, replaceFunctions } from '../engine/functions.ts';
import { guardSequences } from '../engine/user-statement.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { CREATE_RECORDS } from '../storage/storage.ts';

/** Gives last_insert_rowid() and changes() the same value on all nodes, whatever their connections did before. */
export const RESET_COUNTERS = `REPLACE INTO temp.${RECORDS_TABLE}_reset (rowid) VALUES (0)`;

/** Has a row if the database has tables, but not that of the records. */
const IS_FOREIGN = `SELECT count(*) FROM sqlite_schema HAVING max(name = '${RECORDS_TABLE}') = 0`;
const SET_UP = `
  PRAGMA foreign_keys = ON;
  CREATE TEMP TABLE ${RECORDS_TABLE}_reset (unused);
  ${CREATE_RECORDS}`;

/**
 * Checks and prepares the connection that writes.
 * @param file The name of the database, for an error.
 */
export function setUpWriter(
  writer: Connection,
  file: string,
  contextOf: () => FunctionContext | null,
): void {
  if (writer.own(IS_FOREIGN).get() !== undefined) {
    const text = `${file} is a database that no node has made, so the other nodes would lack its rows. Move it away, and start a new cluster with sqliteDatabase({ importFrom }).`;
    throw new KontikiError('STORAGE_MISMATCH', 'not-applied', text);
  }
  writer.native.exec(SET_UP);
  guardSequences(writer.native);
  replaceFunctions(writer.native, contextOf);
}
