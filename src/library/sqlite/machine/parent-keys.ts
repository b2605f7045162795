// Queries on sets of a parent table's keys. A key is a JSON array with one value for each column, and a BLOB is `["hex"]`.

import type { Connection } from '../engine/connection.ts';
import { quoted } from '../sql/tokens.ts';
import { type Columns, firstValue, keysTo } from './key-actions.ts';

const COLUMNS = 'SELECT name, pk FROM pragma_table_xinfo(?) ORDER BY cid';
const STORED_COLUMNS = 'SELECT name FROM pragma_table_info(?) ORDER BY cid';
const NAMED_COLUMNS = `SELECT k."to" AS n FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
  WHERE t.type = 'table' AND k."table" = ? COLLATE NOCASE AND k."to" NOT NULL`;
const COLLATION = `SELECT x.coll AS n FROM pragma_index_list(?1) l, pragma_index_xinfo(l.name) x
  WHERE l."unique" AND x.key AND x.name = ?2 COLLATE NOCASE ORDER BY l.origin = 'c'`;

/** The columns of a table to which foreign keys refer. */
export interface ParentKey {
  readonly parent: string;
  readonly columns: readonly string[];
  readonly collations: readonly string[];
}

/** The keys of a table to which foreign keys refer. Leaves out a foreign key whose parent lacks its columns. */
export function parentKeysOf(connection: Connection, parent: string): ParentKey[] {
  const foreignKeys = keysTo(connection, parent);
  if (foreignKeys.length === 0) return [];
  const existing = columnsOf(connection, parent);
  const lists = new Map(foreignKeys.map(parentColumnsOf).map(list => [list.join('\0'), list]));
  const collationOf = (column: string) =>
    String(firstValue(connection, COLLATION, [parent, column]) ?? 'BINARY');
  return [...lists.values()]
    .filter(columns => columns.every(one => existing.includes(one)))
    .map(columns => ({ parent, columns, collations: columns.map(collationOf) }));
}

/** The key of a dropped parent in the table that takes its place. A foreign key without columns refers to the new primary key. */
export function keyWithin(connection: Connection, table: string, key: ParentKey): ParentKey {
  const named = valuesOf(connection, NAMED_COLUMNS, key.parent).map(folded);
  const columns = primaryKeyOf(connection, table);
  const isNamed = key.columns.every(one => named.includes(one));
  return isNamed || columns.length !== key.columns.length ? key : { ...key, columns };
}

export function parentColumnsOf(foreignKey: Columns): string[] {
  return foreignKey.map(({ parentColumn }) => folded(parentColumn));
}

/**
 * The foreign keys that refer to a parent key. While the parent's table is missing, a foreign key to its primary key names
 * no column.
 */
export function foreignKeysTo(connection: Connection, { parent, columns }: ParentKey): Columns[] {
  return keysTo(connection, parent).filter(
    one =>
      one.length === columns.length &&
      parentColumnsOf(one).every((column, i) => column === '' || column === columns[i]),
  );
}

export function columnsOf(connection: Connection, table: string): string[] {
  return (connection.own(COLUMNS).all(table) as { name: string }[]).map(({ name }) => folded(name));
}

/** The names of a table's columns, without the generated ones. */
export function storedColumnsOf(connection: Connection, table: string): string[] {
  const all = connection.own(STORED_COLUMNS).all(table) as { name: string }[];
  return all.map(({ name }) => folded(name));
}

/** The columns of a table's primary key, in the order of a foreign key's columns, as keysTo() gives them. */
export function primaryKeyOf(connection: Connection, table: string): string[] {
  const all = connection.own(COLUMNS).all(table) as { name: string; pk: number }[];
  const sorted = all.filter(({ pk }) => pk > 0).sort((a, b) => b.pk - a.pk);
  return sorted.map(({ name }) => folded(name));
}

/** A name with its ASCII letters in lower case. SQLite ignores the case of a name only for ASCII letters. */
export function folded(name: string): string {
  return name.replace(/[A-Z]+/g, letters => letters.toLowerCase());
}

export function keyTextOf(alias: string, columns: readonly string[]): string {
  const values = columns
    .map(column => `${alias}.${quoted(column)}`)
    .map(value => `iif(typeof(${value}) = 'blob', json_array(hex(${value})), ${value})`);
  return `json_array(${values})`;
}

/** A form of a key that is the same for a number and its text, because a rebuild may change the type. */
export function idOf(key: string): string {
  return key.includes('"') ? key.replace(/(?<=[[,])"(-?\d+)"(?=[,\]])/g, '$1') : key;
}

export function isSameKey(one: ParentKey, other: ParentKey): boolean {
  return one.parent === other.parent && isSameList(one.columns, other.columns);
}

export function isSameList(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name, i) => name === other[i]);
}

/**
 * The condition that the columns have one of the keys in the parameter `?1`. It compares as a foreign key does, so a
 * column without a type matches a number with its text too.
 */
export function isAmongKeys(
  alias: string,
  columns: readonly string[],
  { collations }: ParentKey,
): string {
  const own = columns.map((one, i) => `${alias}.${quoted(one)} COLLATE ${quoted(collations[i]!)}`);
  const values = columns.map(
    (_, i) =>
      `iif(json_type(value, '$[${i}]') = 'array', unhex(value ->> '$[${i}][0]'), value ->> ${i})`,
  );
  const texts = values.map(value => `${value} || ''`);
  return `(${own}) IN (SELECT ${values} FROM json_each(?1) UNION ALL SELECT ${texts} FROM json_each(?1))`;
}

export function listOf(keys: Iterable<string>): string {
  return `[${[...keys]}]`;
}

/** Returns the values of the column `n`. */
export function valuesOf(connection: Connection, sql: string, ...values: string[]): string[] {
  return (connection.native.prepare(sql).all(...values) as { n: string }[]).map(({ n }) => n);
}

/** Those of the keys to which rows refer through this foreign key. */
export function referencedKeys(
  connection: Connection,
  key: ParentKey,
  foreignKey: Columns,
  list: string,
): string[] {
  const columns = foreignKey.map(({ childColumn }) => childColumn);
  const sql = `SELECT DISTINCT ${keyTextOf('c', columns)} AS n FROM ${quoted(foreignKey[0].child)} c
    WHERE ${isAmongKeys('c', columns, key)}`;
  return valuesOf(connection, sql, list);
}
