// The programs that check the files of deploy/. Without one, its tests are skipped with a warning; in CI that is a failure.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

export function hasProgram(name: string): boolean {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  if (folders.some(folder => existsSync(join(folder, name)))) return true;
  if (process.env['CI'] === 'true') throw new Error(`${name} is not installed, but CI needs it`);
  console.warn(`SKIPPED: ${name} is not installed, so its checks of deploy/ do not run`);
  return false;
}

/** Returns what the program prints on both streams. Throws that text if the program fails. */
export function run(program: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} exited with ${status}: ${stdout}${stderr}`);
  return stdout + stderr;
}
