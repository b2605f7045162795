// The storage options of a node: files in a directory, or memory.

import { resolve } from 'node:path';
import { wrongValue } from '../base/check-options.ts';
import { systemHost } from '../base/system-host.ts';
import { checkExpandedOrFound } from '../base/system-unexpanded.ts';
import { MemoryDisk } from '../engine/storage/memory/disk.ts';
import { inspectDirectory } from '../engine/storage/salvage/inspect.ts';
import { DATABASE_DIR, openDamagedStore } from '../engine/storage/set-aside.ts';
import { NodeDisk } from '../engine/storage/system/disk.ts';
import { directoryStorage, openOn } from './directory-storage.ts';
import type { StorageKind } from './kinds.ts';
import { madeFromRecipe } from './recipes.ts';

/** Stores the node's data in a directory of its own, which is created if absent and locked while the node runs. */
export function fileStorage(dir: string): StorageKind {
  if (typeof dir !== 'string' || dir === '') throw wrongValue('dir', dir, "a directory's path");
  checkExpandedOrFound('dir', dir);
  // The program may change its working directory before the node opens, or before its thread does.
  const root = resolve(dir);
  const storage = directoryStorage(systemHost, dir, () => new NodeDisk(root));
  return madeFromRecipe({
    ...storage,
    recipe: root,
    machineDirectory: resolve(root, DATABASE_DIR),
  });
}

/**
 * Keeps the data in memory, so it is lost when the process exits; the node then has to be re-added, as after a disk
 * loss. The same object keeps its content from one open to the next, as a disk would.
 */
export function memoryStorage(): StorageKind {
  return storageOn(new MemoryDisk());
}

/** Storage on a memory disk that the caller can inspect. For tests. */
export function storageOn(disk: MemoryDisk): StorageKind {
  const options = { segmentBytes: 1024 * 1024 };
  return {
    inspect: () => inspectDirectory(disk),
    open: (identity, request) => openOn(disk, identity, request, options),
    openDamaged: () => openDamagedStore(disk),
  };
}
