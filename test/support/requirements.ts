// The optional programs and rights that tests need. Without one, its tests are skipped, and the run's last line names
// it (run-summary.ts). CI and the proof set KONTIKI_NO_SKIPS=1, which makes that a failure.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** The prefix of the log line by which a test's process reports a missing requirement to the reporter. */
export const MISSING = 'missing requirement: ';

/** Returns `isMet`, or throws if it is false and skips are not allowed. */
export function requirement(name: string, isMet: boolean): boolean {
  if (isMet) return true;
  if (process.env['KONTIKI_NO_SKIPS'] === '1')
    throw new Error(`${name} is missing, and KONTIKI_NO_SKIPS=1 forbids skipping its tests`);
  console.warn(`${MISSING}${name}`);
  return false;
}

export function hasProgram(name: string): boolean {
  return requirement(name, findProgram(name) !== undefined);
}

/** The path of the first of these programs in PATH. */
export function findProgram(...names: readonly string[]): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.flatMap(folder => names.map(name => join(folder, name))).find(existsSync);
}
