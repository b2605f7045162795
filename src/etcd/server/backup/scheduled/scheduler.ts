// Scheduled backups. When one is due, the members with --backup-dir claim it through the log, and the first claim wins.
// A member that is cut off can't commit a claim, so it makes no backup. The winner renews its claim while it works, and
// then records the result. If it fails or dies, another member takes over.

import { adviceIn } from '../../../../core/base/advice/advice.ts';
import { every, pause, type Timer, waitAtMost } from '../../../../core/base/clock.ts';
import { messageOf } from '../../../../core/base/errors.ts';
import type { WallClock } from '../../../../core/base/host.ts';
import { BackupFailures, isBackupDue } from '../../../../core/replica/backup-policy.ts';
import { MetricsText } from '../../../../shared/health/metrics-text.ts';
import type { BackupConfig } from '../../config/config.ts';
import { type BackupRecord, encodeBackupRecord } from '../../formats/backup-record.ts';
import type { Member } from '../../member/member.ts';
import { MEMBER_TAG } from '../../member/members.ts';
import type { DataHost } from '../host.ts';
import { BackupFileCheck } from './file-check.ts';
import { type BackupJob, makeBackup } from './make-backup.ts';
import { BackupPolicy, CLAIM_EXPIRY_MS, type Clocks, type Role } from './policy.ts';
import { backupTimes } from './times.ts';

const POLL_MS = 200;
const RENEW_MS = CLAIM_EXPIRY_MS / 5;
const PROGRESS_LOG_MS = 10_000;
/** An attempt without progress for this long gives up its claim. */
const STALL_MS_MAX = 120_000;
/** A shutdown waits this long for an attempt to end. */
const STOP_MS_MAX = 3000;

/** The reason of an abort that is no failure of the backup. */
class Cancelled extends Error {}

export class BackupScheduler {
  readonly #job: BackupJob;
  readonly #member: Member;
  readonly #policy: BackupPolicy;
  readonly #failures: BackupFailures;
  readonly #check: BackupFileCheck | undefined;
  readonly #timer: Timer;
  readonly #clock: WallClock;
  readonly #startedAt: number;
  #attempt: { readonly abort: AbortController; readonly done: Promise<void> } | null = null;

  /** Returns null if this member makes no backups. */
  static start(host: DataHost, member: Member): BackupScheduler | null {
    const { backup } = member.config;
    if (backup === null || backup.schedule.kind === 'off' || member.config.rehearsal) return null;
    return new BackupScheduler(host, member, backup);
  }

