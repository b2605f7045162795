// Commands of the user that run below this program.

import { type CliError, usageError } from './report.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such command',
  EACCES: 'it may not be run; chmod +x makes a script a command',
  ENOTDIR: 'a part of its path is a file, not a folder',
  E2BIG: 'its arguments and environment variables are too long for this system',
  ENOEXEC:
    'it does not say by what it is run; a script of the shell begins with the line #!/bin/sh',
};

/** For a command that did not start. */
export function notStarted(
  program: string,
  { code, message }: NodeJS.ErrnoException,
  next: readonly string[] = [],
): CliError {
  if (program === '') return usageError('The command is empty.', next);
  return usageError(`${program}: ${REASONS[code ?? ''] ?? message}.`, next);
}

/** Then the keyboard's signals reach a command by themselves. */
export function hasTerminal(): boolean {
  return [process.stdin, process.stdout, process.stderr].some(({ isTTY }) => isTTY);
}
