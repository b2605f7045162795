// Tells the errors of SQLite that every node gets, which refuse a command, from those of one node, which stop it.

import { type ErrorCode, KontikiError, messageOf } from '../../../core/base/errors.ts';
import { resultCodeOf } from '../native.ts';

/** The result codes that depend only on the SQL and the data. */
const SAME_ON_ALL_NODES = new Set(
  Object.values({ ERROR: 1, TOOBIG: 18, CONSTRAINT: 19, MISMATCH: 20, AUTH: 23, RANGE: 25 }),
);
export const SQLITE_READONLY = 8;
const SQLITE_NOMEM = 7;
const SQLITE_FULL = 13;

const DAMAGED: readonly [ErrorCode, string] = [
  'STORAGE_CORRUPT',
  'If the other nodes are healthy, move its directory away and start the node, which then fetches the state again. autoRepair does that by itself',
];
const BUSY: readonly [ErrorCode, string] = [
  'STORAGE_LOCKED',
  'Another program is writing to it. Close that program, open the file with `sqlite3 -readonly` only, and start the node again',
];
const DENIED: readonly [ErrorCode, string] = [
  'STORAGE_DENIED',
  'Check the permissions of its directory, and start the node again',
];
const BY_RESULT_CODE: Readonly<Record<number, readonly [ErrorCode, string]>> = {
  3: DENIED,
  5: BUSY,
  8: DENIED,
  11: DAMAGED,
  13: ['STORAGE_FULL', 'Free some space on its disk, and start the node again'],
  14: DENIED,
  26: DAMAGED,
};
const OTHER: readonly [ErrorCode, string] = [
  'STORAGE_FAILED',
  'Check that its disk works and has room, and start the node again',
];

export function isLocalError(error: unknown): boolean {
  const code = resultCodeOf(error);
  return code !== null && !SAME_ON_ALL_NODES.has(code);
}

/** Whether `node:sqlite` has refused the parameters, so that the statement has not run. */
export function isBindingError(error: unknown): boolean {
  return /^ERR_INVALID_/.test(String((error as { code?: unknown } | null)?.code));
}

export function lacksRoom(error: unknown): boolean {
  const code = resultCodeOf(error);
  return code === SQLITE_FULL || code === SQLITE_NOMEM;
}

/** The error for a read or a draft that is too large for the memory or the disk. The node goes on after it. */
export function noRoomError(cause: unknown, file: string): KontikiError {
  const text = `the statement is too large for the memory or the disk of ${file}: ${messageOf(cause)}. Nothing has changed. Let it handle fewer rows, or free some space.`;
  return new KontikiError('TOO_LARGE', 'not-applied', text, { cause });
}

export function isDamage(error: unknown): boolean {
  return BY_RESULT_CODE[resultCodeOf(error) ?? 0] === DAMAGED;
}

/** The error with which a node stops. Those of Node's file functions are left to the node. */
export function failureOf(cause: unknown, file: string): unknown {
  if (resultCodeOf(cause) === null) return cause;
  const [code, advice] = BY_RESULT_CODE[resultCodeOf(cause)!] ?? OTHER;
  const text = `SQLite can't use ${file}: ${messageOf(cause)}. ${advice}.`;
  return new KontikiError(code, 'unknown', text, { cause });
}

export function damagedError(file: string, reason: string): KontikiError {
  const [code, advice] = DAMAGED;
  return new KontikiError(code, 'not-applied', `${file} is damaged: ${reason}. ${advice}.`);
}
