// One statement of sqliteDatabase() with its parameters, and its result. Integers are numbers, or BigInts beyond 2^53.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Row, SqlParameters, SqlValue } from '../database.ts';
import type { NativeStatement } from '../native.ts';
import { kindOf, loggedTextOf, type StatementKind } from '../sql/statements.ts';
import { tuningOf } from '../sql/tuning.ts';
import type { Connection } from './connection.ts';
import { bindable } from './guarded-database.ts';

export interface Query {
  readonly sql: string;
  readonly parameters: SqlParameters;
  readonly kind: StatementKind;
  /** The form of the rows. With `none` they are left out. */
  readonly shape: 'objects' | 'arrays' | 'none';
  readonly isFirstOnly?: boolean;
  /** For a read of arrays: the first row has the names of the columns. */
  readonly hasHeader?: boolean;
  /** The result has `columns`, and all its integers are BigInts. */
  readonly isTyped?: boolean;
  /** For the kind `read`: the statement does not run, and the result has only its `columns`. */
  readonly isDescription?: boolean | undefined;
  /** Only for rows of arrays. */
  readonly budget?: Budget | undefined;
  /**
   * A session's foreign_keys. `on` refuses a DROP TABLE that cascades. `unchecked` is `off` for a statement outside a
   * transaction, which may leave rows without a parent unless a migrator sends it.
   */
  readonly keys?: 'on' | 'off' | 'unchecked' | undefined;
  /** Set if the session has PRAGMA legacy_alter_table on. */
  readonly hasLegacyAlter?: boolean | undefined;
  /** For a statement that is repeated: its count at the first run. Only `changes` of the result is then needed. */
  readonly expected?: number;
}

export function hasKeysOff({ keys }: Query): boolean {
  return keys === 'off' || keys === 'unchecked';
}

export interface Budget {
  /** The size that the rows may still have. A statement lowers it, or fails. */
  bytes: number;
  /** The size of a value, without its text or bytes. */
  readonly cellBytes: number;
  /** A statement does not fail, but returns the rows that fit and leaves `bytes` negative. */
  readonly cutsOff?: boolean;
}

export interface Column {
  readonly name: string;
  /** The declared type; null for an expression. */
  readonly type: string | null;
}

export interface Result {
  /** Null if the statement has no columns. */
  readonly rows: (Row | SqlValue[])[] | null;
  readonly columns?: readonly Column[];
  readonly changes: number;
  readonly lastInsertRowid: number | bigint;
}

/** The size of a value in JSON, without its text or bytes. */
export const CELL_BYTES = 32;
/** Up to this many, an array of the rows is cheaper than an iterator. */
const FEW_ROWS = 8;

export const NO_RESULT: Result = { rows: null, changes: 0, lastInsertRowid: 0 };

/** Creates a query. It copies the bytes of the parameters, because the caller may reuse a buffer before the commit. */
export function queryOf(
  sql: string,
  given: readonly unknown[],
  shape: Query['shape'],
  isFirstOnly = false,
): Query {
  const parameters = bindable([...given] as SqlParameters, copyOf);
  const kind = kindOf(sql);
  const query = { sql: loggedTextOf(sql, kind), parameters, kind, shape, isFirstOnly };
  const tuning = kind === 'change' ? null : tuningOf(sql);
  return tuning === null ? query : { ...query, ...tuning };
}

function copyOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength).slice();
}

/**
 * Runs a query on a connection. A statement that writes takes the same steps whatever its shape, so that it has the same
 * effect on every node.
 */
export function runQuery(connection: Connection, query: Query): Result {
  return query.kind === 'read'
    ? connection.asRead(() => resultOf(connection, query))
    : resultOf(connection, query);
}

function resultOf(connection: Connection, query: Query): Result {
  const { sql, parameters, kind, shape, expected } = query;
  if (query.isDescription) return { ...NO_RESULT, columns: connection.columnsOf(sql) };
  return connection.runAsUser(sql, parameters, prepared => {
    const statement = prepared.withOptions(true, true);
    if (!prepared.hasColumns) {
      const { changes, lastInsertRowid } = statement.run(...parameters);
      // After other statements, SQLite still has the count of the last change.
      const count = kind === 'change' ? Number(changes) : 0;
      return { rows: null, changes: count, lastInsertRowid: exact(lastInsertRowid) };
    }
    if (expected !== undefined && kind === 'change' && expected >= 0 && expected <= FEW_ROWS)
      return { rows: null, changes: statement.all(...parameters).length, lastInsertRowid: 0 };
    const cells = (shape === 'none' ? [] : rowsOf(statement, query)) as unknown as SqlValue[][];
    const count = shape === 'none' ? countRows(statement, parameters) : cells.length;
    const { columns } = prepared;
    if (query.hasHeader) cells.unshift(columns.map(({ name }) => name));
    const changes = kind === 'change' ? count : 0;
    const lastInsertRowid = kind === 'change' ? exact(connection.lastRowId()) : 0;
    if (query.isTyped) return { rows: cells, changes, lastInsertRowid, columns };
    const rows = cells.map(row => (shape === 'objects' ? objectOf(columns, row) : row.map(exact)));
    return { rows, changes, lastInsertRowid };
  });
}

/** Keeps no row, because every node repeats a statement that may return a whole table. */
function countRows(statement: NativeStatement, parameters: SqlParameters): number {
  const rows = statement.iterate(...parameters);
  try {
    let count = 0;
    while (!rows.next().done) count += 1;
    return count;
  } finally {
    rows.return?.();
  }
}

function rowsOf(statement: NativeStatement, query: Query): Row[] {
  const { kind, isFirstOnly, parameters, budget } = query;
  if (budget !== undefined) return rowsWithin(budget, statement.iterate(...parameters));
  if (kind !== 'read' || !isFirstOnly) return statement.all(...parameters);
  const row = statement.get(...parameters);
  return row === undefined ? [] : [row];
}

function rowsWithin(budget: Budget, source: IterableIterator<Row>): Row[] {
  const rows: Row[] = [];
  let left = budget.bytes;
  try {
    for (const row of source) {
      for (const cell of Object.values(row))
        left -= budget.cellBytes + ((cell as string | null)?.length ?? 0);
      if (left < 0 && budget.cutsOff) break;
      if (left < 0) throw overBudgetError(budget.bytes);
      rows.push(row);
    }
  } finally {
    // A loop does not close an iterator that throws, and the statement's next run would then fail with this run's error.
    source.return?.();
  }
  budget.bytes = left;
  return rows;
}

export function overBudgetError(bytes: number): KontikiError {
  const text = `the rows exceed the ${bytes} bytes that are left for this response. Select fewer rows at a time.`;
  return new KontikiError('TOO_LARGE', 'not-applied', text);
}

/** Faster than the objects of `node:sqlite`, which would need a copy with the usual prototype. */
function objectOf(columns: readonly Column[], cells: readonly SqlValue[]): Row {
  let row: Row = {};
  for (let i = 0; i < columns.length; i++) {
    const { name } = columns[i]!;
    // An assignment would set the prototype.
    if (name === '__proto__') row = { ...row, [name]: exact(cells[i]!) };
    else row[name] = exact(cells[i]!);
  }
  return row;
}

/** Copies a row, with numbers for the BigInts that fit one. An object also gets the usual prototype. */
export function exactRow(given: Row | SqlValue[]): Row | SqlValue[] {
  if (Array.isArray(given)) return given.map(exact);
  const row = { ...given };
  for (const name in row) if (typeof row[name] === 'bigint') row[name] = exact(row[name]);
  return row;
}

export function exact<T>(value: T): T | number {
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
