// Timed backups. The leader makes each one, and then writes its time to a replicated map, so that the schedule carries
// on across restarts and leader changes, and a backup that was missed meanwhile is made up for.

import { type Timer, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { ServiceStatus } from '../../../core/base/member-status.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import {
  BackupFailures,
  type BackupTimes,
  isBackupDue,
  isFromFuture,
} from '../../../core/replica/backup-policy.ts';
import type { MapTable } from '../../../shared/coordination/maps/map-table.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import { LAST_BACKUP } from '../formats/last-backup.ts';
import type { ScheduleStamp } from './format.ts';
import type { LogUploader } from './log/uploader.ts';
import { BACKUP_TIMEOUT_MS, type Backup, type BackupSettings } from './options.ts';
import { Pruner, type PrunerHost } from './pruner.ts';
import type { RestoreCheck } from './restore-check.ts';
import { saveToStore } from './save.ts';
import { pruneWarning } from './store-calls.ts';

/** The key under which a restored or recovered cluster notes its id with its first backup. It inherits the time. */
const BACKED_UP_CLUSTER = 'cluster';

export interface TimedBackupsHost extends PrunerHost {
  readonly maps: Pick<MapTable, 'get'>;
  readonly log: Log;
  readonly check: RestoreCheck;
  isLeader(): boolean;
  /** Resolves once the local state has everything that was committed. */
  catchUp(): Promise<unknown>;
  backup(stamp: ScheduleStamp): Promise<Backup>;
  /** Null without continuous backup. */
  uploader(): LogUploader | null;
  /** Sets an entry of the map LAST_BACKUP. */
  record(key: string, value: number): Promise<void>;
}

export interface BackupCounts {
  readonly backups: number;
  readonly backupsFailed: number;
  /** Seconds since 1970; 0 before the first timed backup. */
  readonly lastBackupTime: number;
  readonly backupOverdueSeconds: number;
  /** Seconds since 1970; 0 unless this node has confirmed a time of the continuous backup. */
  readonly lastSegmentTime: number;
}

const CHECK_MS = 500;
const OVERDUE_MS_MIN = 60_000;

export class TimedBackups {
  readonly #host: TimedBackupsHost;
  readonly #settings: BackupSettings;
  readonly #dueAfter: BackupTimes;
  readonly #stopped = new AbortController();
  readonly #pruner: Pruner;
  readonly #failures: BackupFailures;
  #timer: Timer | null = null;
  /** Null in a rehearsal, and before begin(). */
  #beganAt: number | null = null;
  #saved = 0;
  /** The time of this node's last good backup, which counts even if the map could not be written. */
  #ownLast = 0;
  #lineage: Lineage | undefined;

  constructor(host: TimedBackupsHost, settings: BackupSettings, dueAfter: BackupTimes) {
    this.#host = host;
    this.#settings = settings;
    this.#dueAfter = dueAfter;
    this.#failures = new BackupFailures(dueAfter);
    this.#pruner = new Pruner(host, settings, dueAfter, this.#stopped.signal);
  }

