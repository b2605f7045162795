// `kontiki elect`: campaigns in a leader election, or observes one.

import { buildCommand } from '@stricli/core';
import { shellWord } from '../../core/base/shell-word.ts';
import type { Leader } from '../../etcd/client/coordination/election.ts';
import type { Lock } from '../../etcd/client/coordination/lock.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag, option } from '../terminal/flags.ts';
import { usageError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { interruption } from '../terminal/signals.ts';
import { printable, printableBytes } from '../terminal/table.ts';
import { checkReachable, ttlFlag } from './lock.ts';
import { runUnderLock } from './run-under-lock.ts';

interface ElectFlags extends ClientFlags {
  readonly ttl: number;
  readonly listen: boolean;
  readonly value?: string;
}

const SCHEMA = 'kontiki.election/1';
const text = new TextDecoder();

async function elect(this: CliContext, flags: ElectFlags, ...words: string[]): Promise<void> {
  const [name = '', ...command] = words;
  await runClientCommand(this, flags, async session => {
    if (name === '') throw usageError('The name of the election is empty.');
    if (flags.listen && (command.length > 0 || flags.value !== undefined)) {
      throw usageError('--listen only observes: it takes neither --value nor a command.');
    }
    await checkReachable(session, name);
    const stop = interruption();
    try {
      if (flags.listen) return await listen(session, name, stop.signal);
      const { env } = this.process;
      const advice = `--value ${shellWord(command.join(' '))}     sets the value that observers see`;
      const work = { command, env, ttlMs: flags.ttl, stop: stop.signal, advice };
      const run = (leadership: Lock) => {
        printElected(session, leadership);
        return command.length > 0 ? runUnderLock(leadership, work) : untilLost(session, leadership);
      };
      const { ttl: ttlMs, value } = flags;
      const options = { ttlMs, signal: stop.signal, ...(value !== undefined && { value }) };
      return (await session.client.elect(name, run, options)) ?? ExitCode.INTERRUPTED;
    } finally {
      stop.dispose();
    }
  });
}

/** Resolves when leadership is lost. The caller then campaigns again unless it was interrupted. */
async function untilLost(session: Session, { signal }: Lock): Promise<number> {
  await new Promise<void>(resolve => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
  if (session.format === 'table') session.warn(session.style.dim('Leadership was lost.'));
  return ExitCode.INTERRUPTED;
}

async function listen(session: Session, name: string, signal: AbortSignal): Promise<number> {
  for await (const leader of session.client.leaders(name, { signal })) printLeader(session, leader);
  return ExitCode.INTERRUPTED;
}

function printElected(session: Session, { name, key, token }: Lock): void {
  switch (session.format) {
    case 'json':
      return session.printJson({ schema: SCHEMA, name, key, token });
    case 'plain':
      return session.print(`${key}\n`);
    case 'table': {
      const { green, dim } = session.style;
      session.print(`${green('ELECTED')}  ${printable(name)}  ${dim(`token ${token}`)}\n`);
    }
  }
}

function printLeader(session: Session, leader: Leader | null): void {
  const { dim } = session.style;
  switch (session.format) {
    case 'json': {
      const told = leader && { ...leader, key: text.decode(leader.key) };
      const shown = told && { ...told, value: text.decode(told.value) };
      return session.printJson({ schema: SCHEMA, leader: shown });
    }
    case 'plain':
      if (leader !== null) session.print(Buffer.concat([leader.key, LINE, leader.value, LINE]));
      return;
    case 'table':
      if (leader === null) return session.print(`${dim('nobody is elected')}\n`);
      session.print(`${printableBytes(leader.value)}  ${dim(`token ${leader.token}`)}\n`);
  }
}

const LINE = Uint8Array.of(10);

export const electCommand = buildCommand<ElectFlags, string[], CliContext>({
  func: elect,
  parameters: {
    flags: {
      ...clientFlags,
      ttl: ttlFlag,
      value: option(
        String,
        'TEXT',
        'Value that observers see while this candidate leads [host/process]',
      ),
      listen: flag('Do not campaign: print the current leader and every change'),
    },
    aliases: { ...clientAliases, l: 'listen' },
    positional: {
      kind: 'array',
      parameter: { parse: String, brief: 'The name, then -- and a command', placeholder: 'name' },
      minimum: 1,
    },
  },
  docs: {
    brief: 'Campaign in a leader election, and run a command while leader',
    fullDescription:
      'Elects one leader at a time, compatibly with etcdctl and other etcd clients. `kontiki elect NAME -- CMD` runs CMD\nwhile leader and exits with its exit code. If leadership is lost, CMD is stopped and the campaign restarts.\nCtrl-C resigns.',
  },
});
