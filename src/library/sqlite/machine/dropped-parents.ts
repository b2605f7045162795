// With foreign keys on, DROP TABLE runs the ON DELETE actions. So a rebuild that has not turned them off loses child rows.

import { invalid } from '../../../core/base/check-options.ts';
import type { Connection } from '../engine/connection.ts';
import { quoted } from '../sql/tokens.ts';
import { count, KEYS_TO, type Key } from './key-actions.ts';

export interface ChildRows extends Key {
  readonly rows: number;
}

/** The rows of other tables that a drop of this one would delete or change. */
export function childRowsOf(connection: Connection, table: string): ChildRows[] {
  return (connection.own(KEYS_TO).all(table) as unknown as Key[])
    .filter(({ child, onDelete }) => onDelete && child !== table)
    .map(key => ({ ...key, rows: countChildren(connection, key) }))
    .filter(({ rows }) => rows > 0 && hasRows(connection, table));
}

export function cascadeText({ parent, child }: Key): string {
  return `DROP TABLE ${parent} deletes or changes the rows of ${child} that refer to it`;
}

export function refusedDropError(key: Key): Error {
  return new Error(
    `${cascadeText(key)}, so it is refused. Rebuild a table with migrate(), or with PRAGMA foreign_keys = OFF before any BEGIN, over HTTP in the same executeMultiple(). To lose the rows, run DELETE FROM ${key.parent} first.`,
  );
}

/** Throws if a dropped table is back with rows, and its child rows are not. */
export function checkRebuilds(connection: Connection, before: readonly ChildRows[]): void {
  const lost = before.find(
    key => hasRows(connection, key.parent) && countChildren(connection, key) < key.rows,
  );
  if (lost === undefined) return;
  throw invalid(
    `the transaction has changed nothing, because ${cascadeText(lost)}. To rebuild a table, run PRAGMA foreign_keys = OFF in the same transaction or migration.`,
  );
}

function hasRows(connection: Connection, table: string): boolean {
  return count(connection, `SELECT 1 AS n FROM ${quoted(table)}`) > 0;
}

function countChildren(connection: Connection, { child, childColumn }: Key): number {
  return count(connection, `SELECT count(${quoted(childColumn)}) AS n FROM ${quoted(child)}`);
}
