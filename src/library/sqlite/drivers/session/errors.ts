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

export function hasExceededHold(error: unknown): boolean {
  if (!(error instanceof KontikiError)) return false;
  return error.code === 'TIMEOUT' && error.outcome === 'not-applied' && error.cause === undefined;
}

export function outerWriteError(cause: unknown): KontikiError {
  const text =
    "this call of the outer client has waited for its caller's own transaction, until that ran out of time. Neither has changed anything. Within a transaction, write through the transaction.";
  return new KontikiError('TIMEOUT', 'not-applied', text, { cause });
}

export function transactionClosedError(): Error {
  return new LibsqlError('TRANSACTION_CLOSED', 'the transaction is closed.');
}

export function nestedBeginError(): Error {
  return libsqlErrorOf(new Error('cannot start a transaction within a transaction'));
}
