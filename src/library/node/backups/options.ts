// The public types of backups, and the validation of the `backups` option.

import type { CallOptions } from '../../../core/base/call.ts';
import { checkNames, checkNumber, invalid, wrongValue } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import type { BackupTimes } from '../../../core/replica/backup-policy.ts';
import { checkUnambiguous } from '../../../shared/coordination/schedules/ambiguous-times.ts';
import type { CreateCalendar } from '../../../shared/coordination/schedules/calendar.ts';
import type { BackupBytes } from './format.ts';
import { checkTarget } from './log/target.ts';

/** A consistent backup. Iterate over it, once, to get its bytes; commands are applied meanwhile and do not show in it. */
export interface Backup extends AsyncIterable<Uint8Array> {
  /** The id of the cluster that made it. */
  readonly cluster: number;
  /** The last log entry that it includes. A cluster that is restored from it continues at a higher index. */
  readonly index: LogIndex;
  readonly createdAt: Date;
  /** Whether a quorum confirmed that it has every acknowledged write. False only with `allowStale`. */
  readonly isCurrent: boolean;
  /** The voters and predecessors of the cluster, as the backup records them. Absent on instances. */
  readonly lineage?: Lineage | undefined;
}

export interface BackupCallOptions extends CallOptions {
  /** Without a quorum, backs up this node's own state and logs a warning, instead of rejecting. Default false. */
  readonly allowStale?: boolean;
}

export interface BackupLoadOptions {
  /** Aborted when the node stops, or after `backups.timeoutMs`. */
  readonly signal: AbortSignal;
}

export interface BackupSaveOptions extends BackupLoadOptions {
  /** The number of backups to keep, this one included. Delete older ones only after this one is stored. */
  readonly keep: number;
  /** Reports that an older backup could not be deleted. The new one still counts, so save() should resolve. */
  readonly onPruneError?: ((error: unknown) => void) | undefined;
}

/** A place for backups that all nodes can reach, such as a database table or a bucket. */
export interface BackupStore {
  /** Stores the backup atomically: load() must not return it unless the iteration has ended without an error. */
  save(backup: Backup, options: BackupSaveOptions): Promise<unknown>;
  /** Returns the newest backup, or null if there is certainly none. Must throw if the store can't be read. */
  load(options: BackupLoadOptions): Promise<BackupBytes | null>;
}

export interface BackupSettings {
  /** backupBucket() of `kontiki/s3`, backupDirectory(path), or your own `save` and `load`. */
  readonly store: BackupStore;
  /** The interval between timed backups, at least 1000. Without this or `cron`, no timed backups are made. */
  readonly everyMs?: number;
  /** The times of timed backups as a cron expression, in place of `everyMs`. */
  readonly cron?: string;
  /** The time zone of `cron`. Default `UTC`. */
  readonly timeZone?: string;
  /**
   * The number of timed backups to keep. In a directory or bucket, other backups expire by age: with a daily backup and a
   * `keep` of 14, after 14 days. Default 7.
   */
  readonly keep?: number;
  /**
   * Also stores each write within seconds, so that a restore loses nearly nothing and can go to any time. Needs
   * sqliteDatabase(), `everyMs` or `cron`, and backupBucket() or backupDirectory(). Default false.
   */
  readonly continuous?: boolean;
  /** The time limit for saving or loading one backup. Default 3,600,000. */
  readonly timeoutMs?: number;
  /** If all initial members start empty, they restore the newest backup. Default true; instances need false. */
  readonly restore?: boolean;
  /** The backup to restore in place of the newest, by its file name, or a point of a continuous backup as `CLUSTER@TIME` or `CLUSTER@INDEX`. It acts once. With joinCluster(), `KONTIKI_RESTORE_FROM` overrides it. */
  readonly restoreFrom?: string | undefined;
  /** The ids of clusters, or of the histories of a cluster, whose backups do not count, and which have replaced nothing. */
  readonly ignoreClusters?: readonly number[];
  /** This cluster is a test of a restore or recovery, so it replaces nothing, makes no timed backups, and contacts only `peers`. It runs no jobs, unless `runJobs: true` is given. With joinCluster(), `KONTIKI_REHEARSAL=true` sets it too. Default false. */
  readonly rehearsal?: boolean;
}

