// The parts of the machine that backups and restores use.

import type { FileStamp } from '../../../core/base/files.ts';
import type { StorageKind } from '../../../core/replica/kinds.ts';
import type { Calendar } from '../../../shared/coordination/schedules/calendar.ts';
import type { DatabaseHost } from '../../kv/lmdb/open.ts';
import type { MemberHost } from '../member/host.ts';
import type { BackupFile } from './backup-dir.ts';
import type { Task } from './scheduled/task.ts';
import type { LineageResult } from './scheduled/verify.ts';

export interface DataHost extends MemberHost, DatabaseHost {
  /** The log and its snapshots in this directory. */
  storage(dir: string): StorageKind;
  readonly backups: BackupHost;
}

/** The operations on backups that the host supplies. The backup volume may hang, so none of these blocks the event loop. */
export interface BackupHost {
  verify(path: string, task: Task): Promise<void>;
  /** Null for a missing file. Without it, nothing checks that the last backup stays as it was written. */
  stamp?(path: string): Promise<FileStamp | null>;
  readLineages(paths: readonly string[], signal: AbortSignal): Promise<LineageResult[]>;
  runCommand(
    command: { readonly command: string; readonly timeoutMs: number },
    file: BackupFile,
    task: Task,
  ): Promise<void>;
  calendar(cron: string, timeZone: string): Calendar;
}
