// Rule `open-files`: finds the files to which a direct write may be in progress. With Linux's AIO, such a write changes the file's time when it
// is submitted, and makes no event when it lands. No call waits for it, so a reading in between has the old bytes.

import * as fs from 'node:fs';
import { directFilesOf } from './open-files.ts';

/** Whether a write that was submitted to the file before `timeMs` may still be in progress. */
export type DirectCheck = (inode: bigint, timeMs: number) => boolean;

export function directCheckOf(processes: () => readonly number[]): DirectCheck {
  let listing = { atMs: Number.NEGATIVE_INFINITY, inodes: null as Set<bigint> | null };
  return (inode, timeMs) => {
    if (!mayHaveAio()) return false;
    if (listing.atMs < timeMs) listing = { atMs: Date.now(), inodes: directFilesOf(processes()) };
    return listing.inodes?.has(inode) ?? true;
  };
}

/** False if no process of the machine has a context for AIO. */
function mayHaveAio(): boolean {
  try {
    return Number(fs.readFileSync('/proc/sys/fs/aio-nr', 'latin1')) !== 0;
  } catch {
    return true;
  }
}
