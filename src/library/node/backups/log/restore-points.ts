// Lists points of the stored log as if they were backups, so that the choice of a backup and the lineage count them.

import { sourceOf } from '../../../../core/members/histories.ts';
import { newestOfEachHistory } from '../../../../core/members/start/choose-backup.ts';
import type { CatalogBackup } from '../catalog.ts';
import { backupsBefore, chainIdOf, isNamedBy, rivalChains } from './choose-history.ts';
import type { StoredLog } from './stored-log.ts';
import { parseTarget, targetName } from './target.ts';

/** Adds the end of each history's log as its newest backup, and the operator's target as an older one. */
export async function withRestorePoints(
  backups: readonly CatalogBackup[],
  stored: StoredLog,
  restoreFrom = '',
): Promise<CatalogBackup[]> {
  const newest = newestOfEachHistory(backups);
  const all: CatalogBackup[] = [];
  for (const backup of backups) {
    const { cluster, history, position, log, lineage } = backup;
    all.push(backup);
    if (log === undefined || !newest.includes(backup)) continue;
    // B6: even after a missing segment. The restore then stops, and does not lose the later writes in silence.
    const end = (await stored.list(log.chain, position + 1)).at(-1);
    if (end === undefined) continue;
    const { index } = end.last;
    const time = Math.max(backup.time, end.time);
    const source = sourceOf(backup, backups);
    const before = backupsBefore(
      { cluster: source, by: 'position', value: index, extra: 0 },
      backups,
    );
    // 0.9 has stored the histories of a fork under one id, which would make this target ambiguous.
    const isShared = (await rivalChains(end.last, before, stored)).length > 0;
    const id = targetName(isShared ? chainIdOf(backup)! : source, index);
    all.push({
      id,
      cluster,
      history,
      position: index,
      time,
      lineage: lineage && { ...lineage, index },
    });
  }
  const target = parseTarget(restoreFrom);
  if (target === null || all.some(({ id }) => id === restoreFrom)) return all;
  // A target before the oldest backup is listed too, so that its verification says what can be reached.
  const base =
    backupsBefore(target, backups).at(-1) ??
    backups.findLast(one => isNamedBy(target.cluster, one));
  if (base === undefined) return all;
  return all.toSpliced(all.indexOf(base), 0, {
    ...base,
    id: restoreFrom,
    [target.by]: target.value,
  });
}