  /** For a backup that is not due. */
  get stamp(): ScheduleStamp {
    return { keepMs: this.#pruner.keepMs };
  }

  get counts(): BackupCounts {
    return {
      backups: this.#saved,
      backupsFailed: this.#failures.count,
      lastBackupTime: this.#last / 1000,
      backupOverdueSeconds: Math.floor(this.#overdueMs / 1000),
      lastSegmentTime: this.#host.uploader() === null ? 0 : this.#host.check.restorableAt / 1000,
    };
  }

  get status(): ServiceStatus {
    const last = this.#last;
    const failure = this.#failures.current(last, () => this.#isWanted);
    const since =
      last === 0 ? 'none was made yet' : `the last one is from ${new Date(last).toISOString()}`;
    const detail = failure || (this.#overdueMs > 0 && `a timed backup is overdue: ${since}`);
    const lastBackupAt = last === 0 || this.#host.check.hasDoubt ? null : last;
    return { lastBackupAt, problems: localProblem('BACKUP_FAILING', detail) };
  }

  /** The date of the newest backup that a leader has made by itself, even if the location has lost it; 0 if there is none. */
  get lastMadeAt(): number {
    return this.#last;
  }

  /** Whether the cluster was restored or recovered, and has not recorded a backup of its own yet. */
  get lacksFirstBackup(): boolean {
    this.#lineage ??= this.#host.lineage();
    if (!this.#lineage?.predecessors.length) return false;
    return (
      Number(this.#host.maps.get(LAST_BACKUP.map, BACKED_UP_CLUSTER)) !== this.#lineage.cluster
    );
  }

  begin(): void {
    if (this.#settings.rehearsal === true) return;
    this.#beganAt = this.#host.clock.now();
    this.#checkAfter(CHECK_MS);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopped.abort(new Error('the node has stopped'));
  }

  get #last(): number {
    const recorded = Number(this.#host.maps.get(LAST_BACKUP.map, LAST_BACKUP.key)) || 0;
    const isPlausible = (time: number) =>
      !isFromFuture(time, wallOf(this.#host.clock), this.#dueAfter);
    return Math.max(0, ...[recorded, this.#ownLast].filter(isPlausible));
  }

  /**
   * The time for which a backup has been due while this node ran; 0 up to half of `timeoutMs`. Every node checks this,
   * because the leader may hang in the store, or lack the option.
   */
  get #overdueMs(): number {
    const { clock } = this.#host;
    const { timeoutMs = BACKUP_TIMEOUT_MS } = this.#settings;
    if (this.#beganAt === null) return 0;
    const last = this.#last;
    const dueAt = last === 0 ? 0 : this.#dueAfter(last);
    const ms = Math.min(wallOf(clock) - dueAt, clock.now() - this.#beganAt);
    return ms > Math.max(OVERDUE_MS_MIN, timeoutMs / 2) ? ms : 0;
  }

  get #isDue(): boolean {
    return this.#host.isLeader() && this.#isWanted;
  }

  get #isWanted(): boolean {
    if (this.#host.uploader()?.needsBackup || this.#host.check.needsBackup) return true;
    if (this.#ownLast === 0 && this.lacksFirstBackup) return true;
    return this.#isScheduled;
  }

  get #isScheduled(): boolean {
    const last = this.#last;
    return last === 0 || isBackupDue(last, wallOf(this.#host.clock), this.#dueAfter);
  }

  #checkAfter(ms: number): void {
    if (this.#stopped.signal.aborted) return;
    this.#timer = this.#host.clock.after(ms, () => {
      if (!this.#isDue) return this.#checkAfter(CHECK_MS);
      this.#run().then(
        () => this.#checkAfter(CHECK_MS),
        error => this.#retry(error),
      );
    });
  }

  async #run(): Promise<void> {
    const host = this.#host;
    // A new leader may not have applied its predecessor's record yet.
    await host.catchUp();
    if (!this.#isDue) return;
    const uploader = host.uploader();
    if (uploader !== null) await uploader.beforeBackup();
    const backup = await host.backup({
      ...this.stamp,
      ...(this.#isScheduled && { isTimed: true }),
    });
    await saveToStore(backup, this.#settings, host.clock, this.#stopped.signal, {
      onPruneError: error => host.failed(pruneWarning(error)),
      policy: this.#pruner,
    });
    uploader?.backupSaved(backup);
    this.#pruner.pruneLog();
    this.#saved += 1;
    this.#failures.succeeded();
    this.#ownLast = backup.createdAt.getTime();
    host.check.backupSaved();
    host.log('info', `saved a backup at index ${backup.index}`);
    // Without the record, the next leader only makes its first backup early.
    await host.record(LAST_BACKUP.key, this.#ownLast).catch(() => {});
    if (this.lacksFirstBackup) await host.record(BACKED_UP_CLUSTER, backup.cluster).catch(() => {});
  }

  #retry(error: unknown): void {
    if (this.#stopped.signal.aborted) return;
    const text = `a timed backup failed: ${messageOf(error)}`;
    const ms = this.#failures.add(text, this.#last, wallOf(this.#host.clock));
    this.#pruner.pruneLog();
    this.#host.failed(
      `a timed backup failed, and is retried in ${Math.ceil(ms / 1000)} s: ${messageOf(error)}`,
    );
    this.#checkAfter(ms);
  }
}
