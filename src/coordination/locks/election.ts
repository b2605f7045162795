// Work that one process does at a time, for as long as it can.

import { either, type Signal } from '../../base/abort.ts';
import type { Lock } from './lock.ts';

export interface ElectOptions {
  /** How soon another process goes on after this one has died. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** Ends the work here, and this process stands no longer: another one goes on. */
  readonly signal?: Signal;
}

export interface Candidacy<L extends Lock> {
  readonly signal: Signal | undefined;
  /** Waits for the election's lock, without a time limit. */
  stand(): Promise<L>;
  /** Whether work that ends now was cut short, so that the process stands again. */
  isLost(lock: L): boolean;
  /** Whether the node or the client was told to end. */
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
  for (let lock = await stand(candidacy); lock !== null; lock = await stand(candidacy)) {
    const done = await holding(lock, candidacy.signal, held => lead(candidacy, held, run));
    if (done !== null) return done.result;
  }
  return undefined;
}

/** Gives `work` the lock with a signal that `stop` aborts as well, and releases the lock afterwards. */
export async function holding<L extends Lock, T>(
  lock: L,
  stop: Signal | undefined,
  work: (held: L) => Promise<T>,
): Promise<T> {
  const ended = either(lock.signal, stop);
  try {
    return await work(withSignal(lock, ended.signal));
  } finally {
    ended.forget();
    await lock.release();
  }
}

async function stand<L extends Lock>(candidacy: Candidacy<L>): Promise<L | null> {
  const isStopped = () => candidacy.signal?.aborted === true;
  try {
    return isStopped() ? null : await candidacy.stand();
  } catch (error) {
    if (isStopped() || candidacy.isClosed()) return null;
    throw error;
  }
}

/** Null when the work was told to stop: then neither its result nor its error counts. */
async function lead<L extends Lock, T>(
  candidacy: Candidacy<L>,
  held: L,
  run: (leadership: L) => T | Promise<T>,
): Promise<{ readonly result: T } | null> {
  const isCutShort = () => candidacy.isLost(held) || held.signal.aborted;
  try {
    const result = await run(held);
    return isCutShort() ? null : { result };
  } catch (error) {
    if (isCutShort()) return null;
    throw error;
  }
}

function withSignal<L extends Lock>(lock: L, signal: AbortSignal): L {
  const release = () => lock.release();
  return {
    ...lock,
    get signal() {
      // A lock may look at the clock when its signal is read.
      void lock.signal;
      return signal;
    },
    check: () => lock.check(),
    release,
    [Symbol.asyncDispose]: release,
  };
}
