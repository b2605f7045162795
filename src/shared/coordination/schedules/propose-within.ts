// Retries the commands of a run while its lock may still be held.

import { type Clock, pause } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';

const RETRY_MS = 50;

/** Retries a command until it has a result. Returns null after `ttlMs`, when the lock has expired in the log. */
export async function proposeWithin(
  clock: Clock,
  ttlMs: number,
  propose: () => Promise<boolean>,
): Promise<boolean | null> {
  const until = clock.now() + ttlMs;
  while (clock.now() < until) {
    try {
      return await propose();
    } catch (error) {
      // These errors may be transient: disk space can be freed, and a leader can be elected.
      if (!(error instanceof KontikiError) || error.code === 'STOPPED') return false;
      await pause(clock, RETRY_MS);
    }
  }
  return null;
}
