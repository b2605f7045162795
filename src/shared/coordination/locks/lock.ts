// The holder's view of a distributed lock, shared by embedded nodes and the client.

import type { Signal } from '../../../core/base/abort.ts';
import { checkNumber, checkTtl, invalid } from '../../../core/base/check-options.ts';
import type { Fence } from './lock-table.ts';

export interface LockOptions {
  /**
   * The lock is renewed while the process is healthy. If the holder crashes or pauses, the next waiter gets the lock
   * after `ttlMs` plus at most one second. Default 10,000; at least 1000.
   */
  readonly ttlMs?: number;
  /** How long to wait in the FIFO queue before rejecting with LOCK_HELD. 0 means do not wait. Default 30,000. */
  readonly waitMs?: number;
  /** Cancels the wait. It does not release a lock that is already held. */
  readonly signal?: Signal;
}

/** A distributed lock, which is held until it is released or lost. */
export interface Lock extends Fence, AsyncDisposable {
  /**
   * The fencing token, larger than that of every earlier holder. Pass it to the resource that the lock protects. A
   * resource that remembers the largest token it has seen and rejects smaller ones is safe from a paused holder.
   */
  readonly token: number;
  /** Aborted before anyone else can acquire the lock, provided the event loop runs. check() works even if it didn't. */
  readonly signal: AbortSignal;
  /** Throws LOCK_LOST once the TTL has expired, also right after the process was paused. */
  check(): void;
  /** Resolves once the next waiter can acquire the lock. Never rejects: at worst the lock expires with its TTL. */
  release(): Promise<void>;
}

export const TTL_MS = 10_000;
export const WAIT_MS = 30_000;
const NAME_LENGTH_MAX = 512;

export function checkLockName(name: string): void {
  if (typeof name === 'string' && name !== '' && name.length <= NAME_LENGTH_MAX) return;
  throw invalid(`a lock name must be a string of 1 to ${NAME_LENGTH_MAX} characters.`);
}

export function checkLockTimes(ttlMs: number, waitMs: number): void {
  checkTtl(ttlMs);
  checkNumber('waitMs', waitMs, waitMs >= 0, '0 or more');
}

/**
 * Checks by the clock whether a lock is held. After a process pause, the work may run into the expiry before the lock's
 * signal is aborted.
 */
export function isHeld(lock: Pick<Lock, 'check'>): boolean {
  try {
    lock.check();
    return true;
  } catch {
    return false;
  }
}

export function lockHeldMessage(name: string, holder = 'somebody else'): string {
  return `the lock ${JSON.stringify(name)} is held by ${holder}. Try again, or wait longer (waitMs).`;
}

export function lockLostMessage(name: string, why: string): string {
  return `the lock ${JSON.stringify(name)} ${why}: another process may hold it now. Stop the work that it protects.`;
}
