// A reason, outside the replicated state, for which the request at the head of a lock's queue does not get the lock yet.

import type { KontikiError } from './errors.ts';

export interface LockDelay {
  /** When to ask again. */
  readonly ms: number;
  /** How long even a caller with `waitMs: 0` waits, because the delay is no wait for another holder. */
  readonly graceMs: number;
  /** For a caller that gives up. */
  error(): KontikiError;
}
