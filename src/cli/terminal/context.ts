// The parts of the process that a command may use. Tests pass in their own.

import type { CommandContext, StricliProcess } from '@stricli/core';

export interface CliStream {
  write(text: string | Uint8Array): unknown;
  readonly isTTY?: boolean;
  getColorDepth?(env?: object): number;
}

export type Environment = Readonly<Partial<Record<string, string>>>;

export interface CliInput extends AsyncIterable<Uint8Array | string> {
  readonly isTTY?: boolean;
}

export interface CliProcess extends StricliProcess {
  readonly stdout: CliStream;
  readonly stderr: CliStream;
  readonly env: Environment;
  exitCode?: number | string | null;
}

export interface CliContext extends CommandContext {
  readonly process: CliProcess;
  readonly stdin: CliInput;
}

/** Sets the exit code: an ExitCode, or the exit code of a child command. */
export function exitWith(context: CliContext, code: number): void {
  context.process.exitCode = code;
}
