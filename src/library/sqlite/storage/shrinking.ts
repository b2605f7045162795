// Gives a database's free pages back to the file system. That moves pages but no rows, so each node does it by itself.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { systemFiles } from '../../../core/base/system-files.ts';
import { type NativeDatabase, sqlite } from '../native.ts';
import { BUSY_MS } from './storage.ts';

/** The PRAGMA that lets a database release free pages. It takes effect in a new database, and in a copy. */
export const SHRINKABLE = 'PRAGMA auto_vacuum = INCREMENTAL';
const INCREMENTAL = 2;
/** New rows reuse free pages, so this many stay. */
const KEPT = { pages: 1024, share: 1 / 8 };
/** The most that one commit releases, because it blocks the event loop. */
const STEP_PAGES = 512;

/** Runs a pragma, and returns its first value. */
export type Pragma = (text: string) => number;

export function pragmaOf(prepare: (sql: string) => { all(): object[] }): Pragma {
  return text => Number(Object.values(prepare(`PRAGMA ${text}`).all()[0] ?? {})[0]);
}

/**
 * Releases some free pages, if the database has many. Call it in a write transaction. Returns whether it has released pages.
 * The next checkpoint shortens the file.
 */
export function releasePages(pragma: Pragma): boolean {
  if (!hasManyFreePages(pragma) || pragma('auto_vacuum') !== INCREMENTAL) return false;
  pragma(`incremental_vacuum(${STEP_PAGES})`);
  return true;
}

/**
 * Replaces a closed database that can't release its many free pages by a compact copy that can. Unlike VACUUM, that keeps
 * all row ids. Without room for the copy, the database stays as it is.
 */
export function makeShrinkable(path: string, temporary: string): void {
  if (!fs.existsSync(path)) return;
  let db: NativeDatabase | undefined;
  try {
    const source = new (sqlite().DatabaseSync)(path, { timeout: BUSY_MS });
    db = source;
    const pragma = pragmaOf(sql => source.prepare(sql));
    if (!hasManyFreePages(pragma) || pragma('auto_vacuum') === INCREMENTAL) return;
    const copy = fs.openSync(temporary, 'wx', 0o600);
    try {
      source.exec(SHRINKABLE);
      source.prepare('VACUUM INTO ?').get(temporary);
      systemFiles.syncDescriptorSync(copy);
    } finally {
      fs.closeSync(copy);
    }
    source.close();
    db = undefined;
    // A WAL that is left belongs to another process's connection, and must never lie beside the copy.
    if (!fs.existsSync(`${path}-wal`)) systemFiles.renameSync(temporary, path);
  } catch {
    // A damaged database is reported when it is opened for use.
  } finally {
    db?.close();
    systemFiles.rmSync(temporary);
  }
  systemFiles.syncDirectorySync(dirname(path));
}

function hasManyFreePages(pragma: Pragma): boolean {
  const free = pragma('freelist_count');
  return free > KEPT.pages && free > KEPT.share * pragma('page_count');
}
