// SQLite's own search for rows without a parent, after a transaction in which it has not checked foreign keys.

import type { Connection } from './connection.ts';
import { foreignKeyError } from './deferred-keys.ts';

const VIOLATION = `SELECT "table", parent FROM pragma_foreign_key_check ORDER BY 1, 2 LIMIT 1`;

interface Orphan {
  readonly table: string;
  readonly parent: string;
}

/**
 * Finds a row that violates a foreign key. Reads all tables that have foreign keys. Throws for a foreign key whose parent
 * columns are not unique.
 */
export function firstOrphanIn(connection: Connection): Orphan | undefined {
  return connection.native.prepare(VIOLATION).get() as Orphan | undefined;
}

export function orphansError(table: string, parent: string, hasKeysOff = true): Error {
  const hint = hasKeysOff
    ? '. While foreign keys are off, ON DELETE and ON UPDATE actions do not run'
    : '';
  return foreignKeyError(`: rows of ${table} refer to missing rows of ${parent}${hint}`);
}
