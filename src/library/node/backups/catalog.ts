// Lists and reads the backups of a store. A directory or bucket has a catalog of all its files and lineage records. A
// user's store shows only its newest backup, whose lineage then also serves as the record.

import type { FileStamp } from '../../../core/base/files.ts';
import type { StoredBackup } from '../../../core/members/start/choose-backup.ts';
import type { LineageRecords } from '../../../core/replica/backup-location.ts';
import { type BackupBytes, type BackupHeader, BackupReader, type ScheduleStamp } from './format.ts';
import type { ChainLink } from './log/chain.ts';
import type { BackupSaveOptions, BackupStore } from './options.ts';

export interface CatalogBackup extends StoredBackup, ScheduleStamp {
  readonly log?: ChainLink;
}

/** Decides which backups are removed. Its methods get them oldest first. */
export interface RetentionPolicy {
  /** Whether nothing may be removed, not even from a full volume. */
  isHeld(backups: readonly CatalogBackup[]): Promise<boolean>;
  /** The names of the backups to remove. The last one has just been saved. */
  expired(backups: readonly CatalogBackup[]): Promise<string[]>;
}

/** The options of a save that only a directory or a bucket reads. They are not public. */
export interface PruneOptions extends Partial<Pick<BackupSaveOptions, 'keep' | 'onPruneError'>> {
  /** Takes the place of `keep`. */
  readonly policy?: RetentionPolicy | undefined;
}

/** The files of the stored log (log/chain.ts). */
export interface SegmentFiles {
  /** The names of the chains, perhaps among others. */
  folders(): Promise<string[]>;
  /** Pages of the names that sort after `after`, in order. A missing folder has none. */
  list(chain: string, after: string): AsyncIterable<string[]>;
  read(chain: string, name: string): Promise<Uint8Array>;
  /** The file appears whole or not at all. Resolves to the version of its stamp, if that is known. */
  write(chain: string, name: string, bytes: Uint8Array): Promise<string | undefined>;
  remove(chain: string, name: string): Promise<void>;
  /** Called once the segments of the chain are removed. */
  removeFolder(chain: string): Promise<void>;
}

export interface FileStamps {
  /** The files of a chain, or with '' those beside the chains, whose names sort after `after`. A missing chain has none. */
  list(folder: string, after: string): AsyncIterable<readonly [name: string, FileStamp]>;
  /** Null for a missing file. */
  of(path: string): Promise<FileStamp | null>;
}

export interface Catalog extends LineageRecords {
  list(signal: AbortSignal, chosen?: string): Promise<CatalogBackup[]>;
  /** Reads only as many headers as the caller takes. */
  newestFirst(signal: AbortSignal): AsyncIterable<CatalogBackup>;
  segments(signal: AbortSignal): SegmentFiles;
  /** Without it, nothing checks that the files stay as they were written. */
  stamps?(signal: AbortSignal): FileStamps;
  removeRecord(cluster: number, signal: AbortSignal): Promise<void>;
  /** A store whose load() returns this backup. */
  only(id: string): Pick<BackupStore, 'load'>;
  /** For a bucket: the error if the service refuses this node's credentials or the bucket's name. Null after any other outcome. */
  refusal?(signal: AbortSignal): Promise<string | null>;
}

/** A failed request to a bucket. Unlike the error of a user's store, its message has no secret. */
export class BucketError extends Error {}

/**
 * The catalog of each backup store, keyed by the store's load(): a wrapper that replaces that, for example to decrypt, must
 * not be bypassed.
 */
export const CATALOGS = new WeakMap<BackupStore['load'], Catalog>();

/** The name of a backup in a user's store. */
export function backupId({ cluster, index }: Pick<BackupHeader, 'cluster' | 'index'>): string {
  return `${cluster}-${index}`;
}

/** Reads only the header. */
export async function describeBackup(bytes: BackupBytes): Promise<CatalogBackup> {
  const reader = new BackupReader(bytes);
  const {
    cluster,
    index,
    time,
    lineage = null,
    log,
    history,
    keepMs,
    isTimed,
  } = await reader.header();
  await reader.close();
  return {
    id: backupId({ cluster, index }),
    cluster,
    position: index,
    time,
    lineage,
    ...(log && { log }),
    ...(history !== undefined && { history }),
    ...(keepMs !== undefined && { keepMs }),
    ...(isTimed && { isTimed }),
  };
}
