// Work that one node of a service does at a time, for as long as it can.

import type { Signal } from '../../base/abort.ts';
import { either } from '../../base/abort.ts';
import { checkNames, invalid } from '../../base/check-options.ts';
import type { Lock, LockOptions, Locks } from './locks.ts';

export interface ElectOptions {
  /** How soon another node goes on after this one has died. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** Ends the work here, and its node stands no longer: another one goes on. */
  readonly signal?: Signal;
}

/** Locks and elections have names of their own. */
const PREFIX = 'elections/';

/**
 * Runs `run` whenever this node is elected. Resolves to its result, or to undefined when the signal or
 * the end of the node has ended it; rejects with what it throws while it is elected.
 */
export async function elect<T>(
  locks: Locks,
  name: string,
  run: (leadership: Lock) => T | Promise<T>,
  options: ElectOptions,
): Promise<T | undefined> {
  checkNames(options, ['ttlMs', 'signal']);
  const { signal } = options;
  if (typeof name !== 'string' || name === '') throw invalid('an election needs a name.');
  if (typeof run !== 'function') throw invalid('an election needs a function to run.');
  while (signal?.aborted !== true) {
    const lock = await stand(locks, name, options);
    if (lock === null) break;
    const ended = either(lock.signal, signal);
    try {
      const result = await run({ ...lock, signal: ended.signal });
      if (isHeld(lock) && !ended.signal.aborted) return result;
    } catch (error) {
      // What fails because it was told to stop is no failure.
      if (isHeld(lock) && !ended.signal.aborted) throw error;
    } finally {
      ended.forget();
      await lock.release();
    }
  }
  return undefined;
}

async function stand(locks: Locks, name: string, options: ElectOptions): Promise<Lock | null> {
  const wait: LockOptions = { ...options, waitMs: Number.POSITIVE_INFINITY };
  try {
    return await locks.lock(PREFIX + name, wait);
  } catch (error) {
    if (options.signal?.aborted === true || locks.isClosed) return null;
    throw error;
  }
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
