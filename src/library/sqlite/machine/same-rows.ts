// Decides by their values whether the row that has a key now is the row that had it before.

import { hash } from 'node:crypto';
import type { Connection } from '../engine/connection.ts';
import { quoted } from '../sql/tokens.ts';
import { folded, keyTextOf, type ParentKey, primaryKeyOf, storedColumnsOf } from './parent-keys.ts';

const UNIQUE_COLUMNS = `SELECT min(x.name) AS name FROM pragma_index_list(?) l, pragma_index_info(l.name) x
  WHERE l."unique" AND NOT l.partial GROUP BY l.name HAVING count(*) = 1`;
/** The rows that show which columns tell a table's rows apart. */
const SAMPLE_ROWS = 1000;
/** In a smaller table, a column such as a role may differ in all rows by chance. */
const CONCLUSIVE_ROWS_MIN = 10;
/** Longer values are compared by their digest, which bounds the memory for a row. */
const VALUE_LENGTH_MAX = 40;
const COMPACT_LENGTH_MAX = 400;
/** Below SQLite's limit for the arguments of a function. */
const ARGUMENTS_MAX = 500;

type Value = string | null;

const EMPTY_VALUES: ReadonlySet<Value> = new Set([null, '']);

export interface Row {
  /** As keyTextOf() writes it. */
  readonly key: string;
  /** As valuesTextOf() writes them. */
  readonly values: string;
}

/** The columns of a table, without a key to which children refer. */
export interface Layout {
  readonly columns: readonly string[];
  readonly unique: readonly string[];
  readonly primary: readonly string[];
}

/** A column that tells the rows of a dropped table apart, except for its `shared` values. */
interface Identifier {
  readonly position: number;
  readonly shared: ReadonlySet<Value>;
  /** Whether one equal value proves that two rows are the same. */
  readonly isConclusive: boolean;
}

export interface Shape {
  readonly columns: readonly string[];
  /** Without any, only an unchanged row is the same row. */
  readonly identifiers: readonly Identifier[];
}

export interface Pair {
  readonly shape: Shape;
  readonly before: string;
  readonly now: string;
}

export function valueColumnsOf(
  connection: Connection,
  table: string,
  key: readonly string[],
): string[] {
  return storedColumnsOf(connection, table).filter(one => !key.includes(one));
}

export function layoutOf(connection: Connection, table: string, key: readonly string[]): Layout {
  const unique = connection.own(UNIQUE_COLUMNS).all(table);
  return {
    columns: valueColumnsOf(connection, table, key),
    unique: unique.map(({ name }) => folded(String(name))),
    primary: primaryKeyOf(connection, table),
  };
}

/**
 * An SQL expression for a row's values as one text. It ignores the type, outer spaces and the case of ASCII letters. The
 * case of other letters depends on the version of Node.
 */
export function valuesTextOf(alias: string, columns: readonly string[]): string {
  const values = columns
    .map(column => `${alias}.${quoted(column)}`)
    .map(value => `iif(typeof(${value}) = 'blob', hex(${value}), lower(trim(${value})))`);
  const parts = Array.from({ length: Math.ceil(values.length / ARGUMENTS_MAX) }, (_, i) =>
    values.slice(i * ARGUMENTS_MAX, (i + 1) * ARGUMENTS_MAX),
  );
  return `json_array(${parts.map(part => `json_array(${part})`)})`;
}

export function compact(values: string): string {
  return values.length > COMPACT_LENGTH_MAX ? JSON.stringify(parse(values)) : values;
}

/**
 * Reads the keys and values of a table's rows.
 * @param rest The end of the query, in which the table is `p`.
 */
export function readRows(
  connection: Connection,
  table: string,
  key: readonly string[],
  columns: readonly string[],
  rest: string,
  ...parameters: string[]
): Row[] {
  const statement = connection.native.prepare(
    `SELECT ${keyTextOf('p', key)}, ${valuesTextOf('p', columns)} FROM ${quoted(table)} p ${rest}`,
  );
  statement.setReturnArrays(true);
  return Array.from(statement.iterate(...parameters), row => ({
    key: row[0] as string,
    values: compact(row[1] as string),
  }));
}

/**
 * Finds the columns that identify the rows of a dropped table.
 * @param rows All rows of a dropped table, in the order of their keys.
 */
