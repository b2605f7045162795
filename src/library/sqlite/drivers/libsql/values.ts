// Converts the results of a session for libSQL's client.

import type { SqlValue } from '../../database.ts';
import type { Value } from '../session/arguments.ts';
import type { Answer } from '../session/session.ts';
import type { IntMode, LibsqlRow, ResultSet } from './types.ts';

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

/** Builds a row in which only the column names are enumerable. If names collide, a position, `length` and the first column win. */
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
