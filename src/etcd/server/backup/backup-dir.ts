// The names of the backups in --backup-dir:
//
//     kontiki-20260131T030000Z-CLUSTER-REVISION.db

import type { Host } from '../../../core/base/host.ts';
import { join } from '../../../core/base/path.ts';
import { sequenceOf } from '../../../core/replica/backup-order.ts';

export interface BackupName {
  /** Milliseconds since 1970, in whole seconds. */
  readonly time: number;
  /** The id of the cluster that made the backup, in hexadecimal. */
  readonly cluster: string;
  readonly revision: number;
}

export interface BackupFile extends BackupName {
  readonly path: string;
}

const NAME = /^kontiki-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-([0-9a-f]+)-(\d+)\.db$/;

export function backupFileName({ time, cluster, revision }: BackupName): string {
  const stamp = new Date(time).toISOString().replace(/[-:]|\.\d+/g, '');
  return `kontiki-${stamp}-${cluster}-${revision}.db`;
}

/** Parses the name of a backup's file; null for any other file. */
export function parseBackupName(name: string): BackupName | null {
  const [, year, month, day, hour, minute, second, cluster, revision] = NAME.exec(name) ?? [];
  const time = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  if (cluster === undefined || Number.isNaN(time)) return null;
  return { time, cluster, revision: Number(revision) };
}

export const isBackup = (name: string): boolean => parseBackupName(name) !== null;

/** Lists the backups of all clusters, oldest first. Rejects if the directory is missing or unreadable. */
export async function listBackups(host: Host, dir: string): Promise<BackupFile[]> {
  const names = [...sequenceOf(await host.files.readdir(dir), isBackup).keys()];
  return names.map(name => ({ ...parseBackupName(name)!, path: join(dir, name) }));
}
