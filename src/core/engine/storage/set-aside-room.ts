// Measures whether a volume has room for a new replica beside the files that a repair has set aside.

import type { Files } from '../../base/files.ts';
import { join } from '../../base/path.ts';
import { DATABASE_DIR, hasSetAside, type SetAsideRoom } from './set-aside.ts';
import { SNAPSHOT_DIR } from './snapshots/files.ts';

/**
 * Lists the folders that were set aside, and estimates the room that a new replica needs. The estimate is the smallest state
 * among the folders, so that it refuses no repair that would fit.
 */
export function measureSetAside(files: Files, dir: string): SetAsideRoom {
  const folders = files
    .readdirSync(dir)
    .filter(name => hasSetAside([name]))
    .map(name => join(dir, name));
  const stateBytes = (folder: string) =>
    Math.max(...[DATABASE_DIR, SNAPSHOT_DIR].map(name => largestFileIn(files, join(folder, name))));
  const neededBytes = Math.min(...folders.map(stateBytes));
  return { folders, neededBytes, freeBytes: files.volumeOf(dir).freeBytes };
}

/** The bytes on disk of the largest file in a folder or below it. A folder that is missing or unreadable counts as empty. */
export function largestFileIn(files: Files, folder: string): number {
  const sizeOf = (name: string): number => {
    const { kind, usedBytes } = files.lstatSync(join(folder, name))!;
    return kind === 'directory' ? largestFileIn(files, join(folder, name)) : usedBytes;
  };
  try {
    return Math.max(0, ...files.readdirSync(folder).map(sizeOf));
  } catch {
    return 0;
  }
}