export function shapeOf({ columns, unique, primary }: Layout, rows: readonly Row[]): Shape {
  const sample = rows.slice(0, SAMPLE_ROWS).map(({ values }) => parse(values));
  const identifiers = columns.flatMap((column, position) => {
    const seen = new Set<Value>();
    const shared = new Set(EMPTY_VALUES);
    for (const row of sample) (seen.has(row[position]!) ? shared : seen).add(row[position]!);
    const isUnique = unique.includes(column);
    const mostlyDiffers = 2 * seen.difference(shared).size > sample.length;
    // A primary key identifies no row here, because a new row can get the number of a deleted one.
    if (primary.includes(column) || !(isUnique || mostlyDiffers)) return [];
    return { position, shared, isConclusive: isUnique || sample.length >= CONCLUSIVE_ROWS_MIN };
  });
  return { columns, identifiers };
}

/**
 * Returns a function that gives a sufficient condition in SQL that the row `c` of a table with these columns is the row `p` of
 * the parent. It gives null if there is none.
 */
export function sameRowCondition(
  connection: Connection,
  { parent, columns: key }: ParentKey,
): (columns: readonly string[]) => string | null {
  const layout = layoutOf(connection, parent, key);
  const first = `ORDER BY ${key.map(one => `p.${quoted(one)}`)} LIMIT ${SAMPLE_ROWS}`;
  const { identifiers } = shapeOf(layout, readRows(connection, parent, key, layout.columns, first));
  const identifying = identifiers
    .filter(({ isConclusive, shared }) => isConclusive && shared.isSubsetOf(EMPTY_VALUES))
    .map(({ position }) => layout.columns[position]!);
  return columns => {
    const kept = identifying.filter(one => columns.includes(one)).map(quoted);
    if (kept.length > 0)
      return kept.map(one => `p.${one} = c.${one} AND p.${one} <> ''`).join(' OR ');
    const hasAll = layout.columns.length > 0 && layout.columns.every(one => columns.includes(one));
    const valuesIn = (alias: string) => valuesTextOf(alias, layout.columns);
    return hasAll ? `${valuesIn('p')} = ${valuesIn('c')}` : null;
  };
}

/**
 * Decides for each pair whether it is one row before and after a rebuild. A row is the same if it is unchanged, or has kept
 * a value that identifies it. If that value is not conclusive, a second row must have kept its value too, and the row may
 * have lost only identifiers that no row has kept, as in the conversion of a column.
 *
 * @param columns The columns of the values in `now`.
 */
export function areSameRows(pairs: readonly Pair[], columns: readonly string[]): boolean[] {
  const keepers = new Map<Identifier, number>();
  const comparers = new Map<Shape, (pair: Pair) => boolean | Comparison>();
  const compared = pairs.map(pair => {
    if (!comparers.has(pair.shape)) comparers.set(pair.shape, comparerOf(pair.shape, columns));
    const result = comparers.get(pair.shape)!(pair);
    if (typeof result !== 'boolean')
      for (const one of result.kept) keepers.set(one, (keepers.get(one) ?? 0) + 1);
    return result;
  });
  return compared.map(result =>
    typeof result === 'boolean'
      ? result
      : result.isUnchanged ||
        result.kept.some(one => one.isConclusive) ||
        (result.kept.some(one => keepers.get(one)! > 1) &&
          !result.lost.some(one => keepers.has(one))),
  );
}

interface Comparison {
  readonly isUnchanged: boolean;
  readonly kept: readonly Identifier[];
  readonly lost: readonly Identifier[];
}

/** The value of a column that is gone counts as kept if any new column has it. The result is a boolean if no other row matters. */
function comparerOf(
  shape: Shape,
  columns: readonly string[],
): (pair: Pair) => boolean | Comparison {
  const added = [...columns.keys()].filter(i => !shape.columns.includes(columns[i]!));
  const places = shape.columns.map(one => (columns.includes(one) ? [columns.indexOf(one)] : added));
  const hasSameColumns = JSON.stringify(shape.columns) === JSON.stringify(columns);
  const isConclusive = shape.identifiers.every(one => one.isConclusive);
  return pair => {
    if (isConclusive && hasSameColumns && pair.before === pair.now) return true;
    const before = parse(pair.before);
    const now = parse(pair.now);
    const isKept = before.map((value, i) => places[i]!.some(place => now[place] === value));
    const isUnchanged = isKept.every(Boolean);
    const own = shape.identifiers.filter(one => !one.shared.has(before[one.position]!));
    const kept = own.filter(one => isKept[one.position]);
    if (isConclusive) return isUnchanged || kept.length > 0;
    return { isUnchanged, kept, lost: own.filter(one => !isKept[one.position]) };
  };
}

function parse(values: string): Value[] {
  return (JSON.parse(values) as Value[][]).flat().map(value => {
    if (value === null) return null;
    if (value.length > VALUE_LENGTH_MAX) return hash('sha1', value, 'base64');
    return value.endsWith('.0') ? value.replace(/^(-?\d+)\.0$/, '$1') : value;
  });
}
