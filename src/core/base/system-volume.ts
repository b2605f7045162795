// The size and the free space of the file system that holds a path.

import { existsSync, type StatsFs, statfsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Volume } from './files.ts';

const UNKNOWN: Volume = { totalBytes: Infinity, freeBytes: Infinity };

/**
 * The total and free bytes of the volume that has the path. Both numbers are Infinity if the file system reports no size.
 * The path need not exist yet.
 */
export function volumeOf(path: string): Volume {
  const parent = dirname(resolve(path));
  if (!existsSync(path) && parent !== path) return volumeOf(parent);
  try {
    return volumeFrom(statfsSync(path));
  } catch {
    // The next read or write reports the problem.
    return UNKNOWN;
  }
}

/**
 * Converts the result of statfs() to a Volume. Blocks are counted in `frsize`, where the runtime reports it. `bsize` is the
 * preferred size of a transfer, and may be far larger.
 */
export function volumeFrom({ bsize, frsize, blocks, bavail }: StatsFs): Volume {
  const unit = frsize || bsize;
  // ramfs, tmpfs without a limit and some FUSE file systems report no size.
  return blocks === 0 ? UNKNOWN : { totalBytes: unit * blocks, freeBytes: unit * bavail };
}
