// `kontiki lock`: holds a lock while a command runs, or until it is interrupted.

import { buildCommand } from '@stricli/core';
import { shellWord } from '../../core/base/shell-word.ts';
import type { Lock } from '../../etcd/client/coordination/lock.ts';
import { LockError } from '../../etcd/client/coordination/lock-error.ts';
import { prefixRange } from '../../etcd/client/operations.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, usageError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { interruption } from '../terminal/signals.ts';
import { printable } from '../terminal/table.ts';
import { parseDuration } from '../terminal/values.ts';
import { lostError, runUnderLock } from './run-under-lock.ts';

interface LockFlags extends ClientFlags {
  readonly ttl: number;
  readonly wait?: number;
}

async function lock(this: CliContext, flags: LockFlags, ...words: string[]): Promise<void> {
  const [name = '', ...command] = words;
  await runClientCommand(this, flags, async session => {
    if (name === '') throw usageError('The name of the lock is empty.');
    await checkReachable(session, name);
    const stop = interruption();
    try {
      const held = await acquire(session, name, flags, stop.signal);
      if (held === null) return ExitCode.INTERRUPTED;
      await using _ = held;
      const { env } = this.process;
      const work = { command, env, ttlMs: flags.ttl, stop: stop.signal };
      return command.length > 0
        ? await runUnderLock(held, work)
        : await hold(session, held, stop.signal);
    } finally {
      stop.dispose();
    }
  });
}

/** Fails at once when no server answers, as other commands do. Reads only keys that the lock itself reads. */
export async function checkReachable(session: Session, name: string): Promise<void> {
  await request(session, { kind: 'read' }, settings =>
    session.client.range(prefixRange(`${name}/`), { countOnly: true, ...settings }),
  );
}

/** Acquires the lock. Returns null if the wait was interrupted. */
async function acquire(
  { client, endpointsFlag }: Session,
  name: string,
  { ttl: ttlMs, wait: waitMs = Number.POSITIVE_INFINITY }: LockFlags,
  signal: AbortSignal,
): Promise<Lock | null> {
  try {
    return await client.lock(name, { ttlMs, waitMs, signal });
  } catch (error) {
    if (signal.aborted) return null;
    if (!(error instanceof LockError) || error.code !== 'LOCK_HELD') throw error;
    const text = error.text.replace(/ Try again.*/, '');
    const line = `kontiki get --prefix ${shellWord(`${name}/`)}${endpointsFlag}`;
    const next = [`${line}     shows the holder and the waiters`, '--wait 1m     waits longer'];
    throw new CliError({
      headline: `${text.charAt(0).toUpperCase()}${text.slice(1)}`,
      details: [['next', next]],
      exitCode: ExitCode.CONFLICT,
    });
  }
}

/** Holds the lock until Ctrl-C. Throws if the lock is lost first. */
async function hold(session: Session, held: Lock, stop: AbortSignal): Promise<number> {
  printHeld(session, held);
  await new Promise<void>(resolve => {
    for (const signal of [stop, held.signal]) {
      if (signal.aborted) resolve();
      signal.addEventListener('abort', () => resolve(), { once: true });
    }
  });
  if (!stop.aborted) throw lostError(held);
  return ExitCode.INTERRUPTED;
}

function printHeld(session: Session, { name, key, token }: Lock): void {
  switch (session.format) {
    case 'json':
      return session.printJson({ schema: 'kontiki.lock/1', name, key, token });
    case 'plain':
      return session.print(`${key}\n`);
    case 'table': {
      const { green, dim } = session.style;
      const more = dim(`token ${token}  Ctrl-C releases it`);
      session.print(`${green('LOCKED')}  ${printable(name)}  ${more}\n`);
    }
  }
}

export const ttlFlag = {
  kind: 'parsed',
  parse: parseDuration,
  default: '10s',
  placeholder: '10s',
  brief: 'Lease TTL: how soon another client takes over if this process dies',
} as const;

export const lockCommand = buildCommand<LockFlags, string[], CliContext>({
  func: lock,
  parameters: {
    flags: {
      ...clientFlags,
      ttl: ttlFlag,
      wait: {
        kind: 'parsed',
        parse: text => (text === '0' ? 0 : parseDuration(text)),
        optional: true,
        placeholder: '30s',
        brief: 'Exit with 5 after waiting this long; 0 does not wait [no limit]',
      },
    },
    aliases: clientAliases,
    positional: {
      kind: 'array',
      parameter: { parse: String, brief: 'The name, then -- and a command', placeholder: 'name' },
      minimum: 1,
    },
  },
  docs: {
    brief: 'Hold a lock while a command runs, or until Ctrl-C',
    fullDescription:
      'Acquires a distributed lock, in order of arrival and compatibly with etcdctl and other etcd clients.\n`kontiki lock NAME -- CMD` runs CMD under the lock and exits with its exit code. If the lock is lost or this process\nis killed, CMD and its child processes are stopped before another client can acquire the lock. On a terminal, only\nCMD itself is stopped. KONTIKI_LOCK_TOKEN holds a fencing token that grows with each holder: storage that rejects\nlower tokens is safe in every case.',
  },
});
