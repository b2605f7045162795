// The identity of a file, which its path can't give: a file may have several names, and a name may pass to another file.

import type { BigIntStats } from 'node:fs';

/** A file's identity, from its device and inode. An inode's number is unique only within its device. */
export function inodeOf({ dev, ino }: BigIntStats): bigint {
  return (dev << 64n) | ino;
}
