// Lists and reads the backups of a store. A directory or bucket has a catalog of all its files and lineage records. A
// user's store shows only its newest backup, whose lineage then also serves as the record.

import type { StoredBackup } from '../../../core/members/start/choose-backup.ts';
import type { LineageRecords } from '../../../core/replica/backup-location.ts';
import { type BackupBytes, type BackupHeader, BackupReader } from './format.ts';
import type { BackupStore } from './options.ts';

export interface Catalog extends LineageRecords {
  list(signal: AbortSignal, chosen?: string): Promise<StoredBackup[]>;
  /** A store whose load() returns this backup. */
  only(id: string): Pick<BackupStore, 'load'>;
}

/** By a store's load(): a wrapper that replaces it, for example to decrypt, must not be bypassed. */
export const CATALOGS = new WeakMap<BackupStore['load'], Catalog>();

/** The name of a backup in a user's store. */
export function backupId({ cluster, index }: Pick<BackupHeader, 'cluster' | 'index'>): string {
  return `${cluster}-${index}`;
}

/** Reads only the header. */
export async function describeBackup(bytes: BackupBytes): Promise<StoredBackup> {
  const reader = new BackupReader(bytes);
  const { cluster, index, time, lineage = null } = await reader.header();
  await reader.close();
  return { id: backupId({ cluster, index }), cluster, position: index, time, lineage };
}
