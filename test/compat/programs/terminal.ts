// Runs a command line on a pseudo-terminal, where the demo reads keys and the command line prints tables.

import { type SpawnOptionsWithoutStdio, spawn } from 'node:child_process';
import { findProgram, requirement } from '../../support/requirements.ts';
import { RunningProgram } from '../../support/running-program.ts';

export function hasTerminal(): boolean {
  const isThere = process.platform === 'linux' && findProgram('script') !== undefined;
  return requirement('script of util-linux', isThere);
}

export function inTerminal(line: string, options: SpawnOptionsWithoutStdio = {}): RunningProgram {
  const child = spawn('script', ['--quiet', '--return', '--command', line, '/dev/null'], options);
  return new RunningProgram(child);
}

/** Presses a key of the demo that needs a leader. A busy machine may hold an election at any moment. */
export async function pressAtLeader(demo: RunningProgram, key: string): Promise<void> {
  do {
    demo.output = '';
    demo.type(key);
    await demo.says(new RegExp(`\\] ${key} .*\\r`));
  } while (demo.output.includes('there is no leader'));
}

export async function pressCtrlC(program: RunningProgram): Promise<void> {
  if (program.isRunning) program.type('\x03');
  await program.ended().catch(() => {});
}
