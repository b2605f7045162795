// SQLite switches foreign keys only between transactions, so a transaction that turns them off runs wholly without
// them. This file finds the statements that the user has meant to run with keys, and that may have run an action.
// Only a transaction with such a statement needs the exact and costly check of reference-run.ts.

import { invalid } from '../../../core/base/check-options.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import type { Connection } from '../engine/connection.ts';
import { isLocalError } from '../engine/failures.ts';
import type { Query, Result } from '../engine/query.ts';
import { sqlite } from '../native.ts';
import { keywordsIn, quoted } from '../sql/tokens.ts';
import { runStep } from './recording.ts';

const KEYS_TO = `SELECT t.name AS child, k.id, k."from" AS childColumn, ?1 AS parent,
    coalesce(k."to", (SELECT name FROM pragma_table_info(?1) WHERE pk = k.seq + 1), '') AS parentColumn,
    k.on_delete NOT IN ('NO ACTION', 'RESTRICT') AS onDelete, k.on_update NOT IN ('NO ACTION', 'RESTRICT') AS onUpdate,
    k.on_delete = 'CASCADE' AS deletes
  FROM sqlite_schema t, pragma_foreign_key_list(t.name) k WHERE t.type = 'table' AND k."table" = ?1 COLLATE NOCASE`;
export const DEFINITIONS = `SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND sql LIKE '%REPLACE%'`;
/** The name is NULL for a table without row ids. */
const ORPHANS = `SELECT "rowid" || ' ' || fkid AS name FROM pragma_foreign_key_check(?1) WHERE parent = ?2 COLLATE NOCASE`;
const LIST_ORPHANS = `SELECT json_group_array(name) AS n FROM (${ORPHANS})`;
const HAS_NEW_ORPHAN = `SELECT 1 AS n FROM (${ORPHANS})
  WHERE name IS NULL OR name NOT IN (SELECT value FROM json_each(?3))`;
export const REPLACES = /\b((OR|CONFLICT)\s+REPLACE|REPLACE\s+INTO)\b/i;

export type Key = Record<'child' | 'childColumn' | 'parent' | 'parentColumn', string> &
  Record<'id' | 'onDelete' | 'onUpdate' | 'deletes', number>;

/** The columns of one foreign key. */
export type Columns = readonly [Key, ...Key[]];

export class MissedActions {
  /** The positions of the steps that are meant to run with keys. */
  readonly withKeys: Set<number> = new Set();
  mayHaveMissed = false;

  /** As runStep(), while foreign keys are off. */
  readonly run = (connection: Connection, query: Query): Result => {
    const isSql = query.kind === 'change' || query.kind === 'write';
    const watches = isSql && !this.mayHaveMissed ? watchesFor(connection, query.sql) : [];
    let changes = 0;
    try {
      const result = runStep(connection, query);
      ({ changes } = result);
      return result;
    } finally {
      this.mayHaveMissed ||= watches.some(hasMissed => hasMissed(changes));
    }
  };
}

export function keySwitchError(reason: string): KontikiError {
  return invalid(
    `the transaction has changed nothing. PRAGMA foreign_keys = OFF turns foreign keys off for all of its statements, but ${reason}. Run the part without foreign keys as a transaction of its own.`,
  );
}

/** Called after the statement, with the number of rows that it has changed itself. */
type Watch = (changes: number) => boolean;

function watchesFor(connection: Connection, sql: string): Watch[] {
  const { SQLITE_DELETE, SQLITE_UPDATE, SQLITE_INSERT } = sqlite().constants;
  const codes = [SQLITE_DELETE, SQLITE_UPDATE, SQLITE_INSERT];
  const writes = (connection.actionsOf(sql) ?? []).filter(([code]) => codes.includes(code));
  const tables = [...new Set(writes.map(([, table]) => table!))];
  const definitions = tables.flatMap(table => connection.own(DEFINITIONS).all(table));
  const texts = [sql, ...definitions.map(row => String(row['sql']))];
  const mayReplace = texts.some(text => REPLACES.test(keywordsIn(text)));
  const keys = tables.flatMap(table => connection.own(KEYS_TO).all(table) as unknown as Key[]);
  return keys.flatMap(({ child, childColumn, parent, parentColumn, onDelete, onUpdate }) => {
    const own = writes.filter(([, table]) => table === parent);
    const has = (wanted: number | undefined) => own.some(([code]) => code === wanted);
    const keyNames = [parentColumn.toLowerCase(), 'rowid'];
    const updates =
      onUpdate > 0 && own.some(([, , name]) => keyNames.includes(name?.toLowerCase() ?? ' '));
    if (!updates && !(onDelete && (mayReplace || has(SQLITE_DELETE)))) return [];
    const inUse = `SELECT 1 AS n FROM ${quoted(child)} WHERE ${quoted(childColumn)} NOT NULL`;
    if (count(connection, inUse) === 0) return [];
    const replaces = onDelete > 0 && mayReplace;
    const rows = () => count(connection, `SELECT count(*) AS n FROM ${quoted(parent)}`);
    const rowsBefore = replaces ? rows() : 0;
    // A count would miss a statement that also gives another row its parent back.
    const orphans = String(firstValue(connection, LIST_ORPHANS, [child, parent]) ?? '[]');
    const hasNewOrphan = () => count(connection, HAS_NEW_ORPHAN, child, parent, orphans) > 0;
    // If another row takes the old key, the missed action leaves no row without a parent.
    const mayReuseKey = (changes: number) =>
      (updates && changes > 1) ||
      (has(SQLITE_INSERT) && has(SQLITE_DELETE)) ||
      (replaces && rows() - rowsBefore < (has(SQLITE_INSERT) ? changes : 0));
    return (changes: number) => mayReuseKey(changes) || hasNewOrphan();
  });
}

export function keysTo(connection: Connection, table: string): Columns[] {
  const all = connection.own(KEYS_TO).all(table) as unknown as Key[];
  const keys = new Map<string, Columns>();
  for (const column of all) {
    const name = `${column.id} ${column.child}`;
    keys.set(name, [column, ...(keys.get(name) ?? [])]);
  }
  return [...keys.values()];
}

export function hasTable(connection: Connection, table: string): boolean {
  return count(connection, 'SELECT 1 AS n FROM pragma_table_info(?)', table) > 0;
}

/** Runs a query that counts rows. Returns 0 for a table that is gone, or a key that can't be checked. */
export function count(connection: Connection, sql: string, ...values: string[]): number {
  return Number(firstValue(connection, sql, values) ?? 0);
}

export function firstValue(
  { native }: Connection,
  sql: string,
  values: readonly string[],
): unknown {
  try {
    return native.prepare(sql).get(...values)?.['n'];
  } catch (error) {
    if (isLocalError(error)) throw error;
    return undefined;
  }
}
