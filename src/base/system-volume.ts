// The size and the free space of the file system that holds a path.

import { existsSync, statfsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Volume } from './files.ts';

const UNKNOWN: Volume = { totalBytes: Infinity, freeBytes: Infinity };

/** Both numbers are Infinity if the file system reports no size. The path need not exist yet. */
export function volumeOf(path: string): Volume {
  const parent = dirname(resolve(path));
  if (!existsSync(path) && parent !== path) return volumeOf(parent);
  try {
    const { bsize, bavail, blocks } = statfsSync(path);
    return blocks === 0 ? UNKNOWN : { totalBytes: bsize * blocks, freeBytes: bsize * bavail };
  } catch {
    // The next read or write reports the problem.
    return UNKNOWN;
  }
}
