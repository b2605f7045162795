// Errors in the form of @libsql/client.

import { KontikiError, messageOf } from '../../../../core/base/errors.ts';
import { SQLITE_ERROR } from '../../native.ts';
import { nameOfCode } from '../error-names.ts';

export class LibsqlError extends Error {
  override readonly name: string = 'LibsqlError';
  readonly code: string;
  /** The message without the code. */
  readonly text: string;
  readonly extendedCode: string | undefined;
  readonly rawCode: number | undefined;

  /** @param code A result code of SQLite, or the name of another error. */
  constructor(code: string | number, text: string) {
    const isSqlite = typeof code === 'number';
    const name = isSqlite ? nameOfCode(code & 0xff) : code;
    super(`${name}: ${text}`);
    this.code = name;
    this.text = text;
    this.extendedCode = isSqlite ? nameOfCode(code) : undefined;
    this.rawCode = isSqlite ? code : undefined;
  }
}

export function libsqlErrorOf(error: unknown): LibsqlError | KontikiError {
  if (error instanceof KontikiError || error instanceof LibsqlError) return error;
  const { errcode = SQLITE_ERROR } = error as { errcode?: number };
  return new LibsqlError(errcode, messageOf(error));
}
