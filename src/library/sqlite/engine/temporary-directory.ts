// Directs SQLite's temporary files, for sorting and for savepoints, to the directory of the node that runs a statement.
// SQLite has one such setting for a process. It deletes each file as soon as it has opened it.

import { type NativeDatabase, sqlite } from '../native.ts';

/** The PRAGMA drops the temporary tables of its connection, and so needs one of its own. */
let setter: NativeDatabase | undefined;
let current = '';

/**
 * Sets the directory for SQLite's temporary files.
 * @param directory An absolute path.
 */
export function useTemporaryDirectory(directory: string): void {
  if (directory === current) return;
  setter ??= new (sqlite().DatabaseSync)(':memory:');
  current = directory;
  try {
    setter.exec(`PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}'`);
  } catch {
    // The directory is gone or read-only, which the node's own writes report.
  }
}

export function releaseTemporaryDirectory(directory: string): void {
  if (directory === current) useTemporaryDirectory('');
}
