// Converts a statement and its arguments, in the forms that libSQL's client takes, to a query.

import type { SqlValue } from '../../database.ts';
import { type Query, queryOf } from '../../engine/query.ts';
import { parametersFor } from './sql-text.ts';

export type Value = null | string | number | bigint | ArrayBuffer;
type Argument = Value | boolean | Uint8Array | Date;
export type Arguments = Argument[] | Record<string, Argument>;
export type LibsqlStatement = string | { sql: string; args?: Arguments };
export type BatchStatement = LibsqlStatement | [string, Arguments?];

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

export function sqlValueOf(value: unknown): SqlValue {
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
