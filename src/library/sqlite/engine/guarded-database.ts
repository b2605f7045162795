// The synchronous database that commands and reads are given, and the check of its parameters.

import type { Database, PrepareOptions, Row, SqlParameters, Statement } from '../database.ts';
import type { Connection } from './connection.ts';
import type { UserStatement } from './user-statement.ts';

/** Runs one of the user's statements. `sql` is its text. */
export type Guard = <T>(sql: string, run: (connection: Connection) => T) => T;

/** The user's view of whichever connection the guard chooses. A statement is prepared when it runs. */
export function guardedDatabase(guard: Guard): Database {
  const prepare = (sql: string, options?: PrepareOptions): Statement => {
    const { returnArrays = false, readBigInts = false } = options ?? {};
    const use = <T>(given: SqlParameters, run: Call<T>): T =>
      guard(sql, connection => {
        const parameters = bindable(given);
        return connection.runAsUser(sql, parameters, one =>
          run(one, parameters, returnArrays, readBigInts),
        );
      });
    return {
      get: (...given) => use(given, getRow),
      all: (...given) => use(given, getRows),
      run: (...given) => use(given, runExactly),
    };
  };
  const exec = (sql: string): void => guard(sql, connection => connection.execAsUser(sql));
  return { prepare: prepare as Database['prepare'], exec };
}

type Call<T> = (
  statement: UserStatement,
  parameters: SqlParameters,
  returnArrays: boolean,
  readBigInts: boolean,
) => T;

const getRow: Call<Row | undefined> = (statement, parameters, returnArrays, readBigInts) =>
  statement.withOptions(returnArrays, readBigInts).get(...parameters);

const getRows: Call<Row[]> = (statement, parameters, returnArrays, readBigInts) =>
  statement.withOptions(returnArrays, readBigInts).all(...parameters);

/** By default `node:sqlite` rounds a row id above 2^53, or throws. */
function runExactly(
  statement: UserStatement,
  parameters: SqlParameters,
): ReturnType<Statement['run']> {
  const { changes, lastInsertRowid } = statement.withOptions(false, true).run(...parameters);
  const id = Number(lastInsertRowid);
  return {
    changes: Number(changes),
    lastInsertRowid: Number.isSafeInteger(id) ? id : lastInsertRowid,
  };
}

/**
 * Converts parameters to values that `node:sqlite` binds alike in all versions. `node:sqlite` takes a Date in first place
 * for named parameters, and its versions differ in what else they accept.
 */
export function bindable(parameters: SqlParameters, bytesOf?: BytesOf): SqlParameters {
  if (parameters.every(isBindable)) return parameters;
  return parameters.map((value: unknown, i) => {
    if (i > 0 || Object.prototype.toString.call(value) !== '[object Object]')
      return sqlValueOf(value, bytesOf);
    return Object.fromEntries(
      Object.entries(value as object).map(([k, v]) => [k, sqlValueOf(v, bytesOf)]),
    );
  }) as SqlParameters;
}

type BytesOf = (view: ArrayBufferView) => Uint8Array;

function isBindable(value: unknown): boolean {
  const type = typeof value;
  return type === 'number' || type === 'string' || type === 'bigint' || value === null;
}

function sqlValueOf(value: unknown, bytesOf?: BytesOf): unknown {
  if (isBindable(value)) return value;
  if (typeof value === 'boolean') return Number(value);
  if (ArrayBuffer.isView(value)) return bytesOf?.(value) ?? value;
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  throw new Error(
    `a parameter of SQL must be a string, number, bigint, boolean, bytes or null, but one is ${kind}.`,
  );
}
