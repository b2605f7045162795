// A lock as its holder sees it, inside a service and beside a server.

import type { Signal } from '../../base/abort.ts';
import { checkNumber, checkTtl, invalid } from '../../base/check-options.ts';
import type { Fence } from './lock-table.ts';

export interface LockOptions {
  /**
   * The lock is renewed while the process is healthy. If the holder crashes or pauses, the next waiter gets the lock
   * after `ttlMs` plus at most one second. Default 10,000; at least 1000.
   */
  readonly ttlMs?: number;
  /** How long to stand in line, in order of arrival; rejects as LOCK_HELD then. 0: not at all. Default 30,000. */
  readonly waitMs?: number;
  /** Ends the wait; a lock that is held already stays. */
  readonly signal?: Signal;
}

/** Held until it is released or lost. */
export interface Lock extends Fence, AsyncDisposable {
  /**
   * Larger than that of every former holder. Give it to whatever is changed under the lock: what remembers the
   * largest token it has seen, and refuses smaller ones, is safe from a holder that was held up.
   */
  readonly token: number;
  /** Aborted before anybody else can have the lock, as long as the event loop runs; check() needs none. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST once the TTL has expired, also right after the process was paused. */
  check(): void;
  /** Resolves once the next one can have it. Never rejects: at worst the lock ends with its time. */
  release(): Promise<void>;
}

export const TTL_MS = 10_000;
export const WAIT_MS = 30_000;
const NAME_LENGTH_MAX = 512;

export function checkLockName(name: string): void {
  if (typeof name === 'string' && name !== '' && name.length <= NAME_LENGTH_MAX) return;
  throw invalid(`the name of a lock is a text of 1 to ${NAME_LENGTH_MAX} characters.`);
}

export function checkLockTimes(ttlMs: number, waitMs: number): void {
  checkTtl(ttlMs);
  checkNumber('waitMs', waitMs, waitMs >= 0, '0 or more');
}

/**
 * Whether a lock is held, by the clock: after a standstill the work may hear of the end before its
 * signal does.
 */
export function isHeld(lock: Pick<Lock, 'check'>): boolean {
  try {
    lock.check();
    return true;
  } catch {
    return false;
  }
}

export function heldText(name: string, holder = 'somebody else'): string {
  return `the lock ${JSON.stringify(name)} is held by ${holder}. Try again, or wait longer (waitMs).`;
}

export function lostText(name: string, why: string): string {
  return `the lock ${JSON.stringify(name)} ${why}: somebody else may have it. Stop what was done under it.`;
}
