// Chooses the backup with which a replay begins. For a target by time, that backup must have no later write, whatever
// date a wrong clock has given to it (../dates.ts).

import { historyOf } from '../../../../core/members/histories.ts';
import { SKEW_MS_MAX } from '../../../../core/replica/backup-policy.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import type { CatalogBackup } from '../catalog.ts';
import { DateCheck, misdatedBackups } from '../dates.ts';
import type { Path } from './chain.ts';
import { backupsBefore, isNamedBy } from './choose-history.ts';
import { timesIn } from './logged-transactions.ts';
import { isDamage } from './segment-format.ts';
import type { StoredLog } from './stored-log.ts';
import type { Target } from './target.ts';

export interface ReplayStart {
  readonly backup: CatalogBackup;
  readonly path: Path;
  /** The latest trusted date up to the backup. */
  readonly time: number;
  /** The later backups that are left out because of their dates. */
  readonly skipped: readonly CatalogBackup[];
}

interface Source {
  readonly stored: StoredLog;
  readonly replayable: Replayable;
  readonly wall: number;
}

/** Chooses the backup from which a replay begins (rule B2). Undefined if no backup is known to precede the target. */
export async function replayStart(
  target: Target,
  backups: readonly CatalogBackup[],
  source: Source,
): Promise<ReplayStart | undefined> {
  const { stored, wall } = source;
  const isByTime = target.by === 'time';
  const misdated = misdatedBackups(isByTime ? backups : [], wall);
  const trusted = backupsBefore(target, backups).filter(one => !misdated.has(one));
  while (isByTime && trusted.length > 1 && (await hasLaterWrite(trusted, target.value, source)))
    misdated.set(trusted.pop()!, trusted.at(-1));
  const backup = trusted.at(-1);
  const later = (from: CatalogBackup | undefined) =>
    backups
      .slice(from === undefined ? 0 : backups.indexOf(from) + 1)
      .filter(one => misdated.has(one) && isNamedBy(target.cluster, one));
  const path = backup && (await stored.pathAfter(backup));
  const dates = new DateCheck(wall, backup?.time ?? 0);
  for (const { time } of path?.segments ?? []) dates.add(time);

  // A misdated backup may be the only way into its chain. It precedes the target if a segment after it does.
  for (const one of later(backup).reverse()) {
    if (backup && (historyOf(one) !== historyOf(backup) || one.position <= path!.end.index))
      continue;
    const time = Math.max(dates.latest, misdated.get(one)?.time ?? 0);
    if (time > target.value) continue;
    const own = await stored.pathAfter(one);
    const check = new DateCheck(wall, time);
    if (own.segments.some(segment => segment.time <= target.value && check.trusts(segment.time)))
      return { backup: one, path: own, time, skipped: later(one) };
  }
  return backup && { backup, path: path!, time: backup.time, skipped: later(backup) };
}

/** Whether the log between the last two backups has a transaction after `time`, as when a clock was less than a period behind. */
async function hasLaterWrite(
  backups: readonly CatalogBackup[],
  time: number,
  { stored, replayable, wall }: Source,
): Promise<boolean> {
  const [{ log, position: from }, { position }] = backups.slice(-2) as [
    CatalogBackup,
    CatalogBackup,
  ];
  if (log === undefined) return false;
  const isLater = (date: number) => time + SKEW_MS_MAX < date && date <= wall + SKEW_MS_MAX;
  // The name of a segment without transactions has the time of its upload, so the name alone proves nothing.
  const suspects = (await stored.list(log.chain, from + 1)).filter(
    one => one.after.index < position && isLater(one.time),
  );
  try {
    for await (const { entries } of stored.read(log.chain, suspects, 1)) {
      const earlier = entries.filter(({ index }) => index <= position);
      if (earlier.some(entry => timesIn(entry, replayable).some(isLater))) return true;
    }
  } catch (error) {
    // The later backup does not need these segments.
    if (!isDamage(error)) throw error;
  }
  return false;
}
