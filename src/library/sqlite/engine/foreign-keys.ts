// Finds rows without a parent, after a transaction in which SQLite has not checked foreign keys.

import type { Connection } from './connection.ts';
import { foreignKeyError } from './deferred-keys.ts';
import { isLocalError } from './failures.ts';

const VIOLATIONS = `SELECT "table", parent, count(*) AS count FROM pragma_foreign_key_check GROUP BY 1, 2`;

export interface Orphans {
  readonly table: string;
  readonly parent: string;
  readonly count: number;
}

/** The rows whose parent is missing. Reads all tables that have foreign keys. */
export function orphansIn(connection: Connection): Orphans[] {
  return connection.native.prepare(VIOLATIONS).all() as unknown as Orphans[];
}

/** For the state before a rebuild, which may be about to correct a foreign key that can't be checked. */
export function knownOrphansIn(connection: Connection): Orphans[] {
  try {
    return orphansIn(connection);
  } catch (error) {
    if (isLocalError(error)) throw error;
    return [];
  }
}

/** Throws if there are more orphans than before. An imported database may have had some all along. */
export function checkOrphans(
  now: readonly Orphans[],
  before: readonly Orphans[],
  hasKeysOff = true,
): void {
  const total = (list: readonly Orphans[]) => list.reduce((sum, { count }) => sum + count, 0);
  if (total(now) <= total(before)) return;
  const { table, parent } = now.find(
    one =>
      one.count > total(before.filter(old => old.table === one.table && old.parent === one.parent)),
  )!;
  const hint = hasKeysOff
    ? '. While foreign keys are off, ON DELETE and ON UPDATE actions do not run'
    : '';
  throw foreignKeyError(`: rows of ${table} refer to missing rows of ${parent}${hint}`);
}
