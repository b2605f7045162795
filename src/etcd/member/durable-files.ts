// Files that are whole or absent after a crash.

import { closeSync, fsyncSync, openSync, renameSync } from 'node:fs';
import { dirname } from 'node:path';

/** The content of `from` must be synced before. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  // Windows can't sync a directory.
  if (process.platform === 'win32') return;
  const directory = openSync(dirname(to), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
