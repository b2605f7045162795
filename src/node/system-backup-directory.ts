// A backup store in a directory. Each backup is a file whose name holds its time; the last name is the newest backup.
// Checkpoints are numbered instead: creating the next number fails if another process has done so, which makes a save
// a compare-and-set without a lock.

import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { link, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { checkNumber, wrongValue } from '../base/check-options.ts';
import { KontikiError, messageOf } from '../base/errors.ts';
import { syncDirectory } from '../base/system-directory.ts';
import type { CheckpointVersion } from '../members/instances/io.ts';
import { type StoredBackup, UNKNOWN_CLUSTER } from '../members/start/choose-backup.ts';
import { lineageRecordsIn } from '../replica/system-lineage-records.ts';
import { CATALOGS, describeBackup } from './backups/catalog.ts';
import { type CheckpointSaveOptions, checkService, isNewer } from './backups/checkpoint-options.ts';
import {
  type BackupBytes,
  type BackupHeader,
  BackupReader,
  verifyBackup,
} from './backups/format.ts';
import type { Backup, BackupStore } from './backups/options.ts';

/** The store that backupDirectory() returns. Its methods can be called without options. */
export interface BackupDirectory extends BackupStore {
  /**
   * Writes the backup atomically and verifies the file. Without `keep`, no older backup is deleted. Returns false only
   * for a checkpoint whose condition does not hold.
   */
  save(backup: Backup, options?: Partial<CheckpointSaveOptions>): Promise<boolean>;
  /** The newest checkpoint or, if there is none, the newest backup. */
  load(): Promise<AsyncIterable<Uint8Array> | null>;
}

const EXTENSION = '.kbackup';
const NAME = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.kbackup$/;
const CHECKPOINT = /^checkpoint-\d{12}\.kbackup$/;
const TEMPORARY = /^\.[0-9a-f]{16}\.kbackup\.tmp$/;
/** A temporary file that has not grown for this long was left by a crash. */
const ABANDONED_MS = 3_600_000;
/** Syncing as the file grows keeps the log's syncs from waiting behind all of it. */
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;

/** Keeps backups as files in a directory that all nodes share, outside their own volumes. One cluster per directory. */
export function backupDirectory(path: string): BackupDirectory {
  if (typeof path !== 'string' || path === '') throw wrongValue('path', path, "a directory's path");
  const dir = resolve(path);
  const store: BackupDirectory = {
    save: (backup, options = {}) => save(dir, backup, options),
    load: () => load(dir),
  };
  const only = (id: string) => ({ load: async () => contentOf(join(dir, id)) });
  CATALOGS.set(store.load, { ...lineageRecordsIn(dir), list: () => list(dir), only });
  return store;
}

async function save(
  dir: string,
  backup: Backup,
  { keep = Number.POSITIVE_INFINITY, signal, replacesUpTo }: Partial<CheckpointSaveOptions>,
): Promise<boolean> {
  checkNumber('keep', keep, keep >= 1, 'at least 1');
  const created = await mkdir(dir, { recursive: true, mode: 0o700 });
  if (created !== undefined) await syncDirectory(dirname(created));
  await removeAbandoned(dir);
  // Named before it is written, so that a slow save does not pass a newer backup.
  const name = nextName(await backupsIn(dir), backup.createdAt.getTime());
  const temporary = join(dir, `.${randomBytes(8).toString('hex')}${EXTENSION}.tmp`);
  try {
    await writeFile(temporary, backup, signal);
    const { service } = await verifyBackup(createReadStream(temporary) as BackupBytes);
    if (replacesUpTo === undefined) await rename(temporary, join(dir, name));
    else if (!(await linkCheckpoint(dir, temporary, replacesUpTo, service))) return false;
  } finally {
    await rm(temporary, { force: true });
  }
  await syncDirectory(dir);
  const all = replacesUpTo === undefined ? await backupsIn(dir) : checkpointsOf(await readdir(dir));
  for (const old of all.slice(0, -keep)) await rm(join(dir, old), { force: true });
  return true;
}

/** Gives the file the next number, unless a checkpoint newer than `replacesUpTo` is there. */
async function linkCheckpoint(
  dir: string,
  file: string,
  replacesUpTo: CheckpointVersion,
  service: string | undefined,
): Promise<boolean> {
  for (;;) {
    const names = checkpointsOf(await readdir(dir));
    const number = Number(names.at(-1)?.replace(/\D/g, '') ?? 0) + 1;
    const name = `checkpoint-${String(number).padStart(12, '0')}${EXTENSION}`;
    try {
      const { generation = 0, index = 0, service: stored } = await newestHeader(dir, names);
      checkService(stored, service);
      if (isNewer({ generation, index }, replacesUpTo)) return false;
      await link(file, join(dir, name));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const hasChanged = checkpointsOf(await readdir(dir)).at(-1) !== names.at(-1);
      if (code === 'EEXIST' || (code === 'ENOENT' && hasChanged)) continue;
      throw error;
    }
    // After a long pause, the number may be one that newer checkpoints have since passed and freed.
    if (checkpointsOf(await readdir(dir)).at(-1) === name) return true;
  }
}

/** A checkpoint whose header is damaged is passed over, so that a running cluster can replace it. */
async function newestHeader(dir: string, names: readonly string[]): Promise<Partial<BackupHeader>> {
  for (const name of names.toReversed()) {
    const reader = new BackupReader(contentOf(join(dir, name)));
    try {
      return await reader.header();
    } catch (error) {
      if (!(error instanceof KontikiError) || error.code !== 'STORAGE_CORRUPT') throw error;
    } finally {
      await reader.close();
    }
  }
  return {};
}

function checkpointsOf(names: readonly string[]): string[] {
  return names.filter(name => CHECKPOINT.test(name)).sort();
}

async function writeFile(path: string, backup: Backup, signal?: AbortSignal): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    let unsynced = 0;
    for await (const piece of backup) {
      signal?.throwIfAborted();
      await file.writeFile(piece);
      unsynced += piece.length;
      if (unsynced < SYNC_EVERY_BYTES) continue;
      unsynced = 0;
      await file.datasync();
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

async function load(dir: string): Promise<AsyncIterable<Uint8Array> | null> {
  const newest = (await restorable(dir)).at(-1);
  return newest === undefined ? null : contentOf(join(dir, newest));
}

/** A file with a damaged header is listed too, so that it is not passed over in silence. */
async function list(dir: string): Promise<StoredBackup[]> {
  const backups: StoredBackup[] = [];
  for (const id of await restorable(dir)) {
    const found = await describeBackup(contentOf(join(dir, id))).catch(error => {
      if (!(error instanceof KontikiError)) throw error;
      return { cluster: UNKNOWN_CLUSTER, position: 0, lineage: null };
    });
    backups.push({ ...found, id, time: timeOf(id) || 0 });
  }
  return backups;
}

/** The name of the newest checkpoint or, if there is none, the names of the backups, oldest first. */
async function restorable(dir: string): Promise<string[]> {
  const names = await readdir(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw new Error(`can't read ${dir} (${messageOf(error)})`);
    // The volume may not be mounted, so a missing directory does not prove that there is no backup.
    throw new Error(`${dir} does not exist. Mount it, or create it if this is a new cluster`);
  });
  const checkpoints = checkpointsOf(names);
  const found = checkpoints.length > 0 ? checkpoints.slice(-1) : inOrder(names);
  if (found.length > 0) return found;
  const misnamed = names.find(name => name.endsWith(EXTENSION));
  if (misnamed === undefined) return [];
  throw new Error(
    `${join(dir, misnamed)} has no time in its name. Rename it to ${nextName([], Date.now())}`,
  );
}

async function* contentOf(path: string): AsyncGenerator<Uint8Array, void> {
  yield* createReadStream(path);
}

async function backupsIn(dir: string): Promise<string[]> {
  return inOrder(await readdir(dir));
}

function inOrder(names: readonly string[]): string[] {
  return names.filter(name => timeOf(name) > 0).sort();
}

/** NaN for a name that is not that of a backup. */
function timeOf(name: string): number {
  return NAME.test(name) ? Date.parse(name.replace(NAME, '$1:$2:$3')) : Number.NaN;
}

/** A new backup sorts after all others, even if a clock has gone back. */
function nextName(existing: readonly string[], time: number): string {
  const newest = timeOf(existing.at(-1) ?? '') || 0;
  return new Date(Math.max(time, newest + 1)).toISOString().replaceAll(':', '-') + EXTENSION;
}

async function removeAbandoned(dir: string): Promise<void> {
  for (const name of await readdir(dir)) {
    const file = TEMPORARY.test(name) ? await stat(join(dir, name)).catch(() => null) : null;
    if (file !== null && Date.now() - file.mtimeMs > ABANDONED_MS)
      await rm(join(dir, name), { force: true });
  }
}
