// Due times, retries and retention of scheduled backups, for the server and the library.

/** Returns the first scheduled time after `time`, or Infinity if there is none. */
export type BackupTimes = (time: number) => number;

export const SKEW_MS_MAX = 60_000;
const RETRY_MS = { first: 5000, max: 600_000, afterDue: 1000 };

/** Whether a backup's time is more than a period ahead. Such a time comes from a wrong clock, and must not suspend the backups. */
export function isFromFuture(time: number, wall: number, times: BackupTimes): boolean {
  return time - wall > SKEW_MS_MAX && time - wall > times(times(wall)) - times(wall);
}

/**
 * Whether the schedule calls for a backup now.
 * @param last The time of the last good backup.
 */
export function isBackupDue(last: number, wall: number, times: BackupTimes): boolean {
  return times(last) <= wall || isFromFuture(last, wall, times);
}

/** One node's failed backups: their number, the pause before the next attempt, and the error to report. */
export class BackupFailures {
  count = 0;
  readonly #times: BackupTimes;
  #inRow = 0;
  #newest: { readonly text: string; readonly last: number | undefined } | null = null;

  constructor(times: BackupTimes) {
    this.#times = times;
  }

  /**
   * Returns the pause before the retry. It skips no scheduled time, and ends just after one, so that another member can try
   * first.
   *
   * @param last The time of the cluster's last good backup.
   */
  add(text: string, last: number | undefined, wall: number): number {
    const { first, max, afterDue } = RETRY_MS;
    this.count += 1;
    this.#newest = { text, last };
    return Math.min(first * 2 ** this.#inRow++, max, this.#times(wall) - wall + afterDue);
  }

  succeeded(): void {
    this.#inRow = 0;
  }

  /** The newest error, until any member has made a backup, or a corrected clock says that none is due. */
  current(last: number | undefined, isDue: () => boolean): string | null {
    const newest = this.#newest;
    return newest !== null && newest.last === last && isDue() ? newest.text : null;
  }
}

/**
 * The backups to remove from a cluster's list, which is oldest first: those beyond `keep` that precede the one that was just
 * verified.
 */
export function expiredBackups(own: readonly string[], verified: string, keep: number): string[] {
  return own.slice(0, Math.max(0, Math.min(own.length - keep, own.indexOf(verified))));
}
