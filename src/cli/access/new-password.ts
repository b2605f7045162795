// Reads a user's new password from the terminal or from standard input.

import { createInterface } from 'node:readline';
import { decodeText } from '../../core/base/text-encoding.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, usageError } from '../terminal/report.ts';
import { readInput } from '../terminal/stdin.ts';
import { printable } from '../terminal/table.ts';

const INPUT_BYTES_MAX = 4096;

/**
 * Reads a new password from the terminal or from standard input. On a terminal the password is not shown, and with
 * `confirms` it is typed twice.
 */
export async function readPassword(
  context: CliContext,
  user: string,
  confirms: boolean,
): Promise<string> {
  if (context.stdin.isTTY !== true)
    return nonEmpty(onlyLine(await readInput(context.stdin, INPUT_BYTES_MAX)));
  const prompts = [
    `New password of ${printable(user)}: `,
    ...(confirms ? ['Type it again: '] : []),
  ];
  const [password = '', repeated = password] = await askHidden(context, prompts);
  if (repeated !== password) throw usageError('The passwords differ. Nothing was changed.');
  return nonEmpty(password);
}

/**
 * Returns the password, or throws a usage error if it is empty. An unset shell variable must not become a password that
 * everybody can guess.
 */
export function nonEmpty(password: string): string {
  if (password !== '') return password;
  throw usageError('The new password is empty. Nothing was changed.', [
    'run the command on a terminal, or pipe the password into it',
  ]);
}

function onlyLine(input: Uint8Array): string {
  const line = decodeText(input).replace(/[\r\n]+$/, '');
  if (!/[\r\n\0\ufffd]/.test(line)) return line;
  throw usageError(
    'Standard input must be one line of UTF-8 text: the password. Nothing was changed.',
  );
}

async function askHidden(
  { stdin, process }: CliContext,
  prompts: readonly string[],
): Promise<string[]> {
  // Without an output stream nothing is echoed. Ctrl-C and Ctrl-D close the reader.
  const reader = createInterface({
    input: stdin as NodeJS.ReadStream,
    terminal: true,
    historySize: 0,
  });
  const answers: string[] = [];
  try {
    process.stderr.write(prompts[0]!);
    for await (const line of reader) {
      if (answers.push(line) === prompts.length) return answers;
      process.stderr.write(`\n${prompts[answers.length]}`);
    }
  } finally {
    reader.close();
    process.stderr.write('\n');
  }
  throw new CliError({
    headline: 'Interrupted: nothing was changed.',
    details: [],
    exitCode: ExitCode.INTERRUPTED,
  });
}
