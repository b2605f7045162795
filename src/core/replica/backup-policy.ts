// Due times, retries and retention of scheduled backups, for the server and the library.

/** Returns the first scheduled time after `time`, or Infinity if there is none. */
export type BackupTimes = (time: number) => number;

export const SKEW_MS_MAX = 60_000;
const RETRY_MS = { first: 5000, max: 600_000, afterDue: 1000 };

/** A time that is more than a period ahead comes from a wrong clock, and must not suspend the backups. */
export function isFromFuture(time: number, wall: number, times: BackupTimes): boolean {
  return time - wall > SKEW_MS_MAX && time - wall > times(times(wall)) - times(wall);
}

/** @param last The time of the last good backup. */
export function isBackupDue(last: number, wall: number, times: BackupTimes): boolean {
  return times(last) <= wall || isFromFuture(last, wall, times);
}

/** The backoff skips no scheduled time. It ends just after one, so that another member can try first. */
export function retryDelayMs(retries: number, wall: number, times: BackupTimes): number {
  const { first, max, afterDue } = RETRY_MS;
  return Math.min(first * 2 ** retries, max, times(wall) - wall + afterDue);
}

/** Of a cluster's backups, oldest first: those beyond `keep` that precede the one that was just verified. */
export function expiredBackups(own: readonly string[], verified: string, keep: number): string[] {
  return own.slice(0, Math.max(0, Math.min(own.length - keep, own.indexOf(verified))));
}
