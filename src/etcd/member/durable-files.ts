// Files and directories that are still there after a loss of power.

import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, renameSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { canSyncDirectories } from '../../platform.ts';

/** The content of `from` must be synced before. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  syncDirectory(dirname(to));
}

/** With those above it that are missing; for its owner alone. */
export function makeDirectory(path: string): void {
  const parent = dirname(resolve(path));
  if (existsSync(path) || parent === path) return;
  makeDirectory(parent);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  syncDirectory(parent);
}

export function syncDirectory(path: string): void {
  if (!canSyncDirectories()) return;
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
