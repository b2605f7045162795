// `kontiki append`: appends to the value of a key.

import { buildCommand } from '@stricli/core';
import { shellWord } from '../../core/base/shell-word.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { KV_SCHEMA } from '../terminal/kv-output.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  request,
  runClientCommand,
} from '../terminal/session.ts';
import { readInput } from '../terminal/stdin.ts';
import { formatBytes } from '../terminal/values.ts';

async function append(
  this: CliContext,
  flags: ClientFlags,
  key: string,
  value: string,
): Promise<void> {
  await runClientCommand(this, flags, async session => {
    const bytes = value === '-' ? await readInput(this.stdin) : Buffer.from(value);
    const check = `kontiki get ${shellWord(key)}${session.endpointsFlag}`;
    const { header, length } = await request(session, { kind: 'write', check }, settings =>
      session.client.append(key, bytes, settings),
    );
    const revision = header?.revision ?? 0;
    if (session.format === 'json') {
      session.printJson({ schema: KV_SCHEMA, revision, key, length });
    } else if (session.format === 'plain') {
      session.print('OK\n');
    } else {
      const { green, dim } = session.style;
      const more = dim(`revision ${revision}, ${formatBytes(length)} in all`);
      session.print(`${green('OK')}  ${more}\n`);
    }
    return ExitCode.OK;
  });
}

export const appendCommand = buildCommand<ClientFlags, [string, string], CliContext>({
  func: append,
  parameters: {
    flags: clientFlags,
    aliases: clientAliases,
    positional: {
      kind: 'tuple',
      parameters: [
        { parse: String, brief: 'The key', placeholder: 'key' },
        {
          parse: String,
          brief: 'The data to append; - reads it from standard input',
          placeholder: 'value',
        },
      ],
    },
  },
  docs: {
    brief: 'Append to the value of a key',
    fullDescription:
      'Appends atomically and exactly once, even with concurrent writers or server failures. A missing key is\ncreated. This is a Kontiki extension that etcd servers do not support.',
  },
});
