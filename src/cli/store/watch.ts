// `kontiki watch`: prints changes as they are made, or runs a command for each, one after another.

import { spawn } from 'node:child_process';
import { buildCommand } from '@stricli/core';
import { shellWord } from '../../core/base/shell-word.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import { prefixRange } from '../../etcd/client/operations.ts';
import type { WatchEvent } from '../../etcd/client/watch/watch.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { flag, option } from '../terminal/flags.ts';
import { jsonKeyValue, KV_SCHEMA } from '../terminal/kv-output.ts';
import { notStarted } from '../terminal/programs.ts';
import { CliError, usageError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
  type Session,
} from '../terminal/session.ts';
import { printableBytes, shortened } from '../terminal/table.ts';
import { parseCount } from '../terminal/values.ts';

interface WatchFlags extends ClientFlags {
  readonly prefix: boolean;
  readonly prev: boolean;
  readonly from?: number;
}

const VALUE_CHARS_MAX = 80;
const REVISION_WIDTH = 10;

async function watch(this: CliContext, flags: WatchFlags, ...words: string[]): Promise<void> {
  const [key = '', ...command] = words;
  await runClientCommand(this, flags, async session => {
    if (key === '' && !flags.prefix) {
      throw usageError('The key is empty.', ["kontiki watch --prefix ''     watches all keys"]);
    }
    const keys = flags.prefix ? prefixRange(key) : key;
    // This read fails fast if no server answers, and returns the revision to start from.
    const { header } = await request(session, { kind: 'read' }, settings =>
      session.client.range(keys, { countOnly: true, ...settings }),
    );
    const startRevision = flags.from ?? (header?.revision ?? 0) + 1;
    if (session.format === 'table') session.warn(session.style.dim(watchBanner(flags, key)));
    const updates = session.client.watch(keys, { startRevision, prevKv: flags.prev });
    try {
      for await (const { events } of updates) {
        for (const event of events) {
          if (command.length === 0) print(session, event);
          else await runFor(event, command, this.process.env);
        }
      }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      const headline = `The watch has ended: ${error.text}.`;
      throw new CliError({ headline, details: [], exitCode: ExitCode.FAILED });
    }
    return ExitCode.OK;
  });
}

function watchBanner({ prefix, from }: WatchFlags, key: string): string {
  const since = from === undefined ? 'from now on' : `from revision ${from} on`;
  if (prefix) return `Watching keys that begin with ${shellWord(key)}, ${since}.`;
  return `Watching the single key ${shellWord(key)}, ${since}. Use --prefix to watch all keys that begin with it.`;
}

function print(session: Session, { type, kv, prevKv }: WatchEvent): void {
  switch (session.format) {
    case 'json': {
      const previous = prevKv === null ? {} : { previous: jsonKeyValue(prevKv) };
      const what = { schema: KV_SCHEMA, type, kv: jsonKeyValue(kv, type === 'delete') };
      return session.printJson({ ...what, ...previous });
    }
    case 'plain':
      return session.print(
        Buffer.concat([Buffer.from(`${type.toUpperCase()}\n`), kv.key, NEWLINE, kv.value, NEWLINE]),
      );
    case 'table': {
      const revision = session.style.dim(String(kv.modRevision).padStart(REVISION_WIDTH));
      const before = prevKv === null ? '' : session.style.dim(`  was ${shown(prevKv.value)}`);
      const value = type === 'put' ? ` = ${shown(kv.value)}` : '';
      return session.print(`${revision}  ${type.padEnd(6)}  ${shown(kv.key)}${value}${before}\n`);
    }
  }
}

const NEWLINE = Uint8Array.of(10);

function shown(bytes: Uint8Array): string {
  return shortened(printableBytes(bytes), VALUE_CHARS_MAX);
}

/** Runs the command for one event, with the environment variables that etcdctl sets. Binary data is not preserved. */
function runFor(
  { type, kv }: WatchEvent,
  [program, ...args]: readonly string[],
  env: CliContext['process']['env'],
): Promise<void> {
  const text = (bytes: Uint8Array) => JSON.stringify(Buffer.from(bytes).toString());
  const eventVariables = {
    ETCD_WATCH_REVISION: String(kv.modRevision),
    ETCD_WATCH_EVENT_TYPE: JSON.stringify(type.toUpperCase()),
    ETCD_WATCH_KEY: text(kv.key),
    ETCD_WATCH_VALUE: text(kv.value),
  };
  // spawn() throws some errors and emits others.
  return new Promise<void>((resolve, reject) => {
    const child = spawn(program!, args, { stdio: 'inherit', env: { ...env, ...eventVariables } });
    child.once('close', () => resolve());
    child.once('error', reject);
  }).catch(error => Promise.reject(notStarted(program!, error)));
}

export const watchCommand = buildCommand<WatchFlags, string[], CliContext>({
  func: watch,
  parameters: {
    flags: {
      ...clientFlags,
      prefix: flag('All keys that begin with KEY'),
      prev: flag('Show the previous value'),
      from: option(
        parseCount,
        'REVISION',
        'Begin with this revision, past or future [the next one]',
      ),
    },
    aliases: clientAliases,
    positional: {
      kind: 'array',
      parameter: { parse: String, brief: 'The key, then -- and a command', placeholder: 'key' },
      minimum: 1,
    },
  },
  docs: {
    brief: 'Print changes as they are made, or run a command for each',
    fullDescription:
      'Runs until interrupted, and survives server failures: every change is delivered once and in\norder. `kontiki watch KEY -- CMD` runs CMD for each, with ETCD_WATCH_KEY, ETCD_WATCH_VALUE,\nETCD_WATCH_EVENT_TYPE and ETCD_WATCH_REVISION in its environment.',
  },
});
