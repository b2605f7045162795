// Rule `file-in-use`: finds out whether the server that answers uses the file. That an earlier step of the command has opened it, such
// as a migration, proves nothing. Call this before the launcher attaches to the file (rule `read-only-wal`).

import * as fs from 'node:fs';
import { sqlite } from '../../sqlite/native.ts';
import { HAS_PROCESS_LIST, openedBy } from '../process/process-list.ts';
import { isBusy } from './busy.ts';
import { accessOf, giveAccess } from './file-access.ts';
import { headerAt } from './file-pages.ts';

/** Whether the application has the file open, or opens it for the request that `probe` sends. */
export async function usesFile(
  path: string,
  processes: readonly number[],
  probe: () => Promise<unknown>,
): Promise<boolean> {
  if (openedBy(processes).includes(path)) return true;
  // Outside WAL mode, only the list of processes shows an idle connection.
  if (!HAS_PROCESS_LIST && headerAt(path)?.isWal !== true) return true;
  if (hasConnection(path)) return true;
  // SQLite fills an empty index when it opens the file, and deletes it when it closes.
  const index = `${path}-shm`;
  fs.writeFileSync(index, '', { flag: 'a' });
  giveAccess(index, path, accessOf(path));
  await probe();
  return fs.statSync(index, { throwIfNoEntry: false })?.size !== 0;
}

/** Switches the file to WAL mode, in which the last connection deletes the index. */
function hasConnection(path: string): boolean {
  const db = new (sqlite().DatabaseSync)(path);
  try {
    db.exec('PRAGMA journal_mode = WAL; PRAGMA schema_version');
  } catch (error) {
    if (isBusy(error)) return true;
    throw error;
  } finally {
    db.close();
  }
  return fs.existsSync(`${path}-shm`);
}
