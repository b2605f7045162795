// The rules by which `sqlite3` and `better-sqlite3` bind values and report errors on a file. An unedited application depends
// on them, and test/library/app/differential compares them with the real packages.

import type { SqlValue } from '../../database.ts';
import { sqlValueOf } from '../session/arguments.ts';
import { LibsqlError } from '../session/errors.ts';

export interface RealDriver {
  readonly hasKeysOn: boolean;
  /** The effect of the other binding (app/preload/number-binding.ts), for the log. */
  readonly wholeNumbers: string;
  bind(value: unknown): SqlValue;
  errorOf(error: unknown): unknown;
}

export const SQLITE3: RealDriver = {
  hasKeysOn: false,
  wholeNumbers:
    "sqlite3 binds those beyond 32 bits as floats, and so stores 4711000000 in a text column as '4711000000.0'",
  bind(value = null) {
    if (typeof value === 'number') return (value | 0) === value ? BigInt(value) : floatOf(value);
    if (value instanceof Date) return floatOf(value.getTime());
    if (value instanceof RegExp) return String(value);
    if (typeof value !== 'object' || value === null) return sqlValueOf(value);
    return ArrayBuffer.isView(value) ? (value as Uint8Array) : '[object Object]';
  },
  errorOf(error) {
    if (!isOfSqlite(error)) return error;
    const fields = { errno: error.rawCode & 0xff, code: error.code };
    return withFieldsOf(error, Object.assign(new Error(error.message), fields));
  },
};

/** @param SqliteError The class that the application's `better-sqlite3` exports. */
export function betterSqlite3(
  SqliteError: new (message: string, code: string) => Error,
): RealDriver {
  return {
    hasKeysOn: true,
    wholeNumbers:
      "better-sqlite3 binds them as floats, so that 1999 / 100 is 19.99 and not 19, and a text column stores 4711 as '4711.0'",
    bind(value = null) {
      if (typeof value === 'number') return floatOf(value);
      if (typeof value === 'bigint' && BigInt.asIntN(64, value) !== value)
        throw new RangeError('The bound string, buffer, or bigint is too big');
      const isBindable = typeof value === 'string' || typeof value === 'bigint' || value === null;
      if (isBindable || ArrayBuffer.isView(value)) return value as SqlValue;
      throw new TypeError('SQLite3 can only bind numbers, strings, bigints, buffers, and null');
    },
    errorOf: error =>
      isOfSqlite(error)
        ? withFieldsOf(error, new SqliteError(error.text, error.extendedCode!))
        : error,
  };
}

function floatOf(value: number): number | null {
  return Number.isNaN(value) ? null : value;
}

function isOfSqlite(error: unknown): error is LibsqlError & { readonly rawCode: number } {
  return error instanceof LibsqlError && error.rawCode !== undefined;
}

/** Programs for 0.10 may read these fields. They are not enumerable, so an error prints as it does on a file. */
function withFieldsOf(source: LibsqlError, error: Error): Error {
  for (const name of ['text', 'extendedCode', 'rawCode'] as const)
    Object.defineProperty(error, name, { value: source[name], writable: true, configurable: true });
  return error;
}
