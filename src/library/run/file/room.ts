// The free space that the launcher leaves on its disk. A full disk would stop the node too, and so cost its vote.

import * as fs from 'node:fs';

/** Room for the growth of the application's WAL and of the node's log. */
const SPARE_BYTES = 32 * 1024 * 1024;

/** The bytes that the folder's disk lacks for `bytes` more, or 0. */
export function lackingBytes(folder: string, bytes: number): number {
  const { bavail, bsize, blocks } = fs.statfsSync(folder);
  // Some file systems report no sizes.
  return blocks === 0 ? 0 : Math.max(0, bytes + SPARE_BYTES - bavail * bsize);
}

export function noRoomText(bytes: number, path: string): string {
  return `the disk lacks ${Math.ceil(bytes / 2 ** 20)} MiB for ${path}. Give each node room for four times the database, and 150 MiB more`;
}
