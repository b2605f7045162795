// Finds the rows that a transaction without foreign keys has left without their parents. The next parent to get the free key
// would inherit them. This runs only in a draft, so a replay never depends on it.

import type { Connection } from '../engine/connection.ts';
import { orphansError } from '../engine/foreign-keys.ts';
import { sqlite } from '../native.ts';
import { keywordsIn, quoted, verbOf } from '../sql/tokens.ts';
import { firstValue, hasTable, type Key, keysTo, REPLACES } from './key-actions.ts';

const PARENTS = `SELECT DISTINCT lower(k."table") AS name FROM sqlite_schema t, pragma_foreign_key_list(t.name) k WHERE t.type = 'table'`;
const DEFINITIONS = 'SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE';
const GENERATED = /\bAS\s*\(/i;

/** The missing keys by the name of their parent table, in lower case. Each has a child table that refers to it. */
export type MissingParents = ReadonlyMap<string, ReadonlyMap<string, string>>;

/** Whether the statement may be the step of a rebuild after which a table is missing for a while. */
export function mayRemoveTable(sql: string): boolean {
  return ['DROP', 'ALTER'].includes(verbOf(sql));
}

/**
 * Finds the missing keys to which rows refer.
 * @param statements If given, only the foreign keys that these statements may have broken are checked.
 */
export function missingParentsIn(
  connection: Connection,
  statements?: readonly string[],
): MissingParents {
  const isAtRisk =
    statements === undefined || statements.some(mayRemoveTable)
      ? () => true
      : riskOf(connection, statements);
  const parents = connection
    .own(PARENTS)
    .all()
    .map(({ name }) => String(name));
  return new Map(
    parents.map(parent => [parent, childrenByMissingKey(connection, parent, isAtRisk)]),
  );
}

export function missingKeysOf(connection: Connection, parent: string): Set<string> {
  return new Set(childrenByMissingKey(connection, parent, () => true).keys());
}

export function hasOrphans(all: MissingParents): boolean {
  return all.values().some(children => children.size > 0);
}

/** Throws if a row refers to a missing parent to which none referred before. So old orphans may stay, and may be copied. */
export function checkNoNewOrphans(
  now: MissingParents,
  before: MissingParents,
  hasKeysOff: boolean,
): void {
  for (const [parent, children] of now) {
    // A parent with a new name may be one that the transaction has renamed.
    const known = [...before].filter(
      ([old]) => old === parent || !(before.has(parent) || now.has(old)),
    );
    const added = children.entries().find(([key]) => !known.some(([, old]) => old.has(key)));
    if (added === undefined) continue;
    const error = orphansError(added[1], parent, hasKeysOff);
    error.message += '. Delete or correct the child rows first, or in the same transaction';
    throw error;
  }
}

function childrenByMissingKey(
  connection: Connection,
  parent: string,
  isAtRisk: (key: Key) => boolean,
): Map<string, string> {
  const exists = hasTable(connection, parent);
  const children = new Map<string, string>();
  for (const columns of keysTo(connection, parent).filter(columns => columns.some(isAtRisk)))
    for (const key of missingKeys(connection, columns, exists)) children.set(key, columns[0].child);
  return children;
}

/** The keys are the same for a number and its text, because a rebuild may change the type. */
function missingKeys(
  connection: Connection,
  columns: readonly Key[],
  hasParent: boolean,
): string[] {
  const { child, parent } = columns[0]!;
  const own = columns.map(({ childColumn }) => `c.${quoted(childColumn)}`);
  // As in SQLite's own check, only the parent's affinity and collation count.
  const matches = columns.map(({ parentColumn }, i) => `p.${quoted(parentColumn)} = +${own[i]}`);
  const join = hasParent
    ? `LEFT JOIN ${quoted(parent)} p ON ${matches.join(' AND ')} WHERE p.${quoted(columns[0]!.parentColumn)} IS NULL AND`
    : 'WHERE';
  const key = own.map(column => `hex(${column})`).join(" || ' ' || ");
  const list = `SELECT json_group_array(DISTINCT ${key}) AS n FROM ${quoted(child)} c
    ${join} ${own.map(column => `${column} NOT NULL`).join(' AND ')}`;
  return JSON.parse(String(firstValue(connection, list, []) ?? '[]'));
}

/** Spares a migration that updates its rows one by one from reading whole tables at each commit. */
function riskOf(connection: Connection, statements: readonly string[]): (key: Key) => boolean {
  const { SQLITE_DELETE, SQLITE_UPDATE, SQLITE_INSERT } = sqlite().constants;
  const writes = new Set<string>();
  for (const sql of statements)
    for (const [code, table, column] of connection.actionsOf(sql) ?? []) {
      if (code !== SQLITE_INSERT && code !== SQLITE_UPDATE && code !== SQLITE_DELETE) continue;
      writes.add(`${code} ${table} ${code === SQLITE_UPDATE ? column : ''}`.toLowerCase());
      const definitions = connection.own(DEFINITIONS).all(table);
      const texts = [sql, ...definitions.map(row => String(row['sql']))];
      if (texts.some(text => isIndirect(keywordsIn(text)))) return () => true;
    }
  const has = (code: number | undefined, table: string, column = '') =>
    writes.has(`${code} ${table} ${column}`.toLowerCase());
  const updates = (table: string, column: string) =>
    has(SQLITE_UPDATE, table, column) || has(SQLITE_UPDATE, table, 'rowid');
  return ({ child, childColumn, parent, parentColumn }) =>
    has(SQLITE_INSERT, child) ||
    has(SQLITE_DELETE, parent) ||
    updates(child, childColumn) ||
    updates(parent, parentColumn);
}

/** The authorizer reports neither the deletions of REPLACE nor the changes of generated columns. */
function isIndirect(keywords: string): boolean {
  return REPLACES.test(keywords) || GENERATED.test(keywords);
}
