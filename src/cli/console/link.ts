// `kontiki console`: prints the link with which a browser signs in at an admin port.

import { buildCommand } from '@stricli/core';
import { TOKEN_PATH } from '../../core/replica/system-admin-proof.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { clientAliases, DEFAULT_TIMEOUT_MS } from '../terminal/session.ts';
import { type ConsoleFlags, consoleFlags, runConsoleCommand } from './connection.ts';

function isWord(value: unknown): value is string {
  return typeof value === 'string' && /^[\w.]+$/.test(value);
}

function printLink(this: CliContext, flags: ConsoleFlags): Promise<void> {
  return runConsoleCommand(this, flags, async connection => {
    const { body } = await connection.send(TOKEN_PATH, undefined, DEFAULT_TIMEOUT_MS);
    const { token, key } = Object(body) as Record<string, unknown>;
    if (!isWord(token))
      throw connection.failure(
        'This console is no admin port that needs a link.',
        ExitCode.FAILED,
        'open its address in a browser',
      );
    // A browser sends no fragment, so no log gets the token.
    const link = `${connection.url}/#token=${token}${isWord(key) ? `&key=${key}` : ''}`;
    if (connection.format === 'json')
      connection.printJson({ schema: 'kontiki.console-link/1', link, token });
    else connection.print(`${link}\n`);
    return ExitCode.OK;
  });
}

export const consoleCommand = buildCommand<ConsoleFlags, [], CliContext>({
  func: printLink,
  parameters: { flags: consoleFlags, aliases: clientAliases },
  docs: {
    brief: 'Print the link that opens the web console of an admin port',
    fullDescription:
      "The link gives all access to the node's console, for 12 hours, also after a restart. Run the command as\nthe node's user on its machine, or with the node's KONTIKI_SECRET.",
  },
});
