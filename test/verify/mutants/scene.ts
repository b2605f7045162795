// Plays the test that has to notice a planted bug.

import { execFile } from 'node:child_process';
import type { Scene } from './mutant.ts';

/** A file that does not even load has no failed test, and does not count. */
export async function failsWith(name: string, [file, title]: Scene): Promise<boolean> {
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--bail=1'];
  const args = [...vitest, '--config', 'test/verify/mutants/planted.config.ts', file, '-t', title];
  const env = { PATH: process.env.PATH, KONTIKI_PLANTED: name };
  const report = await new Promise<string>(resolve => {
    execFile(process.execPath, args, { env }, (_, stdout) => resolve(stdout));
  });
  return JSON.parse(report.slice(report.indexOf('{'))).numFailedTests > 0;
}
