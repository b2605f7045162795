// The parameters, rows and errors of the package `sqlite3`.

import type { Row, SqlValue } from '../../database.ts';
import { exact, type Query, queryOf } from '../../engine/query.ts';
import { sqlValueOf } from '../session/arguments.ts';
import { LibsqlError } from '../session/errors.ts';
import type { Answer } from '../session/session.ts';
import { parametersFor } from '../session/sql-text.ts';

/** The highest parameter number of SQLite. */
const POSITION_MAX = 32_766;

/** SQLite gets a BigInt as an integer, and a number as a float. As a float, 7 would be stored in a TEXT column as '7.0'. */
function bind(value: unknown = null): SqlValue {
  return Number.isSafeInteger(value) ? BigInt(value as number) : sqlValueOf(value);
}

/**
 * Creates a query from the arguments of a `sqlite3` call.
 * @param parameters The values themselves, or first an array or object of them. An object's keys are names, or positions from 1.
 */
export function queryWith(sql: string, parameters: readonly unknown[]): Query {
  if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
  const first = parameters.length <= 1 && parameters[0] === undefined ? [] : parameters[0];
  const named = new Map<string, SqlValue>();
  let values: readonly unknown[] = Array.isArray(first) ? first : parameters;
  if (Object.prototype.toString.call(first) === '[object Object]') {
    const byPosition: unknown[] = [];
    for (const [key, value] of Object.entries(first!)) {
      if (/^[1-9]\d*$/.test(key) && Number(key) <= POSITION_MAX && !isName(key, sql))
        byPosition[Number(key) - 1] = value;
      else named.set(key, bind(value));
    }
    values = byPosition;
  }
  // `sqlite3` skips an undefined value, so one that the statement has no place for is no error.
  const count = values.findLastIndex(value => value !== undefined) + 1;
  const bound = Array.from(values.slice(0, count), value => bind(value));
  return queryOf(sql, parametersFor(sql, bound, named), 'arrays');
}

/**
 * Copies the parameters of a call. A call runs later, and `sqlite3` lets its caller reuse the array or object of parameters,
 * and a Buffer or Date in it.
 */
export function copyOf(parameters: unknown): unknown {
  if (Array.isArray(parameters)) return parameters.map(copyOfValue);
  if (Object.prototype.toString.call(parameters) !== '[object Object]')
    return copyOfValue(parameters);
  return Object.fromEntries(
    Object.entries(parameters!).map(([key, value]) => [key, copyOfValue(value)]),
  );
}

function copyOfValue(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value);
  return value instanceof Date ? new Date(value) : value;
}

/** A name may be given without its prefix, as 1 for $1. */
function isName(digits: string, sql: string): boolean {
  return new RegExp(`[?:@$]${digits}\\b`).test(sql);
}

/** Converts a result to the rows of `sqlite3`. An integer becomes a number, or a BigInt beyond 2^53. */
export function rowsOf({ columns, rows }: Answer): Row[] {
  const cellOf = (value: SqlValue) =>
    ArrayBuffer.isView(value) ? Buffer.from(value) : exact(value);
  return rows.map(cells =>
    Object.fromEntries(columns.map(({ name }, at) => [name, cellOf(cells[at]!)])),
  );
}

export function withErrno(error: unknown): unknown {
  return error instanceof LibsqlError && error.rawCode
    ? Object.assign(error, { errno: error.rawCode & 0xff })
    : error;
}
