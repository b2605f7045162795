// Lists points of the stored log as if they were backups, so that the choice of a backup and the lineage count them.

import type { CatalogBackup } from '../catalog.ts';
import { backupFor } from './replay-plan.ts';
import type { StoredLog } from './stored-log.ts';
import { parseTarget, targetName } from './target.ts';

/** Adds the end of each cluster's log as its newest backup, and the operator's target as an older one. */
export async function withRestorePoints(
  backups: readonly CatalogBackup[],
  stored: StoredLog,
  restoreFrom = '',
): Promise<CatalogBackup[]> {
  const newest = new Map(backups.map(backup => [backup.cluster, backup]));
  const all: CatalogBackup[] = [];
  for (const backup of backups) {
    const { cluster, position, log, lineage } = backup;
    all.push(backup);
    if (log === undefined || newest.get(cluster) !== backup) continue;
    // Even after a missing segment. The restore then stops, and does not lose the later writes in silence.
    const end = (await stored.list(log.chain, position + 1)).at(-1);
    if (end === undefined) continue;
    const { index } = end.last;
    const time = Math.max(backup.time, end.time);
    const id = targetName(cluster, index);
    all.push({ id, cluster, position: index, time, lineage: lineage && { ...lineage, index } });
  }
  const target = parseTarget(restoreFrom);
  if (target === null || all.some(({ id }) => id === restoreFrom)) return all;
  // A target before the oldest backup is listed too, so that its verification says what can be reached.
  const base = backupFor(target, backups) ?? newest.get(target.cluster);
  if (base === undefined) return all;
  return all.toSpliced(all.indexOf(base), 0, {
    ...base,
    id: restoreFrom,
    [target.by]: target.value,
  });
}
