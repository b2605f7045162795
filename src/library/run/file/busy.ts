// Recognizes SQLite's errors for a file that another connection has locked.

import { resultCodeOf } from '../../sqlite/native.ts';

/** BUSY and PROTOCOL. */
const BUSY_CODES = [5, 15];

export function isBusy(error: unknown): boolean {
  return BUSY_CODES.includes(resultCodeOf(error) ?? 0);
}
