// Writes the records with which the histories that began at a fork contest the others. The members read them with all
// lineage records, and raise the alarm (core/members/histories.ts).

import { forkRecordOf, historyOf } from '../../../../core/members/histories.ts';
import type { Lineage } from '../../../../core/members/lineage.ts';
import type { StoredLog } from './stored-log.ts';

/**
 * Writes the lineage records of a cluster's forked histories. The local history's record names the other histories that have
 * backups, so removing those ends the contest too. Another history's record is written only if it is missing, because its
 * backups alone would stop the retention in silence.
 */
export async function recordForks(
  log: StoredLog,
  lineage: Lineage,
  own: number | undefined,
  wall: number,
): Promise<void> {
  const backups = (await log.backups()).filter(({ cluster }) => cluster === lineage.cluster);
  const forked = new Set(
    [own, ...backups.map(({ history }) => history)].filter(id => id !== undefined),
  );
  const records = forked.size === 0 ? [] : await log.records();
  for (const history of forked) {
    const stored = records.find(({ cluster }) => cluster === history);
    const others = [...new Set(backups.map(historyOf))].filter(id => id !== history);
    const time =
      stored?.time ?? backups.find(one => one.history === history)?.time ?? Math.floor(wall);
    const record = forkRecordOf(lineage, history, others, time);
    const isOutdated = history === own && stored?.contests?.join() !== record.contests!.join();
    if (stored === undefined || isOutdated) await log.writeRecord(record);
  }
}
