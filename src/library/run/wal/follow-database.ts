// Rules `first-batch` and `file-in-use`: attaches the launcher to a SQLite file that the running application has opened.

import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import type { Log } from '../../../core/base/log.ts';
import { isBusy } from '../file/busy.ts';
import { headerAt } from '../file/file-pages.ts';
import { usesFile } from '../file/file-use.ts';
import { notSqliteError } from '../file/not-sqlite.ts';
import { databasesOf } from '../file/other-state.ts';
import type { Changes, StartContext, StoredPages } from '../launcher/site.ts';
import { LockWatch } from './lock-watch.ts';
import { limitWal, type Suspendable } from './wal-limits.ts';
import { type ReaderSettings, WalReader } from './wal-reader.ts';

const BUSY_RETRY_MS = 20;
const BUSY_MS_MAX = 10_000;

export interface Running {
  readonly group: Suspendable & { readonly processes: number[] };
  /** Ends with the epoch. */
  readonly signal: AbortSignal;
  readonly log: Log;
  /** Asks the ready path. */
  probe(): Promise<unknown>;
  /** Rule `lost-locks`. */
  lostLocks(pid: number, mustRestart: boolean): void;
}

/** The launcher's hold on the data during one epoch. It is made before the application starts. */
export interface Attachment {
  attach(application: Running, stored: StoredPages, context: StartContext): Promise<Changes>;
  /** Call it once the application has ended. */
  close(): Promise<void>;
}

interface Checked {
  readonly isNew: boolean;
  /** The files that the launcher has attached to. */
  readonly followed: readonly string[];
  /** The launcher does not switch the file to WAL. */
  readonly keepsMode?: boolean;
}

/**
 * Throws if the launcher can't follow the file, or the application does not use it. Resolves to false for a file that keeps its
 * rollback journal.
 */
export async function checkDatabase(
  path: string,
  { group, log, probe }: Running,
  { isNew, followed, keepsMode = false }: Checked,
): Promise<boolean> {
  const unused = () => unusedError(path, databasesOf(group.processes, [path, ...followed]));
  const sizeOf = (end: string) => fs.statSync(path + end, { throwIfNoEntry: false })?.size;
  if (sizeOf('') === undefined || !fs.statSync(path).isFile()) throw unused();
  const header = sizeOf('') === 0 ? undefined : headerAt(path);
  if (header === null) throw notSqliteError(path);
  if (keepsMode && header?.isWal !== true) return false;
  // With exclusive locking, SQLite keeps the index of the WAL in its own memory.
  if (sizeOf('-wal') && !sizeOf('-shm')) throw lockedError(path);
  if (!isNew && header?.isWal === false)
    log(
      'warn',
      `the application has taken ${path} out of WAL mode, and the launcher switches it back. A connection that sets another journal_mode from now on gets the error "database is locked", so set it to WAL`,
    );
  if (!(await usesFile(path, group.processes, probe))) throw unused();
  return true;
}

/** Opens a reader of the database's WAL. The WAL stays bounded until the reader is closed. */
export async function followDatabase(
  settings: Omit<ReaderSettings, 'locks'>,
  { group, signal, lostLocks }: Running,
): Promise<WalReader> {
  const locks = new LockWatch(settings.path, () => group.processes);
  for (const until = performance.now() + BUSY_MS_MAX; ; await pause(BUSY_RETRY_MS)) {
    signal.throwIfAborted();
    try {
      const reader = new WalReader({ ...settings, locks });
      void limitWal(reader, group, lostLocks);
      return reader;
    } catch (error) {
      if (!isBusy(error)) throw error;
      if (performance.now() > until) throw lockedError(settings.path);
    }
  }
}

function unusedError(path: string, others: readonly string[]): Error {
  const seen = others.length === 0 ? '' : ` It has ${others.join(' and ')} open.`;
  return new Error(
    `the application answers, but has not opened ${path} with SQLite to do so. Its writes may not be replicated.${seen} Set --file to the database that its server uses. If it connects at its first query or for each request, choose a path for --ready that reads the database`,
  );
}

function lockedError(path: string): Error {
  return new Error(
    `the application keeps ${path} locked, so the launcher can't read it. It must not use PRAGMA locking_mode = EXCLUSIVE or a driver without SQLite's shared WAL index, or leave a transaction open. With --dir, such a database needs no --file`,
  );
}
