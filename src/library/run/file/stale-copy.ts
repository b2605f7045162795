// A process outside the application's command, such as an operator's import, may keep the file open after its epoch has
// ended. SQLite would let it go on committing to that copy, so the launcher takes the copy's write lock.

import { setTimeout as pause } from 'node:timers/promises';
import { type NativeDatabase, sqlite } from '../../sqlite/native.ts';
import { userOf } from '../process/process-list.ts';
import { isBusy } from './busy.ts';

const RETRY_MS = 5;
const CHECK_MS = 2000;

/** Holds the write lock until no other process has the file open. Never rejects. */
export async function refuseWrites(path: string): Promise<void> {
  let db: NativeDatabase | undefined;
  try {
    db = new (sqlite().DatabaseSync)(path);
    while (!takesLock(db)) await pause(RETRY_MS, undefined, { ref: false });
    do await pause(CHECK_MS, undefined, { ref: false });
    while ((userOf(path) ?? userOf(`${path} (deleted)`)) !== undefined);
  } catch {
    // The file is no database that a process could commit to.
  } finally {
    db?.close();
  }
}

function takesLock(db: NativeDatabase): boolean {
  try {
    db.exec('BEGIN IMMEDIATE');
    return true;
  } catch (error) {
    if (isBusy(error)) return false;
    throw error;
  }
}
