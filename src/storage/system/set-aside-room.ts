// Measures whether a volume has room for a new replica beside the files that a repair has set aside.

import { lstat, readdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { hasSetAside, type SetAsideRoom } from '../set-aside.ts';
import { SNAPSHOT_DIR } from '../snapshots/files.ts';

const BLOCK_BYTES = 512;

/** The estimate is the smallest state among the folders, so that it refuses no repair that would fit. */
export async function measureSetAside(dir: string): Promise<SetAsideRoom> {
  const folders = (await readdir(dir))
    .filter(name => hasSetAside([name]))
    .map(name => join(dir, name));
  const stateBytes = async (folder: string) =>
    Math.max(
      await largestFileIn(join(folder, 'db')),
      await largestFileIn(join(folder, SNAPSHOT_DIR)),
    );
  const neededBytes = Math.min(...(await Promise.all(folders.map(stateBytes))));
  const { bavail, bsize } = await statfs(dir);
  return { folders, neededBytes, freeBytes: bavail * bsize };
}

/** A folder that is missing or unreadable counts as empty. */
async function largestFileIn(folder: string): Promise<number> {
  try {
    const names = await readdir(folder, { recursive: true });
    const files = await Promise.all(names.map(name => lstat(join(folder, name))));
    return Math.max(0, ...files.map(({ blocks }) => blocks * BLOCK_BYTES));
  } catch {
    return 0;
  }
}
