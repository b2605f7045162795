// The files that a node keeps in its data directory besides its log and its state.
//
//     applying             the commands in progress: version 1 and two indexes, as little-endian doubles
//     replaced/*.kbackup   the states that repairs have replaced

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { writeAtomically } from '../../../core/base/durable-files.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { spareBytesOf } from '../../../core/engine/storage/disk.ts';
import { prepareDirectory } from '../../../core/replica/backup-store.ts';
import type { Backup } from '../backups/options.ts';
import type { SideFiles } from '../consistency/parts.ts';
import type { ProgressFile } from '../machine/apply-progress.ts';

const VERSION = 1;
const RANGE_MAX = 65_536;
const REPLACED = 'replaced';
const PARTIAL = 'partial';
/** The free space is checked for each portion of this size. */
const PORTION_BYTES = 8 * 1024 * 1024;

export function sideFilesIn(directory: string): SideFiles {
  const root = resolve(directory);
  return {
    progress: progressFile(join(root, 'applying')),
    setAside: capture => setAside(root, capture),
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

async function setAside(root: string, capture: () => Promise<Backup>): Promise<string> {
  const folder = join(root, REPLACED);
  await prepareDirectory(systemHost, folder, name => name === PARTIAL);
  const backup = await capture();
  const path = join(folder, `${backup.createdAt.toISOString().replaceAll(':', '-')}.kbackup`);
  const file = { temporary: PARTIAL, content: whileThereIsRoom(root, backup) };
  await writeAtomically(systemHost, folder, file, partial =>
    systemHost.files.rename(partial, path),
  );
  return path;
}

/** The log must not run out of room. */
async function* whileThereIsRoom(root: string, backup: Backup): AsyncGenerator<Uint8Array, void> {
  let unchecked = 0;
  for await (const piece of backup) {
    yield piece;
    unchecked += piece.length;
    if (unchecked < PORTION_BYTES) continue;
    unchecked = 0;
    if (spareBytesOf(systemHost.files.volumeOf(root)) < PORTION_BYTES)
      throw new Error(`${root} has no room for it.`);
  }
}
