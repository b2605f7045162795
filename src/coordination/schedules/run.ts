// One run of a schedule in this process, from holding the lock to committing the outcome.

import { type Clock, pause } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type { Log } from '../../base/log.ts';
import { isHeld } from '../locks/lock.ts';
import type { Fence } from '../locks/lock-table.ts';
import type { ScheduledRun } from './definition.ts';
import { reportFailure } from './failure.ts';
import type { LastRun, Run, RunEnd, ScheduleCommand, ScheduleTable } from './schedule-table.ts';

export interface RunParts {
  readonly name: string;
  readonly node: number;
  readonly clock: Clock;
  readonly table: ScheduleTable;
  readonly work: (run: ScheduledRun) => unknown;
  readonly log: Log;
  /** Called with the error that `work` throws. */
  readonly failed: (error: unknown, run: ScheduledRun) => void;
  /** Logs an error that `failed` throws. */
  readonly warn: (text: string) => void;
  propose(command: ScheduleCommand, timeoutMs: number): Promise<boolean>;
}

export interface HeldLock extends Fence {
  readonly signal: AbortSignal;
  check(): void;
}

const RETRY_MS = 50;

/**
 * Claims the next run of the schedule and executes it. Returns false if no run was available, or if nothing more can be
 * done under this lock. Never rejects.
 */
export async function runNext(parts: RunParts, lock: HeldLock, ttlMs: number): Promise<boolean> {
  const { name } = parts;
  const { token } = lock;
  const taken = await claimRun(parts, lock, ttlMs);
  if (taken === null) return false;
  const run: ScheduledRun = {
    name: lock.name,
    token,
    signal: lock.signal,
    check: () => lock.check(),
    key: keyOf(name, taken.due),
    due: new Date(taken.due),
    attempt: taken.attempt,
  };
  const { end, error } = await work(parts, run);
  const ended = { do: 'end', name, token, due: taken.due, end } as const;
  const command = error === undefined ? ended : { ...ended, error };
  if (await proposeWithRetry(parts, command, ttlMs)) return end !== 'interrupted';
  parts.log(
    'warn',
    `the run ${run.key} ended (${end}) after its lock had expired: another node may have run it as well. Was the event loop blocked?`,
  );
  return false;
}

/** Claims a run. Returns null if there is none, or if it was granted too late to start; it is then given back. */
async function claimRun(
  parts: RunParts,
  lock: HeldLock,
  ttlMs: number,
): Promise<Readonly<Run> | null> {
  const { name, node, table } = parts;
  const held = { name, token: lock.token };
  const before = table.get(name)?.last;
  const isTaken = await proposeWithRetry(parts, { do: 'begin', ...held, node }, ttlMs);
  logAbandonedRun(parts, before);
  const run = table.runUnder(held);
  // The process, or the cluster, may have been paused between the proposal and its result.
  const mayBegin = isTaken && !lock.signal.aborted && isHeld(lock);
  if (mayBegin && run !== undefined) return run;
  const mayHaveIt = isTaken === null || table.wasTaken(held);
  if (mayHaveIt) await proposeWithRetry(parts, { do: 'unbegun', ...held }, ttlMs);
  return null;
}

/** Logs that the previous run was abandoned. Only the node that claims the next run learns of that. */
function logAbandonedRun({ name, table, log }: RunParts, before: LastRun | null | undefined): void {
  const last = table.get(name)?.last;
  if (last === before || last?.end !== 'crashed') return;
  log(
    'warn',
    `the run ${keyOf(name, last.due)} was lost with node ${last.node}, and is not run again: the schedule has crashed: 'skip', or the run was lost three times.`,
  );
}

function keyOf(name: string, due: number): string {
  return `${name}@${new Date(due).toISOString()}`;
}

interface RunResult {
  readonly end: RunEnd;
  readonly error?: string;
}

async function work(parts: RunParts, run: ScheduledRun): Promise<RunResult> {
  try {
    await parts.work(run);
    return { end: 'done' };
  } catch (error) {
    // A function that rejects after it was told to stop has not failed.
    if (!isHeld(run) || run.signal.aborted) return { end: 'interrupted' };
    return reportFailure(error, () => parts.failed(error, run), parts.warn);
  }
}

/** Retries a command until it has a result. Returns null after `ttlMs`, when the lock has expired in the log. */
async function proposeWithRetry(
  parts: RunParts,
  command: ScheduleCommand,
  ttlMs: number,
): Promise<boolean | null> {
  const { clock } = parts;
  const until = clock.now() + ttlMs;
  while (clock.now() < until) {
    try {
      return await parts.propose(command, ttlMs);
    } catch (error) {
      // These errors may be transient: disk space can be freed, and a leader can be elected.
      if (!(error instanceof KontikiError) || error.code === 'STOPPED') return false;
      await pause(clock, RETRY_MS);
    }
  }
  return null;
}
