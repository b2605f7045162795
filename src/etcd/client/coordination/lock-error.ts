// The errors of locks, elections and leases. They have the same codes as in the embedded library (`kontiki`), so that a
// service can switch between the two.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Outcome } from '../client-error.ts';

export type LockErrorCode =
  /** Another caller held the lock for all of `waitMs`. Try again, or wait longer. */
  | 'LOCK_HELD'
  /** The lock was not renewed in time, or its key was deleted, and another process may hold it. Stop the work under it. */
  | 'LOCK_LOST'
  /** The lease was not renewed in time, and its keys may be gone. Take a new lease and put them again. */
  | 'LEASE_LOST'
  /** The caller's signal ended the wait. Nothing is held; `cause` has the signal's reason. */
  | 'ABORTED'
  /** No server answered within `waitMs`. Check the endpoints, and that a majority of the members runs. */
  | 'TIMEOUT'
  /** The cluster had no leader. Try again; if it lasts, check that a majority of the members runs. */
  | 'NO_LEADER'
  /** The client is closed. Make a new one. */
  | 'STOPPED'
  /** A stored schedule has too much data, or there are too many. The message names the limit. */
  | 'TOO_LARGE'
  /** A name or an option is not valid. Correct the one that the message names. */
  | 'INVALID_OPTION';

export class LockError extends Error {
  override readonly name = 'LockError';
  readonly code: LockErrorCode;
  /** Always 'not-applied': the caller does not hold the lock. */
  readonly outcome: Outcome = 'not-applied';
  /** The message without the code. */
  readonly text: string;

  /** `text` says what happened and what to do next. */
  constructor(code: LockErrorCode, text: string, options?: { cause?: unknown }) {
    super(`${code}: ${text}`, options);
    this.code = code;
    this.text = text;
  }
}

export function invalid(text: string): LockError {
  return new LockError('INVALID_OPTION', text);
}

/** Runs a validation shared with the embedded library, and converts its KontikiError to a LockError. */
export function checked<T>(check: () => T): T {
  try {
    return check();
  } catch (error) {
    if (!(error instanceof KontikiError)) throw error;
    throw error.code === 'TOO_LARGE' ? new LockError(error.code, error.text) : invalid(error.text);
  }
}

export function stopped(): LockError {
  return new LockError('STOPPED', 'the client is closed. Create a new one.');
}
