// Syncs a directory. A new or renamed file survives a power cut only after that.

import { closeSync, fsyncSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { canSyncDirectories } from './platform.ts';

export async function syncDirectory(path: string): Promise<void> {
  if (!canSyncDirectories()) return;
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

export function syncDirectorySync(path: string): void {
  if (!canSyncDirectories()) return;
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
