// Leader election on top of a lock: one process at a time runs the work, for as long as it holds the lock.

import { eitherSignal, type Signal } from '../../../core/base/abort.ts';
import type { Lock } from './lock.ts';

export interface ElectOptions {
  /** How soon another process takes over after this one dies. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** Stops the work in this process and withdraws from the election, so that another process takes over. */
  readonly signal?: Signal;
}

export interface Candidacy<L extends Lock> {
  readonly signal: Signal | undefined;
  /** Waits for the election's lock, without a time limit. */
  campaign(): Promise<L>;
  /** Whether leadership was lost, so that work ending now counts as interrupted and the process campaigns again. */
  isLost(lock: L): boolean;
  /** Whether the node or the client is being closed. */
  isClosed(): boolean;
}

/**
 * Runs `run` whenever this process is elected. Resolves to its result, or to undefined when the signal or close() has
 * ended it; rejects with what it throws while it is elected.
 */
export async function runElected<L extends Lock, T>(
  candidacy: Candidacy<L>,
  run: (leadership: L) => T | Promise<T>,
): Promise<T | undefined> {
  for (let lock = await campaign(candidacy); lock !== null; lock = await campaign(candidacy)) {
    const done = await withLock(lock, candidacy.signal, held => lead(candidacy, held, run));
    if (done !== null) return done.result;
  }
  return undefined;
}

/** Runs `work` with the lock, whose signal is also aborted by `stop`, and releases the lock afterwards. */
export async function withLock<L extends Lock, T>(
  lock: L,
  stop: Signal | undefined,
  work: (held: L) => Promise<T>,
): Promise<T> {
  const ended = eitherSignal(lock.signal, stop);
  try {
    return await work(withSignal(lock, ended.signal));
  } finally {
    ended.forget();
    await lock.release();
  }
}

async function campaign<L extends Lock>(candidacy: Candidacy<L>): Promise<L | null> {
  const isStopped = () => candidacy.signal?.aborted === true;
  try {
    return isStopped() ? null : await candidacy.campaign();
  } catch (error) {
    if (isStopped() || candidacy.isClosed()) return null;
    throw error;
  }
}

/** Runs the leader's work. Returns null if the work was aborted; its result or error is then ignored. */
async function lead<L extends Lock, T>(
  candidacy: Candidacy<L>,
  held: L,
  run: (leadership: L) => T | Promise<T>,
): Promise<{ readonly result: T } | null> {
  const isInterrupted = () => candidacy.isLost(held) || held.signal.aborted;
  try {
    const result = await run(held);
    return isInterrupted() ? null : { result };
  } catch (error) {
    if (isInterrupted()) return null;
    throw error;
  }
}

function withSignal<L extends Lock>(lock: L, signal: AbortSignal): L {
  const release = () => lock.release();
  return {
    ...lock,
    get signal() {
      // Reading the original signal lets the lock check whether it has expired.
      void lock.signal;
      return signal;
    },
    check: () => lock.check(),
    release,
    [Symbol.asyncDispose]: release,
  };
}