export const BACKUPS_KEPT = 7;
export const BACKUP_TIMEOUT_MS = 3_600_000;
const EVERY_MS_MIN = 1000;
const OPTIONS = [
  'store',
  'everyMs',
  'cron',
  'timeZone',
  'keep',
  'continuous',
  'timeoutMs',
  'restore',
  'restoreFrom',
  'ignoreClusters',
  'rehearsal',
];

/** Throws INVALID_OPTION for invalid backup settings. The cron expression is checked by dueTimes(). */
export function checkBackupSettings(settings: BackupSettings): void {
  if (typeof settings !== 'object' || settings === null)
    throw wrongValue('backups', settings, 'an object: { store: backupDirectory(path), everyMs }');
  checkNames(settings, OPTIONS);
  const { store, everyMs = EVERY_MS_MIN, keep = 1, timeoutMs = 1, restore = true } = settings;
  if (typeof store?.save !== 'function' || typeof store.load !== 'function')
    throw wrongValue(
      'backups.store',
      store,
      'backupBucket() or backupDirectory(path), or have save() and load()',
    );
  if (settings.everyMs !== undefined && settings.cron !== undefined)
    throw invalid('backups has both everyMs and cron. Use one of them.');
  if (settings.timeZone !== undefined && settings.cron === undefined)
    throw invalid('backups.timeZone needs backups.cron.');
  const isInterval = everyMs >= EVERY_MS_MIN && Number.isFinite(everyMs);
  checkNumber('backups.everyMs', everyMs, isInterval, `at least ${EVERY_MS_MIN}, and finite`);
  checkNumber('backups.keep', keep, Number.isSafeInteger(keep) && keep > 0, 'a positive integer');
  const isTimeout = timeoutMs > 0 && timeoutMs < 2 ** 31;
  checkNumber('backups.timeoutMs', timeoutMs, isTimeout, 'positive, and less than 2^31');
  if (typeof restore !== 'boolean') throw wrongValue('backups.restore', restore, 'true or false');
  const { restoreFrom = '', ignoreClusters = [], rehearsal = false } = settings;
  if (typeof restoreFrom !== 'string')
    throw wrongValue('backups.restoreFrom', restoreFrom, "a backup's name");
  // No backup's name has a colon, so that is a time without its cluster.
  if (settings.continuous === true && /[@:]/.test(restoreFrom))
    checkTarget('backups.restoreFrom', restoreFrom);
  if (restoreFrom !== '' && !restore) throw invalid('backups.restoreFrom needs backups.restore.');
  if (!Array.isArray(ignoreClusters) || !ignoreClusters.every(Number.isSafeInteger))
    throw wrongValue('backups.ignoreClusters', ignoreClusters, 'an array of cluster ids');
  if (typeof rehearsal !== 'boolean')
    throw wrongValue('backups.rehearsal', rehearsal, 'true or false');
}

/**
 * Whether a node runs jobs, which by default it does except in a rehearsal. The jobs of a rehearsal would repeat what
 * production has done since the backup, such as sending mail.
 */
export function runsJobs(options: {
  readonly runJobs?: boolean | undefined;
  readonly backups?: BackupSettings | undefined;
}): boolean {
  return options.runJobs ?? options.backups?.rehearsal !== true;
}

/** The schedule of the backups. Null without timed backups. Throws INVALID_OPTION for an invalid cron expression or time zone. */
export function dueTimes(
  { everyMs, cron, timeZone = 'UTC' }: BackupSettings,
  createCalendar: CreateCalendar,
  now: number,
): BackupTimes | null {
  if (cron === undefined) return everyMs === undefined ? null : last => last + everyMs;
  let calendar: ReturnType<CreateCalendar>;
  try {
    calendar = createCalendar(cron, timeZone);
    if (calendar.next(now) === null) throw new Error('it is never due');
  } catch (error) {
    throw invalid(
      `backups.cron ${JSON.stringify(cron)} in ${timeZone} is not a valid schedule: ${messageOf(error)}`,
    );
  }
  checkUnambiguous(cron, timeZone);
  return last => calendar.next(last) ?? Number.POSITIVE_INFINITY;
}
