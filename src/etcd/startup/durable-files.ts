// File and directory operations that survive a power loss.

import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { syncDirectorySync } from '../../base/system-directory.ts';

/** The content of `from` must be synced before. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  syncDirectorySync(dirname(to));
}

/** Replaces a file atomically, readable only by its owner. */
export function writeDurably(file: string, text: string): void {
  writeFileSync(`${file}.new`, text, { mode: 0o600, flush: true });
  renameDurably(`${file}.new`, file);
}

/** Creates a directory and its missing parents, accessible only to the owner. */
export function makeDirectory(path: string): void {
  const parent = dirname(resolve(path));
  if (existsSync(path) || parent === path) return;
  makeDirectory(parent);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  syncDirectorySync(parent);
}
