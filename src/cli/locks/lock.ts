// `kontiki lock`: holds a lock while a command runs, or until it is interrupted.

import { buildCommand } from '@stricli/core';
import type { Lock } from '../../client/coordination/lock.ts';
import { LockError } from '../../client/coordination/lock-error.ts';
import { prefixRange } from '../../client/operations.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { interruption } from '../terminal/interruption.ts';
import { CliError, usageError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import { parseDuration, shellWord } from '../terminal/values.ts';
import { lostError, workUnder } from './work.ts';

interface LockFlags extends ClientFlags {
  readonly ttl: number;
  readonly wait?: number;
}

async function lock(this: CliContext, flags: LockFlags, ...words: string[]): Promise<void> {
  const [name = '', ...command] = words;
  await runClientCommand(this, flags, async session => {
    if (name === '') throw usageError('The name of the lock is empty.');
    await reachable(session, name);
    const stop = interruption();
    try {
      const held = await take(session, name, flags, stop.signal);
      if (held === null) return ExitCode.INTERRUPTED;
      await using _ = held;
      const { env } = this.process;
      const work = { command, env, ttlMs: flags.ttl, stop: stop.signal };
      return command.length > 0
        ? await workUnder(held, work)
        : await hold(session, held, stop.signal);
    } finally {
      stop.forget();
    }
  });
}

/** Fails at once when no server answers, as other commands do. Reads only keys that the lock itself reads. */
export async function reachable(session: Session, name: string): Promise<void> {
  await request(session, { kind: 'read' }, settings =>
    session.client.range(prefixRange(`${name}/`), { countOnly: true, ...settings }),
  );
}

/** Null when it was interrupted. */
async function take(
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
    const next = [`${line}     shows who is in the line`, '--wait 1m     waits longer'];
    throw new CliError({
      headline: `${text.charAt(0).toUpperCase()}${text.slice(1)}`,
      details: [['next', next]],
      exitCode: ExitCode.CONFLICT,
    });
  }
}

/** Until Ctrl-C gives it back. */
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
      const more = dim(`token ${token}  Ctrl-C gives it back`);
      session.print(`${green('LOCKED')}  ${printable(name)}  ${more}\n`);
    }
  }
}

export const ttlFlag = {
  kind: 'parsed',
  parse: parseDuration,
  default: '10s',
  placeholder: '10s',
  brief: 'How soon others go on after this program, or its machine, has died',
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
        brief: 'Give up after so long in the line, and exit with 5; 0: at once [waits for ever]',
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
      'One at a time holds a lock, in order of arrival, together with etcdctl and all clients of etcd.\n`kontiki lock NAME -- CMD` runs CMD under it and exits as CMD does. CMD and what it has started are ended\nbefore somebody else can have the lock, should it be lost or this program be killed. On a terminal CMD alone is\nended. CMD finds a number in KONTIKI_LOCK_TOKEN that grows with each holder: storage that refuses lower ones is safe\nin any case.',
  },
});
