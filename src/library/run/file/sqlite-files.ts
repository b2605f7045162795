// A SQLite database as its set of files.

import * as fs from 'node:fs';

/** The files that hold a database's contents. */
export const DATA_ENDS = ['', '-wal', '-journal'];
export const ALL_ENDS = [...DATA_ENDS, '-shm'];

export function statOf(path: string): fs.Stats | undefined {
  return fs.statSync(path, { throwIfNoEntry: false });
}

/** A stamp of the database's files, which changes with any write to the database. */
export function stampOf(path: string): string {
  const stats = DATA_ENDS.map(end => statOf(path + end));
  return stats.map(one => (one?.size ? `${one.ino}/${one.size}/${one.ctimeMs}` : '')).join();
}

export function removeAll(path: string): void {
  for (const end of ALL_ENDS) fs.rmSync(path + end, { force: true });
}
