// Checks of foreign keys that SQLite would make only at the end of its own transaction, or not at all.

import { RECORDS_TABLE } from './allowed-sql.ts';
import type { Connection } from './connection.ts';
import { isLocalError } from './failures.ts';
import { type NativeDatabase, sqlite } from './native.ts';

const PROBE = `${RECORDS_TABLE}_probe`;
const SET_UP = `
  CREATE TEMP TABLE ${PROBE}_parent (id INTEGER PRIMARY KEY);
  CREATE TEMP TABLE ${PROBE}_child (unused,
    parent AS (${PROBE}(unused)) REFERENCES ${PROBE}_parent DEFERRABLE INITIALLY DEFERRED);
  INSERT INTO ${PROBE}_child (unused) VALUES (0)`;
const VIOLATIONS = `SELECT "table", parent, count(*) AS count FROM pragma_foreign_key_check GROUP BY 1, 2`;
const CONSTRAINT_FOREIGNKEY = 787;

/**
 * Returns a function that tells whether COMMIT would fail for a deferred foreign key. SQLite counts such violations, but
 * `node:sqlite` can't read the count. An insert into a parent table searches the children only while the count is not zero,
 * and that search calls a function here.
 */
export function watchDeferredKeys(db: NativeDatabase): () => boolean {
  probeWorks ??= testProbe();
  if (probeWorks) return createProbe(db);
  return () => db.prepare('PRAGMA foreign_key_check').get() !== undefined;
}

let probeWorks: boolean | undefined;

function createProbe(db: NativeDatabase): () => boolean {
  let wasCalled = false;
  db.function(PROBE, { varargs: true, deterministic: true }, () => {
    wasCalled = true;
    return null;
  });
  db.exec(SET_UP);
  const insert = db.prepare(`INSERT INTO temp.${PROBE}_parent VALUES (1)`);
  const remove = db.prepare(`DELETE FROM temp.${PROBE}_parent`);
  return () => {
    wasCalled = false;
    insert.get();
    const isViolated = wasCalled;
    remove.get();
    return isViolated;
  };
}

/** The probe relies on an optimization of SQLite, which a later version may lack. */
function testProbe(): boolean {
  const db = new (sqlite().DatabaseSync)(':memory:');
  try {
    const isViolated = createProbe(db);
    db.exec(
      'CREATE TABLE t (id PRIMARY KEY, other REFERENCES t DEFERRABLE INITIALLY DEFERRED); BEGIN',
    );
    const before = isViolated();
    db.exec('INSERT INTO t VALUES (1, 2)');
    return !before && isViolated();
  } catch {
    return false;
  } finally {
    db.close();
  }
}

/** The error that SQLite's COMMIT throws. */
export function foreignKeyError(detail = ''): Error {
  const fields = { code: 'ERR_SQLITE_ERROR', errcode: CONSTRAINT_FOREIGNKEY };
  const error = new Error(`FOREIGN KEY constraint failed${detail}`);
  return Object.assign(error, fields, { errstr: 'constraint failed' });
}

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
export function checkOrphans(now: readonly Orphans[], before: readonly Orphans[]): void {
  const total = (list: readonly Orphans[]) => list.reduce((sum, { count }) => sum + count, 0);
  if (total(now) <= total(before)) return;
  const { table, parent } = now.find(
    one =>
      one.count > total(before.filter(old => old.table === one.table && old.parent === one.parent)),
  )!;
  throw foreignKeyError(
    `: rows of ${table} refer to missing rows of ${parent}. While foreign keys are off, ON DELETE and ON UPDATE actions do not run`,
  );
}
