// Decides when a member claims the next backup. Pure: the record and the clocks are arguments.

import type { BackupRecord } from './record.ts';
import type { BackupTimes } from './times.ts';

/** A claim that has not been renewed for this long belongs to a dead member. */
export const CLAIM_EXPIRY_MS = 15_000;
/** The leader waits this long, so that a follower does the work if one can. */
const LEADER_DELAY_MS = 500;
const RETRY_FIRST_MS = 10_000;
const RETRY_MAX_MS = 600_000;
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
  #failures = 0;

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

  /** Backs off, so that another member tries first. The next scheduled time is never skipped. */
  failed({ wall, monotonic }: Clocks): void {
    const backoffMs = Math.min(RETRY_FIRST_MS * 2 ** this.#failures++, RETRY_MAX_MS);
    this.#retryAt = monotonic + Math.min(backoffMs, this.#times(wall) - wall + 2 * LEADER_DELAY_MS);
  }

  succeeded(): void {
    this.#failures = 0;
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
    const dueAt = this.#times(last.time);
    // A time from a clock that was far ahead must not suspend the backups.
    const isFromFuture = last.time > wall && last.time > this.#times(this.#times(wall));
    if (wall < dueAt && !isFromFuture) return false;
    if (last.member === this.#id) return true;
    // Members whose clocks disagree would otherwise back up without a pause, and rotate out all older backups.
    const afterNext = this.#times(dueAt);
    const periodMs = isFromFuture || wall >= afterNext ? afterNext - dueAt : dueAt - last.time;
    return monotonic - this.#backupSeenAt >= periodMs / 2;
  }
}
