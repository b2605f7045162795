// The storage options of a node: files in a directory, or memory.

import { setTimeout as pause } from 'node:timers/promises';
import { wrongValue } from '../base/check-options.ts';
import type { Disk } from '../storage/disk.ts';
import { type Identity, StorageError } from '../storage/log-store.ts';
import { MemoryDisk } from '../storage/memory/disk.ts';
import { type FileLogStore, type LogStoreOptions, openLogStore } from '../storage/open.ts';
import { inspectDirectory } from '../storage/salvage/inspect.ts';
import { openDamagedStore } from '../storage/set-aside.ts';
import { NodeDisk } from '../storage/system/disk.ts';
import { measureSetAside } from '../storage/system/set-aside-room.ts';
import type { StorageKind, StorageRequest } from './kinds.ts';

export { derivedCluster as givenCluster } from '../wire/derived-identity.ts';

/** Stores the node's data in a directory of its own, which is created if absent and locked while the node runs. */
export function fileStorage(dir: string): StorageKind {
  if (typeof dir !== 'string' || dir === '') throw wrongValue('dir', dir, "a directory's path");
  const open: StorageKind['open'] = (identity, request) =>
    whenUnlocked(() => openOn(new NodeDisk(dir), identity, request), dir, request);
  const inspect: StorageKind['inspect'] = request =>
    whenUnlocked(() => inspectDirectory(new NodeDisk(dir)), dir, request);
  return {
    open,
    inspect,
    openDamaged: () => openDamagedStore(new NodeDisk(dir)),
    measureSetAside: () => measureSetAside(dir),
    recipe: dir,
  };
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

const LOCK_RETRY_MS = 200;

async function whenUnlocked<T>(
  open: () => Promise<T>,
  dir: string,
  { lockWaitMs = 0, log }: StorageRequest,
): Promise<T> {
  const until = performance.now() + lockWaitMs;
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await open();
    } catch (error) {
      const isLocked = error instanceof StorageError && error.code === 'LOCKED';
      if (!isLocked || performance.now() >= until) throw error;
      if (isFirst)
        log('warn', `another node holds ${dir}: waiting up to ${lockWaitMs} ms for it to end.`);
      await pause(LOCK_RETRY_MS);
    }
  }
}

function openOn(
  disk: Disk,
  identity: Identity,
  { trailingEntries, segmentBytes, log, isAnyNode = false }: StorageRequest,
  more: LogStoreOptions = {},
): Promise<FileLogStore> {
  const adopts = isAnyNode ? 'clusterAndNode' : 'cluster';
  const options = { trailingEntries, ...(segmentBytes && { segmentBytes }), ...more };
  return openLogStore({ disk, identity, adopts, options, log: line => log('warn', line) });
}
