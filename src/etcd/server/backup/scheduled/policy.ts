// Decides when a member claims the next backup. Pure: the record and the clocks are arguments.

import { type BackupTimes, isBackupDue } from '../../../../core/replica/backup-policy.ts';
import type { BackupRecord } from '../../formats/backup-record.ts';

/** The time without a renewal after which a claim counts as that of a dead member. */
export const CLAIM_EXPIRY_MS = 15_000;
/** The leader waits this long, so that a follower does the work if one can. */
const LEADER_DELAY_MS = 500;
const LONG_AGO = Number.NEGATIVE_INFINITY;

export interface Clocks {
  /** Milliseconds since 1970. */
  readonly wall: number;
  readonly monotonic: number;
}

export type Role = 'leader' | 'follower' | 'no leader';

export class BackupPolicy {
  readonly #id: number;
  readonly #times: BackupTimes;
  #seen: BackupRecord | null = null;
  // The following times are monotonic.
  #claimSeenAt = LONG_AGO;
  #backupSeenAt = LONG_AGO;
  #dueSince: number | null = null;
  #retryAt = LONG_AGO;

  constructor(id: number, times: BackupTimes) {
    this.#id = id;
    this.#times = times;
  }

  /** Call it regularly while this member is making no backup. */
  shouldClaim(record: BackupRecord, role: Role, now: Clocks): boolean {
    this.#observe(record, role, now);
    const mayClaim = role !== 'no leader' && now.monotonic >= this.#retryAt;
    if (!mayClaim || this.#isClaimed(record, now) || !this.#isDue(record, now)) {
      this.#dueSince = null;
      return false;
    }
    this.#dueSince ??= now.monotonic;
    return role === 'follower' || now.monotonic - this.#dueSince >= LEADER_DELAY_MS;
  }

  /** Makes no claim for this long after a failure. */
  pause(ms: number, { monotonic }: Clocks): void {
    this.#retryAt = monotonic + ms;
  }

  #observe(record: BackupRecord, role: Role, { monotonic }: Clocks): void {
    const seen = this.#seen;
    this.#seen = record;
    // Without a leader, nobody can renew a claim.
    if (role === 'no leader' || record.sequence !== seen?.sequence) this.#claimSeenAt = monotonic;
    if (seen !== null && record.last?.time !== seen.last?.time) this.#backupSeenAt = monotonic;
  }

  /** A claim of this member is left over from before a restart, or from a proposal that timed out. */
  #isClaimed({ claimedBy }: BackupRecord, { monotonic }: Clocks): boolean {
    if (claimedBy === 0 || claimedBy === this.#id) return false;
    return monotonic - this.#claimSeenAt < CLAIM_EXPIRY_MS;
  }

  #isDue({ last }: BackupRecord, { wall, monotonic }: Clocks): boolean {
    if (last === null) return true;
    if (!isBackupDue(last.time, wall, this.#times)) return false;
    if (last.member === this.#id) return true;
    // Members whose clocks disagree would otherwise back up without a pause, and rotate out all older backups.
    const dueAt = this.#times(last.time);
    const afterNext = this.#times(dueAt);
    const periodMs = wall < dueAt || wall >= afterNext ? afterNext - dueAt : dueAt - last.time;
    return monotonic - this.#backupSeenAt >= periodMs / 2;
  }
}
