// Finds the one history that a target means. The id of a target is that of a cluster, of one of its histories
// (core/members/histories.ts), or of a chain: 0.9 has stored the histories of a fork under one id.

import { KontikiError } from '../../../../core/base/errors.ts';
import { historyOf } from '../../../../core/members/histories.ts';
import { newestOfEachHistory } from '../../../../core/members/start/choose-backup.ts';
import type { CatalogBackup } from '../catalog.ts';
import { type LogPoint, markAt, type Path, parseChain } from './chain.ts';
import type { StoredLog } from './stored-log.ts';
import { type Target, targetText } from './target.ts';

export function chainIdOf({ log }: CatalogBackup): number | undefined {
  return parseChain(log?.chain ?? '')?.id;
}

export function isNamedBy(id: number, backup: CatalogBackup): boolean {
  return backup.cluster === id || historyOf(backup) === id || chainIdOf(backup) === id;
}

/** The backups from before the target, oldest first. */
export function backupsBefore(
  { cluster, by, value }: Target,
  backups: readonly CatalogBackup[],
): CatalogBackup[] {
  return backups.filter(one => isNamedBy(cluster, one) && one[by] <= value);
}

/** B4: throws INVALID_STATE with the candidates, if several histories have a backup from before the target. */
export function checkOneHistory(target: Target, before: readonly CatalogBackup[]): void {
  const oldest = newestOfEachHistory(before.toReversed()).reverse();
  if (oldest.length > 1) throw ambiguous(target, oldest, historyOf);
}

/** Throws likewise if another chain has other entries where the last of these backups and its path have theirs. */
export async function checkOneChain(
  target: Target,
  before: readonly CatalogBackup[],
  path: Path,
  stored: StoredLog,
): Promise<void> {
  const backup = before.at(-1)!;
  const index = target.by === 'position' ? target.value : backup.position;
  const mark = markAt(index, backup, path.segments);
  if (mark === undefined) return;
  const rivals = await rivalChains({ index, mark }, before, stored);
  if (rivals.length > 0) throw ambiguous(target, [...rivals, backup], one => chainIdOf(one)!);
}

/** The newest backup of each chain that has another entry at this point of the last backup's chain. */
export async function rivalChains(
  { index, mark }: LogPoint,
  before: readonly CatalogBackup[],
  stored: StoredLog,
): Promise<CatalogBackup[]> {
  const backup = before.at(-1)!;
  const rivals: CatalogBackup[] = [];
  for (const other of new Map(before.map(one => [one.log?.chain, one])).values()) {
    if (other.log === undefined || other.log.chain === backup.log?.chain) continue;
    const theirs = markAt(index, other, await stored.list(other.log.chain, index));
    if (theirs !== undefined && theirs !== mark) rivals.push(other);
  }
  return rivals;
}

function ambiguous(
  target: Target,
  backups: readonly CatalogBackup[],
  idOf: (backup: CatalogBackup) => number,
): KontikiError {
  const candidates = backups
    .toSorted((a, b) => a.time - b.time)
    .map(
      one =>
        `${targetText({ ...target, cluster: idOf(one) })} (with a backup of ${new Date(one.time).toISOString()})`,
    );
  const text = `the target ${targetText(target)} is ambiguous, because the cluster's disks were cloned or rolled back. Choose one history: ${candidates.join(' or ')}. \`kontiki backup log\` shows their ranges.`;
  return new KontikiError('INVALID_STATE', 'not-applied', text);
}
