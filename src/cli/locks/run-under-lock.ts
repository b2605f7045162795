// Runs a command while holding a lock. The command must stop before another client can acquire the lock: it gets
// SIGTERM when the lock is lost, and SIGKILL before the lease expires.

import { constants } from 'node:os';
import type { Lock } from '../../etcd/client/coordination/lock.ts';
import type { Environment } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { hasTerminal, notStarted } from '../terminal/programs.ts';
import { CliError } from '../terminal/report.ts';
import { CommandGroup } from './command-group.ts';

/** The share of the TTL that remains when the holder is notified of a lost lock, minus a safety margin. */
const GRACE_SHARE = 0.08;
const SIGNAL_BASE = 128;

export interface LockedCommand {
  readonly command: readonly string[];
  readonly env: Environment;
  readonly ttlMs: number;
  /** Aborted when this program receives SIGINT or SIGTERM. */
  readonly stop: AbortSignal;
  /** A hint shown if the command can't be started, in case the arguments were not meant as a command. */
  readonly advice?: string;
}

/** Resolves to the command's exit code, or to 128 plus the signal number if it was killed, as in a shell. */
export function runUnderLock(
  lock: Lock,
  { command, env, ttlMs, stop, advice }: LockedCommand,
): Promise<number> {
  const lockVariables = {
    KONTIKI_LOCK_TOKEN: String(lock.token),
    // The variables that `etcdctl lock` sets.
    ETCD_LOCK_KEY: lock.key,
    ETCD_LOCK_REV: String(lock.token),
  };
  const graceMs = ttlMs * GRACE_SHARE;
  const taken = `${command[0]} was read as a command to run under the lock`;
  const next = advice === undefined ? [taken] : [taken, advice];
  const failure = (error: unknown) => notStarted(command[0]!, error as NodeJS.ErrnoException, next);
  return new Promise((resolve, reject) => {
    let group: CommandGroup;
    try {
      group = new CommandGroup(command, { ...env, ...lockVariables }, graceMs);
    } catch (error) {
      // spawn() throws some errors and emits others.
      return reject(failure(error));
    }
    let killing: NodeJS.Timeout | undefined;
    const lost = () => {
      if (stop.aborted) return;
      group.signal('SIGTERM');
      killing = setTimeout(() => group.signal('SIGKILL'), graceMs);
    };
    const stopped = () => {
      // The terminal already sends Ctrl-C to the command. A second signal could cut its cleanup short.
      const isSignalled = stop.reason === 'SIGINT' && hasTerminal();
      if (!isSignalled) group.signal(stop.reason as NodeJS.Signals);
    };
    lock.signal.addEventListener('abort', lost, { once: true });
    stop.addEventListener('abort', stopped, { once: true });
    group.child.once('error', error => reject(failure(error)));
    group.child.once('close', async (code, signal) => {
      if (lock.signal.aborted || stop.aborted) await group.end(graceMs);
      clearTimeout(killing);
      group.release();
      if (lock.signal.aborted && !stop.aborted) reject(lostError(lock));
      else resolve(code ?? SIGNAL_BASE + constants.signals[signal!]);
    });
  });
}

export function lostError({ signal }: Lock): CliError {
  const { text } = signal.reason as { readonly text: string };
  const headline = `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
  return new CliError({ headline, details: [], exitCode: ExitCode.FAILED });
}
