// The library's backups in a directory (system-backup-files.ts). Each is a file whose name holds its time.
// Checkpoints are numbered instead: creating the next number fails if another process has done so, which makes a save
// a compare-and-set without a lock. The lease and the states that were saved aside are in subdirectories.

import { randomBytes } from 'node:crypto';
import { createReadStream, existsSync, realpathSync } from 'node:fs';
import { readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { invalid, looksLikeUrl, wrongValue } from '../../core/base/check-options.ts';
import { writeAtomically } from '../../core/base/durable-files.ts';
import { KontikiError } from '../../core/base/errors.ts';
import { hasCode } from '../../core/base/files.ts';
import { systemHost } from '../../core/base/system-host.ts';
import { checkExpandedOrFound } from '../../core/base/system-unexpanded.ts';
import {
  prepareDirectory,
  readBackupDirectory,
  saveBackup,
} from '../../core/replica/backup-store.ts';
import { lineageRecordsIn, recordName } from '../../core/replica/lineage-records.ts';
import { CATALOGS } from '../node/backups/catalog.ts';
import { type BackupHeader, BackupReader, verifyBackup } from '../node/backups/format.ts';
import type { Backup, BackupStore } from '../node/backups/options.ts';
import type { CheckpointVersion } from './checkpoint-options.ts';
import {
  type CheckpointSaveOptions,
  type CheckpointStore,
  checkService,
  type InstanceCheckpoint,
  isNewer,
  type StoreCallOptions,
  type StoredLease,
} from './checkpoint-options.ts';
import { ASIDE_KEPT, type JournalMethods } from './common.ts';
import { withIdentity } from './store-identity.ts';
import {
  type BackupFiles,
  checkKeep,
  checkpointsOf,
  EXTENSION,
  listBackups,
  loadNewest,
  newestFirst,
  restorable,
  retentionOf,
} from './system-backup-files.ts';
import { hardLink } from './system-hard-links.ts';
import { appendJournal, loadJournal, pruneJournal } from './system-journal-files.ts';
import { loadLease, saveLease, subdirectory } from './system-lease-files.ts';
import { sendMessage, takeMessages } from './system-message-files.ts';
import { segmentFilesIn, stampsIn } from './system-segment-files.ts';

/** The backups and checkpoints of a directory. The methods can be called without options. */
export interface BackupDirectory extends BackupStore {
  /**
   * Writes the backup atomically and verifies the file. Without `keep`, no older backup is deleted. Returns false only
   * for a checkpoint whose condition does not hold.
   */
  save(backup: Backup, options?: Partial<CheckpointSaveOptions>): Promise<boolean>;
  /** The newest checkpoint or, if there is none, the newest backup. */
  load(): Promise<AsyncIterable<Uint8Array> | null>;
}

/** The store that backupDirectory() returns. These methods reject if the directory does not exist. */
export interface DirectoryStore extends BackupDirectory, JournalMethods {
  loadLease(options?: Partial<StoreCallOptions>): Promise<StoredLease | null>;
  saveLease(lease: StoredLease, options?: Partial<StoreCallOptions>): Promise<boolean>;
  /** Writes the state to the subdirectory `aside`, which keeps the last ten. */
  saveAside(checkpoint: InstanceCheckpoint, options?: Partial<StoreCallOptions>): Promise<void>;
}

const ASIDE = /^[\dT.-]+Z-\d+-\d+\.kbackup$/;
const TEMPORARY = /^\.[0-9a-f]{16}\.kbackup\.tmp$/;
/** A temporary file that has not grown for this long was left by a crash. */
const ABANDONED_MS = 3_600_000;
/** The directory of each store, by its save(), so that a copy of the store is recognized too. */
const DIRECTORIES = new WeakMap<CheckpointStore['save'], string>();

/** Keeps backups as files in a directory that all nodes share, outside their own volumes. */
export function backupDirectory(path: string): DirectoryStore {
  if (typeof path !== 'string' || path === '') throw wrongValue('path', path, "a directory's path");
  // The value is not shown, because a URL may have credentials.
  if (looksLikeUrl(path))
    throw invalid(
      "backupDirectory() needs a directory's path, not a URL. For a bucket, use backupBucket() of kontiki/s3.",
    );
  checkExpandedOrFound('the directory', path);
  const dir = resolve(path);
  const files = filesOf(dir);
  let hasLease = false;
  const store: DirectoryStore = {
    async save(backup, options = {}) {
      // The directory may be on a volume that is no longer mounted. A new one would get a second lease and journal.
      if (hasLease) await readBackupDirectory(systemHost, dir);
      return save(dir, backup, options);
    },
    load: () => loadNewest(files),
    loadLease(options) {
      hasLease = true;
      return loadLease(dir, options?.signal);
    },
    saveLease: (lease, options) => saveLease(dir, lease, options?.signal),
    saveAside: (checkpoint, options) => saveAside(dir, checkpoint, options?.signal),
    loadJournal: (after, options) => loadJournal(dir, after, options?.signal),
    appendJournal: (record, options) => appendJournal(dir, record, options?.signal),
    pruneJournal: (before, options) => pruneJournal(dir, before, options?.signal),
    hasCheckpoint: async () => (await restorable(files)).length > 0,
    sendMessage: (mailbox, data, options) => sendMessage(dir, mailbox, data, options?.signal),
    takeMessages: (mailbox, options) => takeMessages(dir, mailbox, options?.signal),
  };
  DIRECTORIES.set(store.save, dir);
  const only = (id: string) => ({ load: async () => files.read(id) });
  CATALOGS.set(store.load, {
    ...lineageRecordsIn(systemHost, dir, String),
    list: (_, chosen) => listBackups(files, chosen),
    newestFirst: () => newestFirst(files),
    segments: signal => segmentFilesIn(dir, signal),
    stamps: () => stampsIn(dir),
    removeRecord: cluster => rm(join(dir, recordName(String(cluster))), { force: true }),
    only,
  });
  return withIdentity(store, () => (existsSync(dir) ? realpathSync(dir) : dir));
}

/** Creates and removes a hard link, if the store is a directory. */
export async function probeHardLinks(store: CheckpointStore): Promise<void> {
  const dir = DIRECTORIES.get(store.save);
  if (dir === undefined) return;
  const file = join(dir, temporaryName());
  const link = join(dir, temporaryName());
  await writeFile(file, '', { flag: 'wx', mode: 0o600 });
  try {
    await hardLink(file, link);
  } finally {
    await Promise.allSettled([rm(file), rm(link)]);
  }
}

async function save(
  dir: string,
  backup: Backup,
  options: Partial<CheckpointSaveOptions>,
): Promise<boolean> {
  const { keep = Number.POSITIVE_INFINITY, signal, replacesUpTo } = options;
  checkKeep(keep);
  await prepare(dir);
  const file = { temporary: temporaryName(), content: backup, signal };
  const verify = (path: string) => verifyBackup(contentOf(path));
  if (replacesUpTo === undefined) {
    const retention = await retentionOf(filesOf(dir), backup, options);
    await saveBackup(systemHost, dir, { ...file, ...retention, verify });
    return true;
  }
  let isFirstOfCluster = false;
  const publish = async (path: string) => {
    const header = await verify(path);
    const previous = await linkCheckpoint(dir, path, replacesUpTo, header.service);
    if (previous === null) return false;
    isFirstOfCluster = keep > 1 && previous.cluster !== header.cluster;
    if (isFirstOfCluster) {
      // Pruned first, so that a start needs no more room than any other save.
      await pruneCheckpoints(dir, keep);
      await copyCheckpoint(dir, path, signal);
    }
    return true;
  };
  if (!(await writeAtomically(systemHost, dir, file, publish))) return false;
  if (!isFirstOfCluster) await pruneCheckpoints(dir, keep);
  return true;
}

async function pruneCheckpoints(dir: string, keep: number): Promise<void> {
  for (const old of checkpointsOf(await readdir(dir)).slice(0, -keep))
    await rm(join(dir, old), { force: true });
}

/** A cluster's journal continues no checkpoint of an earlier cluster. So its first one is stored twice, in case of damage. */
async function copyCheckpoint(dir: string, original: string, signal?: AbortSignal): Promise<void> {
  const file = { temporary: temporaryName(), content: contentOf(original), signal };
  await writeAtomically(systemHost, dir, file, async path => {
    const { generation = 0, index, service } = await verifyBackup(contentOf(path));
    await linkCheckpoint(dir, path, { generation, index }, service);
  });
}

async function saveAside(
  dir: string,
  state: InstanceCheckpoint,
  signal?: AbortSignal,
): Promise<void> {
  const folder = await subdirectory(dir, 'aside');
  await prepare(folder);
  const time = state.createdAt.toISOString().replaceAll(':', '-');
  const name = `${time}-${state.generation}-${state.index}${EXTENSION}`;
  await writeAtomically(
    systemHost,
    folder,
    { temporary: temporaryName(), content: state, signal },
    async path => {
      await verifyBackup(contentOf(path));
      await rename(path, join(folder, name));
    },
  );
  // The new file stays even if this machine's clock is behind.
  const others = (await readdir(folder)).filter(other => ASIDE.test(other) && other !== name);
  for (const old of others.sort().slice(0, 1 - ASIDE_KEPT))
    await rm(join(folder, old), { force: true });
}

function prepare(dir: string): Promise<void> {
  return prepareDirectory(
    systemHost,
    dir,
    name => TEMPORARY.test(name) && isAbandoned(join(dir, name)),
  );
}

function temporaryName(): string {
  return `.${randomBytes(8).toString('hex')}${EXTENSION}.tmp`;
}

/** Gives the file the next number, and returns the header of the checkpoint before it. Null if that is newer than `replacesUpTo`. */
async function linkCheckpoint(
  dir: string,
  file: string,
  replacesUpTo: CheckpointVersion,
  service: string | undefined,
): Promise<Partial<BackupHeader> | null> {
  for (;;) {
    const names = checkpointsOf(await readdir(dir));
    const number = Number(names.at(-1)?.replace(/\D/g, '') ?? 0) + 1;
    const name = `checkpoint-${String(number).padStart(12, '0')}${EXTENSION}`;
    let previous: Partial<BackupHeader>;
    try {
      previous = await newestHeader(dir, names);
      const { generation = 0, index = 0 } = previous;
      checkService(previous.service, service);
      if (isNewer({ generation, index }, replacesUpTo)) return null;
      await hardLink(file, join(dir, name));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const hasChanged = checkpointsOf(await readdir(dir)).at(-1) !== names.at(-1);
      if (code === 'EEXIST' || (code === 'ENOENT' && hasChanged)) continue;
      throw error;
    }
    // After a long pause, the number may be one that newer checkpoints have since passed and freed.
    if (checkpointsOf(await readdir(dir)).at(-1) === name) return previous;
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

function filesOf(dir: string): BackupFiles {
  const locate = (name: string) => join(dir, name);
  const read = (name: string) => contentOf(locate(name));
  return {
    list: () => readBackupDirectory(systemHost, dir),
    read,
    readHeader: read,
    locate,
    isRefusal: error => hasCode(error, 'EACCES', 'EPERM'),
  };
}

async function* contentOf(path: string): AsyncGenerator<Uint8Array, void> {
  yield* createReadStream(path);
}

async function isAbandoned(path: string): Promise<boolean> {
  const file = await stat(path).catch(() => null);
  return file !== null && Date.now() - file.mtimeMs > ABANDONED_MS;
}
