// Tells the rebuild of a table from its replacement. Both drop the table and bring rows with the old keys back, but a rebuild
// has copied those rows to another table before.

import type { Connection } from '../engine/connection.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { quoted, tokensOf, unquoted } from '../sql/tokens.ts';
import { count } from './key-actions.ts';
import {
  columnsOf,
  folded,
  isAmongKeys,
  keyTextOf,
  listOf,
  type ParentKey,
  primaryKeyOf,
  valuesOf,
} from './parent-keys.ts';

const OTHER_TABLES = `SELECT name FROM sqlite_schema
  WHERE type = 'table' AND rootpage > 0 AND name <> ? COLLATE NOCASE AND name NOT GLOB 'sqlite_*' AND name <> '${RECORDS_TABLE}'`;

/** For each table that a migration has inserted into, the names that all those statements have selected from. */
export type Fills = Map<string, ReadonlySet<string>>;

interface Copy {
  readonly table: string;
  /** The condition that its row `c` is a copy of the parent's row `p`. */
  readonly matches: string;
  /** Whether each key occurs only once in it. */
  readonly isUnique: boolean;
}

/** The words and names of a statement that has a SELECT. Empty for any other. */
export function selectedNames(sql: string): ReadonlySet<string> {
  if (!/SELECT/i.test(sql)) return new Set();
  const tokens = tokensOf(sql);
  const from = tokens.findIndex(({ key }) => key === 'SELECT');
  return new Set(from < 0 ? [] : tokens.slice(from).map(token => folded(unquoted(token))));
}

/**
 * Finds the tables that may hold copies of the parent's rows. A table that was filled from the parent's key needs only that
 * key, because a rebuild may change every value. In any other table, half of a row's values must be equal too.
 *
 * @param fills Null to go by the values alone.
 */
export function copiesOf(connection: Connection, key: ParentKey, fills: Fills | null): Copy[] {
  const others = columnsOf(connection, key.parent).filter(one => !key.columns.includes(one));
  const tables = connection.own(OTHER_TABLES).all(key.parent);
  return tables.flatMap(({ name }) => {
    const table = folded(String(name));
    const columns = columnsOf(connection, table);
    const hasNames = key.columns.every(one => columns.includes(one));
    const primaryKey = primaryKeyOf(connection, table);
    const own = hasNames ? key.columns : primaryKey;
    const isUnique = `${own}` === `${primaryKey}`;
    if (own.length !== key.columns.length) return [];
    const sameKey = key.columns.map((one, i) => `p.${quoted(one)} = +c.${quoted(own[i]!)}`);
    const common = others.filter(one => columns.includes(one));
    const isAlike = 2 * common.length >= others.length;
    // A migrator that continues after a crash has filled the table in an earlier process.
    const isNamedAsCopy = fills?.has(table) === false && isAlike && table.includes(key.parent);
    if (isNamedAsCopy || selectsKey(key, fills?.get(table)))
      return { table, isUnique, matches: sameKey.join(' AND ') };
    if (common.length === 0 || !isAlike) return [];
    const equal = common.map(one => `(p.${quoted(one)} IS c.${quoted(one)})`).join(' + ');
    const matches = [...sameKey, `2 * (${equal}) >= ${others.length}`].join(' AND ');
    const any = `SELECT 1 AS n FROM ${quoted(table)} c JOIN ${quoted(key.parent)} p ON ${matches}`;
    return count(connection, any) > 0 ? { table, isUnique, matches } : [];
  });
}

/** The parent's keys whose rows are in none of the copies. Without `among`, all keys count. */
export function uncopiedKeys(
  connection: Connection,
  key: ParentKey,
  copies: readonly Copy[],
  among?: readonly string[],
): string[] {
  const own = key.columns.map(one => `p.${quoted(one)}`);
  const from = `${quoted(key.parent)} p`;
  // The usual rebuild copies every row, and counting is much faster than EXCEPT.
  const isComplete = ({ table, matches, isUnique }: Copy) =>
    isUnique &&
    count(
      connection,
      `SELECT count(*) = (SELECT count(*) FROM ${from}) AS n FROM ${quoted(table)} c JOIN ${from} ON ${matches}`,
    ) > 0;
  if (among === undefined && copies.some(isComplete)) return [];
  const copied = copies.map(
    ({ table, matches }) =>
      `EXCEPT SELECT ${own} FROM ${quoted(table)} c JOIN ${from} ON ${matches}`,
  );
  const where = among === undefined ? '' : `WHERE ${isAmongKeys('p', key.columns, key)}`;
  const sql = `SELECT ${keyTextOf('p', key.columns)} AS n FROM (SELECT ${own} FROM ${from} ${where} ${copied.join(' ')}) p`;
  return valuesOf(connection, sql, ...(among === undefined ? [] : [listOf(among)]));
}

function selectsKey({ parent, columns }: ParentKey, names?: ReadonlySet<string>): boolean {
  return names?.has(parent) === true && ['*', 'rowid', ...columns].some(one => names.has(one));
}
