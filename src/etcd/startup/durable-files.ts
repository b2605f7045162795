// Files and directories that are still there after a loss of power.

import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { syncDirectorySync } from '../../base/system-directory.ts';

/** The content of `from` must be synced before. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  syncDirectorySync(dirname(to));
}

/** For its owner alone. The file has its old content or the new one, whenever the process ends. */
export function writeDurably(file: string, text: string): void {
  writeFileSync(`${file}.new`, text, { mode: 0o600, flush: true });
  renameDurably(`${file}.new`, file);
}

/** With those above it that are missing; for its owner alone. */
export function makeDirectory(path: string): void {
  const parent = dirname(resolve(path));
  if (existsSync(path) || parent === path) return;
  makeDirectory(parent);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  syncDirectorySync(parent);
}
