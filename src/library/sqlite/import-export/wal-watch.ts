// Warns if the `-wal` file of an imported database appears or changes after the import has begun, as when the two files
// are copied in one after the other. The database alone is valid, so nothing else would show that rows are missing.

import { stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ImportContext } from '../../node/interfaces/import-source.ts';

const CHECK_MS = 2000;

export interface WalFile {
  readonly path: string;
  /** Its size and time of change. Null if it is missing or empty: a mere reader creates an empty one. */
  readonly version: string | null;
}

export async function walFileOf(database: string): Promise<WalFile> {
  const path = `${database}-wal`;
  return { path, version: await versionOf(path) };
}

/**
 * Warns if the WAL of an imported database appears or changes. It ends with the warning or with the signal, and does not
 * keep the process alive.
 */
export async function watchWal(
  { path, version }: WalFile,
  { signal, log }: ImportContext,
): Promise<void> {
  while (await sleep(CHECK_MS, true, { signal, ref: false }).catch(() => false)) {
    const now = await versionOf(path);
    if (now === null || now === version) continue;
    return log(
      'warn',
      `${path} has appeared or changed since the import began, so the cluster may lack rows. Stop the program that writes to it, and make one file with VACUUM INTO. Then import that file, with new data directories and an empty backup location.`,
    );
  }
}

async function versionOf(path: string): Promise<string | null> {
  const found = await stat(path).catch(() => null);
  return found === null || found.size === 0 ? null : `${found.size} ${found.mtimeMs}`;
}
