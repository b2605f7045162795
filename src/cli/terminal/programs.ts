// Helpers for running the user's commands as child processes.

import { type CliError, usageError } from './report.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such command',
  EACCES: 'permission denied; chmod +x makes a script executable',
  ENOTDIR: 'a part of its path is a file, not a folder',
  E2BIG: 'its arguments and environment variables are too long for this system',
  ENOEXEC: 'it names no interpreter; a shell script begins with the line #!/bin/sh',
};

/** Builds the usage error for a command that could not be started. */
export function notStarted(
  program: string,
  { code, message }: NodeJS.ErrnoException,
  next: readonly string[] = [],
): CliError {
  if (program === '') return usageError('The command is empty.', next);
  return usageError(`${program}: ${REASONS[code ?? ''] ?? message}.`, next);
}

/** Whether a terminal is attached. If so, keyboard signals reach child processes directly. */
export function hasTerminal(): boolean {
  return [process.stdin, process.stdout, process.stderr].some(({ isTTY }) => isTTY);
}
