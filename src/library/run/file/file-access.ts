// Gives the files that the launcher makes for the application their mode and owner. The application may run as another
// user than the launcher.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { chown as tryChown } from '../../run-format/folder-entries.ts';
import type { FileAccess } from '../decisions/roster.ts';

const STICKY = 0o1000;

export function accessOf(path: string): FileAccess | undefined {
  const stat = fs.statSync(path, { throwIfNoEntry: false });
  return stat?.isFile() ? { mode: stat.mode & 0o777, uid: stat.uid, gid: stat.gid } : undefined;
}

/** Makes the file at `path` as accessible as `database` was, which may have been on another machine. */
export function giveAccess(path: string, database: string, access: FileAccess | undefined): void {
  if (access === undefined) return shareWithWriters(path, dirname(database));
  const folder = fs.statSync(dirname(database));
  // The application can write the folder, so it is the folder's owner unless others may write there too.
  const isShared = (folder.mode & 0o022) !== 0;
  const hasGroup = chown(path, isShared && access.uid !== 0 ? access.uid : folder.uid, access.gid);
  works(() => fs.chmodSync(path, 0o600 | (access.mode & (hasGroup ? 0o077 : 0o007))));
}

/** A roster of 0.12 has no mode, so the file is for those who may write its folder. */
function shareWithWriters(path: string, folder: string): void {
  const { uid, gid, mode } = fs.statSync(folder);
  // In a folder such as /tmp, users can't replace each other's files.
  if (mode & STICKY) return;
  const hasGroup = chown(path, uid, gid);
  const writers = mode & (hasGroup ? 0o022 : 0o002);
  works(() => fs.chmodSync(path, 0o600 | writers | (writers << 1)));
}

/** Returns whether the file has the group. Only root can give a file away, and some file systems have no owners. */
function chown(path: string, uid: number, gid: number): boolean {
  return tryChown(path, uid, gid) || tryChown(path, -1, gid);
}

function works(change: () => void): boolean {
  try {
    change();
    return true;
  } catch {
    return false;
  }
}
