// Finds the dates that a wrong clock has given to backups and transactions. Their order is always known, so a date is
// trusted unless it lies in the future, or before a trusted date that precedes it. A future date contradicts no other.

import type { StoredBackup } from '../../../core/members/start/choose-backup.ts';
import { SKEW_MS_MAX } from '../../../core/replica/backup-policy.ts';

/** Decides which dates can be trusted. It takes them in the order of their events. */
export class DateCheck {
  /** The latest trusted date. */
  latest: number;
  readonly #wall: number;

  constructor(wall: number, latest: number) {
    this.#wall = wall;
    this.latest = latest;
  }

  trusts(time: number): boolean {
    return this.latest - SKEW_MS_MAX <= time && time <= this.#wall + SKEW_MS_MAX;
  }

  /** Returns whether the date is trusted. */
  add(time: number): boolean {
    const isTrusted = this.trusts(time);
    if (isTrusted) this.latest = Math.max(this.latest, time);
    return isTrusted;
  }
}

/**
 * Maps each backup with a wrong date to the trusted one with the latest date that its cluster, or a predecessor, made earlier.
 * @param backups In the order in which they were made.
 */
export function misdatedBackups<B extends StoredBackup>(
  backups: readonly B[],
  wall: number,
): Map<B, B | undefined> {
  const latest = new Map<number, B>();
  const misdated = new Map<B, B | undefined>();
  for (const one of backups) {
    const earlier = [one, ...(one.lineage?.predecessors ?? [])]
      .flatMap(({ cluster }) => latest.get(cluster) ?? [])
      .sort((a, b) => b.time - a.time)[0];
    if (!new DateCheck(wall, earlier?.time ?? 0).trusts(one.time)) misdated.set(one, earlier);
    else if (one.time >= (latest.get(one.cluster)?.time ?? 0)) latest.set(one.cluster, one);
  }
  return misdated;
}
