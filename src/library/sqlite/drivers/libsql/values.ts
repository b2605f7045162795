// Converts the statements and results of libSQL's client.

import type { SqlValue } from '../../database.ts';
import { type Query, queryOf } from '../../engine/query.ts';
import type { Answer } from './session.ts';
import { parametersFor } from './sql-text.ts';
import type { Arguments, BatchStatement, IntMode, LibsqlRow, ResultSet, Value } from './types.ts';

const NO_NAMES: ReadonlyMap<string, SqlValue> = new Map();

export function queryFor(statement: BatchStatement, given?: Arguments): Query {
  if (Array.isArray(statement)) return queryFor(...statement);
  const { sql, args } =
    typeof statement === 'string' ? { sql: statement, args: given } : (statement ?? {});
  if (typeof sql !== 'string')
    throw new TypeError('a statement must be a string, or { sql, args }.');
  if (Array.isArray(args))
    return queryOf(sql, parametersFor(sql, [...args].map(sqlValueOf), NO_NAMES), 'arrays');
  const named = new Map(
    Object.entries(args ?? {}).map(([name, value]) => [name, sqlValueOf(value)]),
  );
  return queryOf(sql, parametersFor(sql, [], named), 'arrays');
}

function sqlValueOf(value: unknown): SqlValue {
  if (value === null || typeof value === 'string' || ArrayBuffer.isView(value))
    return value as SqlValue;
  if (typeof value === 'boolean') return BigInt(value);
  if (typeof value === 'number' || typeof value === 'bigint') {
    if (typeof value === 'number' ? Number.isFinite(value) : BigInt.asIntN(64, value) === value)
      return value;
    throw new RangeError('an argument of SQL must be a finite number, or an integer of 64 bits.');
  }
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  if (kind === 'Date') return sqlValueOf(Number(value));
  if (kind === 'ArrayBuffer') return new Uint8Array(value as ArrayBuffer);
  throw new TypeError(
    `an argument of SQL must be a string, number, bigint, boolean, Date, bytes or null, but one is ${kind}.`,
  );
}

export class Results implements ResultSet {
  columns: string[];
  columnTypes: string[];
  rows: LibsqlRow[];
  rowsAffected: number;
  lastInsertRowid: bigint | undefined;

  constructor({ columns, rows, changes, rowId }: Answer, intMode: IntMode) {
    this.columns = columns.map(({ name }) => name);
    this.columnTypes = columns.map(({ type }) => type ?? '');
    this.rows = rows.map(cells => rowOf(this.columns, cells, intMode));
    this.rowsAffected = changes;
    this.lastInsertRowid = rowId;
  }

  toJSON(): unknown {
    const rows = this.rows.map(row => Array.from(row, jsonOf));
    return { ...this, rows, lastInsertRowid: jsonOf(this.lastInsertRowid ?? null) };
  }
}

/** Only the names are enumerable. A position, `length` and the first column of a name take precedence. */
function rowOf(names: readonly string[], cells: readonly SqlValue[], intMode: IntMode): LibsqlRow {
  const row = Object.defineProperty({} as Record<string, Value>, 'length', { value: cells.length });
  for (const [at, name] of names.entries()) {
    const value = cellOf(cells[at]!, intMode);
    Object.defineProperty(row, at, { value });
    // An assignment is faster, but would call an inherited setter.
    if (!(name in row)) row[name] = value;
    else if (!Object.hasOwn(row, name))
      Object.defineProperty(row, name, {
        value,
        writable: true,
        enumerable: true,
        configurable: true,
      });
  }
  return row as LibsqlRow;
}

function cellOf(value: SqlValue, intMode: IntMode): Value {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value).buffer;
  if (typeof value !== 'bigint' || intMode === 'bigint') return value;
  if (intMode === 'string') return String(value);
  if (Number.isSafeInteger(Number(value))) return Number(value);
  throw new RangeError(
    "an integer of the result is beyond 2^53. Set intMode to 'bigint' or 'string'.",
  );
}

function jsonOf(value: Value): unknown {
  if (value instanceof ArrayBuffer) return Buffer.from(value).toString('base64');
  return typeof value === 'bigint' ? String(value) : value;
}
