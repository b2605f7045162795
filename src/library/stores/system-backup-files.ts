// The names of the library's backups, and their listing for a restore. A directory and a bucket each supply the file
// operations. Order and retention are shared with the server (core/replica/backup-store.ts).

import { checkNumber } from '../../core/base/check-options.ts';
import { KontikiError } from '../../core/base/errors.ts';
import { hasCode } from '../../core/base/files.ts';
import { systemHost } from '../../core/base/system-host.ts';
import type { OfHistory } from '../../core/members/histories.ts';
import { isFromElsewhere } from '../../core/members/lineage.ts';
import { UNKNOWN_CLUSTER } from '../../core/members/start/choose-backup.ts';
import { sequenceOf } from '../../core/replica/backup-order.ts';
import { describeBackups, type Retention } from '../../core/replica/backup-store.ts';
import { type CatalogBackup, describeBackup, type PruneOptions } from '../node/backups/catalog.ts';
import type { Backup } from '../node/backups/options.ts';
import { pruneWarning } from '../node/backups/store-calls.ts';

export interface BackupFiles {
  /** The names of all files. Rejects if the location is missing or can't be read. */
  list(): Promise<string[]>;
  read(name: string): AsyncIterable<Uint8Array>;
  /** Like read(), but may end after the backup's header. */
  readHeader(name: string): AsyncIterable<Uint8Array>;
  /** Whether a read failed because the file is archived or forbidden, so that a retry would not help. */
  isRefusal(error: unknown): boolean;
  /** The path or URL of a file, for messages. */
  locate(name: string): string;
}

export const EXTENSION = '.kbackup';
const NAME = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.kbackup$/;
const CHECKPOINT = /^checkpoint-\d{12}\.kbackup$/;

export function checkKeep(keep: number): void {
  checkNumber('keep', keep, keep >= 1, 'at least 1');
}

/** Chooses the name of a new backup, and says which older ones it may replace. */
export async function retentionOf(
  files: BackupFiles,
  backup: Backup & OfHistory,
  { keep = Number.POSITIVE_INFINITY, onPruneError = warnOfPruning, policy }: PruneOptions,
): Promise<Retention> {
  const name = freeName(await files.list(), backup.createdAt.getTime());
  const describe = headerCache(files, onPruneError);
  const isOwn = async (id: string) => {
    const found = await describe(id);
    if (found?.cluster !== backup.cluster || found.history !== backup.history) return false;
    return !isFromElsewhere(found.lineage, backup.lineage ?? null);
  };
  const retention = { name, keep, isBackup, isOwn, onPruneError };
  if (policy === undefined) return retention;
  const describeAll = async (names: readonly string[]) => {
    const all: CatalogBackup[] = [];
    for (const id of names) all.push((await describe(id)) ?? unreadable(id));
    return all;
  };
  return {
    ...retention,
    // No count says which backups are surplus, so a full volume loses only the oldest.
    keep: Number.MAX_SAFE_INTEGER,
    isHeld: async names => policy.isHeld(await describeAll(names)),
    expired: async names =>
      policy.expired(await describeAll(names.slice(0, names.indexOf(name) + 1))),
  };
}

function warnOfPruning(error: unknown): void {
  process.emitWarning(pruneWarning(error));
}

/** Reads each header once. Gives null for a file that can't be read, and reports the first unexpected reason. */
function headerCache(
  files: BackupFiles,
  report: (error: unknown) => void,
): (id: string) => Promise<CatalogBackup | null> {
  const read = new Map<string, CatalogBackup | null>();
  let hasReported = false;
  const failed = (error: unknown) => {
    // In a shared directory, the files of other users are forbidden or vanish.
    const isExpected = error instanceof KontikiError || hasCode(error, 'EACCES', 'EPERM', 'ENOENT');
    if (!hasReported && !isExpected) report(error);
    hasReported ||= !isExpected;
    return null;
  };
  return async id => {
    if (!read.has(id))
      read.set(
        id,
        await describeBackup(files.readHeader(id)).then(one => ({ ...one, id }), failed),
      );
    return read.get(id)!;
  };
}

function unreadable(id: string): CatalogBackup {
  return { id, cluster: UNKNOWN_CLUSTER, position: 0, time: 0, lineage: null };
}

export async function loadNewest(files: BackupFiles): Promise<AsyncIterable<Uint8Array> | null> {
  let newest = (await restorable(files)).at(-1);
  // Only a future date makes the headers matter for the order.
  if (timeOf(newest ?? '') > Date.now()) newest = (await listBackups(files)).at(-1)?.id;
  return newest === undefined ? null : files.read(newest);
}

export function listBackups(files: BackupFiles, chosen?: string): Promise<CatalogBackup[]> {
  const describe = (id: string) => describeFile(files, id);
  return describeBackups(systemHost, () => restorable(files), describe, chosen);
}

export async function* newestFirst(files: BackupFiles): AsyncGenerator<CatalogBackup, void> {
  const names = (await restorable(files)).reverse();
  if (timeOf(names[0] ?? '') > Date.now()) yield* (await listBackups(files)).reverse();
  else for (const name of names) yield await describeFile(files, name);
}

/** A file with a damaged header, or that may not be read, is listed too, so that it is not passed over in silence. */
async function describeFile(files: BackupFiles, id: string): Promise<CatalogBackup> {
  const found = await describeBackup(files.readHeader(id)).catch(error => {
    if (!(error instanceof KontikiError || files.isRefusal(error))) throw error;
    return unreadable(id);
  });
  return { ...found, id, time: timeOf(id) || 0 };
}

/** The name of the newest checkpoint or, if there is none, the names of the backups, oldest first. */
export async function restorable(files: BackupFiles): Promise<string[]> {
  const names = await files.list();
  const checkpoints = checkpointsOf(names);
  if (checkpoints.length > 0) return checkpoints.slice(-1);
  if (names.some(isBackup)) return [...sequenceOf(names, isBackup).keys()];
  const misnamed = names.find(name => name.endsWith(EXTENSION));
  if (misnamed === undefined) return [];
  throw new Error(
    `${files.locate(misnamed)} has no time in its name. Rename it to ${freeName([], Date.now())}`,
  );
}

export function checkpointsOf(names: readonly string[]): string[] {
  return names.filter(name => CHECKPOINT.test(name)).sort();
}

function isBackup(name: string): boolean {
  return timeOf(name) > 0;
}

/** NaN for a name that is not that of a backup. */
function timeOf(name: string): number {
  return NAME.test(name) ? Date.parse(name.replace(NAME, '$1:$2:$3')) : Number.NaN;
}

function freeName(taken: readonly string[], time: number): string {
  const name = new Date(Math.max(time, 1)).toISOString().replaceAll(':', '-') + EXTENSION;
  return taken.includes(name) ? freeName(taken, timeOf(name) + 1) : name;
}
