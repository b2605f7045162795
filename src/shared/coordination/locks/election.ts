// Leader election on top of a lock: one process at a time runs the work, for as long as it holds the lock.

import { eitherSignal, onAbort, type Signal } from '../../../core/base/abort.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Lock } from './lock.ts';

/** The delay before the next campaign doubles with each error. Work that has run for the longest delay resets it. */
const RETRY_MS = { first: 1000, max: 30_000 };

export interface ElectOptions {
  /** How soon another process takes over after this one dies. Default 10,000; at least 1000. */
  readonly ttlMs?: number;
  /** Stops the work in this process and withdraws from the election, so that another process takes over. */
  readonly signal?: Signal;
  /**
   * Called with each error of the work. The process then campaigns again, after a delay that grows from 1 to 30 seconds.
   * Without it, the call rejects, and this process is no longer a candidate.
   */
  readonly onError?: (error: unknown) => void;
}

export interface Candidacy<L extends Lock> {
  readonly name: string;
  readonly clock: Clock;
  readonly signal: Signal | undefined;
  readonly onError: ((error: unknown) => unknown) | undefined;
  /** Aborted when no campaign can succeed any more, as after close(). */
  readonly ended: AbortSignal;
  warn(text: string): void;
  /** Waits for the election's lock, without a time limit. */
  campaign(): Promise<L>;
  /** Whether leadership was lost, so that work ending now counts as interrupted and the process campaigns again. */
  isLost(lock: L): boolean;
  /** Whether the node or the client is being closed. */
  isClosed(): boolean;
}

/**
 * Runs `run` whenever this process is elected. Resolves to its result, or to undefined when the signal or close() has
 * ended it; without `onError`, rejects with what it throws while it is elected.
 */
export async function runElected<L extends Lock, T>(
  candidacy: Candidacy<L>,
  run: (leadership: L) => T | Promise<T>,
): Promise<T | undefined> {
  const { clock } = candidacy;
  let delayMs = RETRY_MS.first;
  for (let lock = await campaign(candidacy); lock !== null; lock = await campaign(candidacy)) {
    const electedAt = clock.now();
    try {
      const done = await withLock(lock, candidacy.signal, held => lead(candidacy, held, run));
      if (done !== null) return done.result;
    } catch (error) {
      report(candidacy, error);
      if (clock.now() - electedAt >= RETRY_MS.max) delayMs = RETRY_MS.first;
      await waitToCampaign(candidacy, delayMs);
      delayMs = Math.min(2 * delayMs, RETRY_MS.max);
    }
  }
  return undefined;
}

/** Passes an error of the work to `onError`, or throws it. */
function report({ name, onError, warn }: Candidacy<Lock>, error: unknown): void {
  const election = JSON.stringify(name);
  if (onError === undefined) {
    warn(
      `this process has left the election ${election}, because its work threw: ${messageOf(error)}. Pass onError to elect() to campaign again after an error.`,
    );
    throw error;
  }
  (async () => onError(error))().catch(why =>
    warn(
      `onError of the election ${election} threw: ${messageOf(why)}. The work had failed with: ${messageOf(error)}`,
    ),
  );
}

async function waitToCampaign(
  { clock, signal, ended }: Candidacy<Lock>,
  ms: number,
): Promise<void> {
  const stopped = eitherSignal(ended, signal);
  await new Promise<void>(resolve => {
    const timer = clock.after(ms, resolve);
    onAbort(stopped.signal, () => {
      timer.cancel();
      resolve();
    });
  });
  stopped.forget();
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
