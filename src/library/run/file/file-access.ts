// The application may run as another user than the launcher. It must be able to write the database's folder, so the files
// that the launcher makes for it are for those users, and for nobody else.

import * as fs from 'node:fs';

const STICKY = 0o1000;

export function shareWithWriters(path: string, folder: string): void {
  const { uid, gid, mode } = fs.statSync(folder);
  // In a folder such as /tmp, users can't replace each other's files.
  if (mode & STICKY) return;
  // Only root can give a file away, and some file systems have no owners.
  const hasGroup =
    works(() => fs.chownSync(path, uid, gid)) || works(() => fs.chownSync(path, -1, gid));
  const writers = mode & (hasGroup ? 0o022 : 0o002);
  works(() => fs.chmodSync(path, 0o600 | writers | (writers << 1)));
}

function works(change: () => void): boolean {
  try {
    change();
    return true;
  } catch {
    return false;
  }
}
