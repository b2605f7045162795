// Rule 15: waits for another launcher to release the file, as when a deploy starts the new container before it stops the old.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Log } from '../../core/base/log.ts';
import { sqlite } from '../sqlite/native.ts';
import { isBusy } from './file/busy.ts';
import { LocalFile, targetOf } from './file/database-file.ts';

const POLL_MS = 100;
const REMIND_MS = 30_000;

export interface FileWait {
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Is called once, if there is a wait. */
  onWait(): Promise<void>;
}

/** Resolves to null if the signal ends the wait. */
export async function waitForFile(given: string, wait: FileWait): Promise<LocalFile | null> {
  const path = targetOf(resolve(given));
  for (let logAt = 0; !wait.signal.aborted; await pause(POLL_MS)) {
    try {
      if (!isTaken(path)) return new LocalFile(given, wait.log);
    } catch (error) {
      // A third launcher may have been faster.
      if (!isTaken(path)) throw error;
    }
    if (performance.now() < logAt) continue;
    if (logAt === 0) await wait.onWait();
    logAt = performance.now() + REMIND_MS;
    wait.log(
      'warn',
      `another launcher uses ${path}, so this one waits. Stop it, and this one takes over. If both are meant to run, give each its own --file, and tell its application that path`,
    );
  }
  return null;
}

/** Looks at the lock of PathRecord, whose own wait would block the probes and the signals. */
function isTaken(path: string): boolean {
  const lock = join(`${path}.kontiki`, 'lock');
  if (!existsSync(lock)) return false;
  try {
    const db = new (sqlite().DatabaseSync)(lock, { readOnly: true });
    try {
      db.exec('PRAGMA schema_version');
    } finally {
      db.close();
    }
    return false;
  } catch (error) {
    return isBusy(error);
  }
}