  private constructor(host: DataHost, member: Member, config: BackupConfig) {
    this.#member = member;
    this.#clock = host.background;
    this.#startedAt = this.#clock.wall();
    this.#job = {
      host,
      member,
      config,
      times: backupTimes(config.schedule, host.backups.calendar),
    };
    this.#policy = new BackupPolicy(member.id, this.#job.times);
    this.#failures = new BackupFailures(this.#job.times);
    const { stamp } = host.backups;
    this.#check = stamp && new BackupFileCheck(this.#job, stamp, () => this.#recorded);
    this.#timer = every(this.#clock, POLL_MS, () => this.#poll());
  }

  /** Cancels the backup in progress, and releases its claim if the member still can. */
  async stop(): Promise<void> {
    this.#timer.cancel();
    this.#check?.stop();
    if (this.#attempt === null) return;
    this.#attempt.abort.abort(new Cancelled('the server is stopping'));
    // After a failure or a removal, only this timer may be left to keep the process alive.
    await waitAtMost(this.#job.host.clock, STOP_MS_MAX, this.#attempt.done);
  }

  get failure(): string | null {
    const last = this.#lastBackup;
    const isDue = () =>
      last === null || isBackupDue(last.time, this.#clock.wall(), this.#job.times);
    const failure = this.#failures.current(this.#member.backupRecord().last?.time, isDue);
    return failure ?? this.#check?.problem ?? null;
  }

  /** Whether this member has found the recorded backup to be lost or unreadable. */
  get isDisproved(): boolean {
    return this.#check?.disproves(this.#recorded) ?? false;
  }

  get #lastBackup(): BackupRecord['last'] {
    return this.isDisproved ? null : this.#recorded;
  }

  /** A recovered cluster inherits the record, but not the backup. */
  get #recorded(): BackupRecord['last'] {
    const { last } = this.#member.backupRecord();
    const { cluster } = this.#member.membership;
    return (last?.cluster ?? cluster) === cluster ? last : null;
  }

  metricsText(): string {
    const { last } = this.#member.backupRecord();
    const text = new MetricsText();
    text.one(
      'kontiki_backup_last_success_timestamp_seconds',
      'gauge',
      "The time of the cluster's last good backup, or 0.",
      (last?.time ?? 0) / 1000,
    );
    text.one(
      'kontiki_backup_due_timestamp_seconds',
      'gauge',
      'The first scheduled time after the last good backup.',
      (last === null ? this.#startedAt : this.#job.times(last.time)) / 1000,
    );
    const failed = 'Backups of this member that failed, or whose command failed.';
    text.one('kontiki_backup_failures_total', 'counter', failed, this.#failures.count);
    return text.toString();
  }

  #poll(): void {
    // An attempt that hangs on its volume blocks one thread of libuv's pool. More attempts would block the log's writes.
    if (this.#attempt !== null) return;
    const { backupRecord, storeCheck, id } = this.#member;
    const record = { ...backupRecord(), last: this.#lastBackup };
    if (!this.#policy.shouldClaim(record, this.#role(), clocks(this.#clock))) return;
    if (storeCheck.alarms.get(id)?.isOutvoted) return;
    const abort = new AbortController();
    const done = this.#run(abort).finally(() => {
      this.#attempt = null;
    });
    this.#attempt = { abort, done };
  }

  #role(): Role {
    const { driver, barrier, membership, id } = this.#member;
    if (driver.leader === 0 || !barrier.isOpen || membership.isComing) return 'no leader';
    return driver.leader === id ? 'leader' : 'follower';
  }

  get #hasClaim(): boolean {
    return this.#member.backupRecord().claimedBy === this.#member.id;
  }

  async #run(abort: AbortController): Promise<void> {
    // The other members then report no backup either, and take over if this one fails.
    const lost = this.isDisproved && { last: null };
    const isApplied = await this.#propose({ ...lost, claimedBy: this.#member.id });
    if (!isApplied || !this.#hasClaim) return;
    const result = await this.#work(abort).then(
      last => {
        this.#failures.succeeded();
        return { last };
      },
      error => this.#report(error),
    );
    // A proposal can be lost in an election, or lose against this member's last renewal.
    while (this.#hasClaim && !this.#member.kv.isClosed) {
      await this.#propose({ ...result, claimedBy: 0 });
      if (abort.signal.aborted) return;
      if (this.#hasClaim) await pause(this.#clock, POLL_MS);
    }
  }

  /** Makes the backup, and renews the claim for as long as it makes progress. */
  async #work(abort: AbortController): ReturnType<typeof makeBackup> {
    const { logger, id } = this.#member;
    let loggedAt = this.#clock.now();
    let progressAt = loggedAt;
    const renewals = every(this.#clock, RENEW_MS, () => {
      if (this.#clock.now() - progressAt >= STALL_MS_MAX) {
        const error = new Error(`no progress for ${STALL_MS_MAX / 1000} seconds`);
        this.#report(error);
        abort.abort(new Cancelled(error.message));
        renewals.cancel();
      }
      if (!this.#hasClaim) abort.abort(new Cancelled('another member has taken over'));
      if (!abort.signal.aborted) void this.#propose({ claimedBy: id });
    });
    const progress = (step: string): void => {
      progressAt = this.#clock.now();
      if (progressAt - loggedAt < PROGRESS_LOG_MS) return;
      loggedAt = progressAt;
      logger.info('a backup is in progress', { step });
    };
    try {
      return await makeBackup(this.#job, { signal: abort.signal, progress });
    } finally {
      renewals.cancel();
    }
  }

  #report(error: unknown): null {
    const { logger } = this.#member;
    if (error instanceof Cancelled) {
      logger.info('a backup was cancelled', { why: error.message });
      return null;
    }
    const now = clocks(this.#clock);
    const last = this.#member.backupRecord().last?.time;
    this.#policy.pause(this.#failures.add(messageOf(error), last, now.wall), now);
    logger.error('a backup failed, and will be retried. Check --backup-dir and --backup-command', {
      dir: this.#job.config.dir,
      error: messageOf(error),
    });
    logger.advise?.(adviceIn(error));
    return null;
  }

  /** Resolves to whether the entry was applied. It has changed the record only if no other change came first. */
  #propose(change: Partial<BackupRecord>): Promise<boolean> {
    const record = this.#member.backupRecord();
    const body = encodeBackupRecord({ ...record, ...change, sequence: record.sequence + 1 });
    return new Promise(resolve => {
      this.#member.driver.propose(Uint8Array.of(MEMBER_TAG, ...body), {
        applied: () => resolve(true),
        failed: () => resolve(false),
      });
    });
  }
}

function clocks(clock: WallClock): Clocks {
  return { wall: clock.wall(), monotonic: clock.now() };
}
