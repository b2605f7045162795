// Writes and removes the files of --backup-dir. A backup is written under a temporary name, synced, read back and then
// renamed, so a crash at any moment leaves only complete backups. All I/O is asynchronous: the volume may be slow.

import { randomUUID } from 'node:crypto';
import { type FileHandle, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Pace } from '../../../base/pace.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { syncDirectory } from '../../../base/system-directory.ts';
import {
  type BackupFile,
  type BackupName,
  backupFileName,
  listBackups,
  parseBackupName,
} from '../backup-dir.ts';
import type { Part } from '../bolt-writer.ts';
import type { Task } from './task.ts';
import { verifyBackup } from './verify.ts';

/** One large sync at the end would delay the log's syncs, if both are on the same disk. */
const SYNC_BYTES = 8 * 1024 * 1024;
const PART = /^\.(.+)\.[0-9a-f]{8}\.part$/;

type Content = Iterable<Part | null>;

/** Creates the directory, removes the cluster's unfinished files, and lists the backups of all clusters. */
export async function prepareDirectory(dir: string, cluster: string): Promise<BackupFile[]> {
  const created = await mkdir(dir, { recursive: true, mode: 0o700 });
  for (let path = dir; created !== undefined && path !== dirname(created); path = dirname(path))
    await syncDirectory(dirname(path));
  for (const name of await readdir(dir)) {
    const isOwn = parseBackupName(PART.exec(name)?.[1] ?? '')?.cluster === cluster;
    if (isOwn) await rm(join(dir, name), { force: true });
  }
  return listBackups(dir);
}

export async function writeBackup(
  dir: string,
  name: BackupName,
  content: Content,
  task: Task,
): Promise<BackupFile> {
  const path = join(dir, backupFileName(name));
  const part = join(dir, `.${backupFileName(name)}.${randomUUID().slice(0, 8)}.part`);
  const output = await open(part, 'wx', 0o600);
  try {
    await copy(content, output, task).finally(() => output.close());
    await verifyBackup(part, task);
    await rename(part, path);
  } catch (error) {
    // If this fails too, the next backup removes the file.
    await rm(part, { force: true }).catch(() => {});
    throw error;
  }
  await syncDirectory(dir);
  return { ...name, path };
}

async function copy(content: Content, output: FileHandle, task: Task): Promise<void> {
  const pace = new Pace(systemClock);
  let [bytes, syncedBytes] = [0, 0];
  task.signal.throwIfAborted();
  for (const part of content) {
    if (part !== null) {
      await output.writeFile(part.bytes);
      bytes += part.bytes.length;
    } else if (pace.isDue) await pace.turn();
    if (bytes - syncedBytes >= SYNC_BYTES) {
      await output.datasync();
      syncedBytes = bytes;
    }
    // The store's view is released on abort, so the content must not be read again.
    task.signal.throwIfAborted();
    task.progress(`writing: ${Math.round(bytes / 1e6)} MB`);
  }
  await output.sync();
}

/**
 * Keeps the cluster's newest backups. Those of other clusters stay: a cluster that has started empty by mistake must not
 * rotate out the backups of the lost one.
 */
export async function removeOldBackups(dir: string, cluster: string, keep: number): Promise<void> {
  const own = (await listBackups(dir)).filter(file => file.cluster === cluster);
  for (const { path } of own.slice(0, -keep)) await rm(path, { force: true });
}
