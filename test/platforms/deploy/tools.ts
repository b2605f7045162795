// Runs the programs that check the files of deploy/.

import { spawnSync } from 'node:child_process';

/** Returns what the program prints on both streams. Throws that text if the program fails. */
export function run(program: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} exited with ${status}: ${stdout}${stderr}`);
  return stdout + stderr;
}
