// A node's storage in a directory, on a real or a simulated disk.

import { pause } from '../base/clock.ts';
import type { Host } from '../base/host.ts';
import type { Disk } from '../engine/storage/disk.ts';
import { type Identity, StorageError } from '../engine/storage/log-store.ts';
import { type FileLogStore, type LogStoreOptions, openLogStore } from '../engine/storage/open.ts';
import { inspectDirectory } from '../engine/storage/salvage/inspect.ts';
import { openDamagedStore } from '../engine/storage/set-aside.ts';
import { measureSetAside } from '../engine/storage/set-aside-room.ts';
import type { StorageKind, StorageRequest } from './kinds.ts';

export { derivedCluster as givenCluster } from '../engine/wire/derived-identity.ts';

const LOCK_RETRY_MS = 200;

export function directoryStorage(host: Host, dir: string, disk: () => Disk): StorageKind {
  const open: StorageKind['open'] = (identity, request) =>
    whenUnlocked(host, () => openOn(disk(), identity, request), dir, request);
  const inspect: StorageKind['inspect'] = request =>
    whenUnlocked(host, () => inspectDirectory(disk()), dir, request);
  return {
    open,
    inspect,
    openDamaged: () => openDamagedStore(disk()),
    measureSetAside: async () => measureSetAside(host.files, dir),
  };
}

async function whenUnlocked<T>(
  host: Host,
  open: () => Promise<T>,
  dir: string,
  { lockWaitMs = 0, log }: StorageRequest,
): Promise<T> {
  const until = host.clock.now() + lockWaitMs;
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await open();
    } catch (error) {
      const isLocked = error instanceof StorageError && error.code === 'LOCKED';
      if (!isLocked || host.clock.now() >= until) throw error;
      if (isFirst)
        log('warn', `another node holds ${dir}: waiting up to ${lockWaitMs} ms for it to end.`);
      await pause(host.clock, LOCK_RETRY_MS);
    }
  }
}

export function openOn(
  disk: Disk,
  identity: Identity,
  { trailingEntries, segmentBytes, log, isAnyNode = false, makeRoom }: StorageRequest,
  more: LogStoreOptions = {},
): Promise<FileLogStore> {
  const adopts = isAnyNode ? 'clusterAndNode' : 'cluster';
  const options = { trailingEntries, ...(segmentBytes && { segmentBytes }), ...more };
  return openLogStore({
    disk,
    identity,
    adopts,
    options,
    makeRoom,
    log: line => log('warn', line),
  });
}
