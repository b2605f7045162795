// The files that a node keeps in its data directory besides its log and its state.
//
//     applying             the commands in progress: version 1 and two indexes, as little-endian doubles
//     replaced/*.kbackup   the states that repairs have replaced

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import type { Disk } from '../../../core/storage/disk.ts';
import { NodeDisk } from '../../../core/storage/system/disk.ts';
import type { Backup } from '../backups/options.ts';
import type { SideFiles } from '../consistency/parts.ts';
import type { ProgressFile } from '../machine/apply-progress.ts';

const VERSION = 1;
const RANGE_MAX = 65_536;
const REPLACED = 'replaced';
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;

export function sideFilesIn(directory: string): SideFiles {
  const root = resolve(directory);
  return {
    progress: progressFile(join(root, 'applying')),
    setAside: capture => setAside(new NodeDisk(root), capture),
  };
}

/** The file is only a hint, so no error of it matters. */
function progressFile(path: string): ProgressFile {
  const bytes = Buffer.alloc(24);
  let descriptor: number | null = null;
  let isClosed = false;
  bytes.writeDoubleLE(VERSION, 0);
  return {
    read() {
      try {
        const stored = fs.readFileSync(path);
        const first = stored.readDoubleLE(8);
        const last = stored.readDoubleLE(16);
        if (
          stored.readDoubleLE(0) === VERSION &&
          Number.isSafeInteger(first) &&
          last - first < RANGE_MAX
        )
          return [first, last];
      } catch {}
      return [0, 0];
    },
    write(first, last) {
      if (isClosed) return;
      bytes.writeDoubleLE(first, 8);
      bytes.writeDoubleLE(last, 16);
      try {
        descriptor ??= fs.openSync(path, 'w', 0o600);
        fs.writeSync(descriptor, bytes, 0, bytes.length, 0);
      } catch {}
    },
    close() {
      if (!isClosed && descriptor !== null) fs.close(descriptor, () => {});
      isClosed = true;
    },
  };
}

async function setAside(disk: Disk, capture: () => Promise<Backup>): Promise<string> {
  const partial = `${REPLACED}/partial`;
  await disk.makeDir(REPLACED);
  await disk.syncDir('');
  const file = await disk.open(partial, 'ifMissing');
  try {
    await file.truncate(0);
    const backup = await capture();
    let size = 0;
    let synced = 0;
    for await (const piece of backup) {
      await file.write(size, piece);
      size += piece.length;
      if (size - synced < SYNC_EVERY_BYTES) continue;
      // The log must neither run out of room nor wait behind one large sync.
      if ((await disk.spareBytes()) < SYNC_EVERY_BYTES)
        throw new Error(`${disk.describe('')} has no room for it.`);
      await file.sync();
      synced = size;
    }
    await file.sync();
    const name = `${REPLACED}/${backup.createdAt.toISOString().replaceAll(':', '-')}.kbackup`;
    await disk.rename(partial, name);
    await disk.syncDir(REPLACED);
    return disk.describe(name);
  } finally {
    await file.close();
    await disk.remove(partial).catch(() => {});
  }
}
