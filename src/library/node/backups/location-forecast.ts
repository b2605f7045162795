// Predicts for a running cluster what an empty start would find in its backup location, with the decision of that start
// (core/members/start/choose-backup.ts). The functions are pure; location-watch.ts reads the location.

import { LIBRARY_WORDING } from '../../../core/base/advice/wording.ts';
import { sourceOf } from '../../../core/members/histories.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import {
  backupsThatCount,
  chooseBackup,
  type LocationContent,
  newestOfEachHistory,
  UNKNOWN_CLUSTER,
} from '../../../core/members/start/choose-backup.ts';
import { describeBackup, UNDECIDED } from '../../../core/replica/members/restore-texts.ts';
import { describePoint, targetName } from './log/target.ts';

export interface Obstacle {
  /** `missingWrites`: a predecessor has stored more than this cluster began with. */
  readonly kind: 'missingWrites' | 'other';
  readonly text: string;
}

/**
 * The reason why empty nodes would wait; null if there is none. `restoreFrom` is left out, because it acts only once.
 * @param content Its backups include the end of each stored log.
 */
export function obstacleToRestore(
  content: LocationContent,
  own: Lineage,
  ignoredClusters: readonly number[],
): Obstacle | null {
  // A restored cluster ends a choice with its first backup.
  if (!content.backups.some(({ cluster }) => cluster === own.cluster)) return null;
  const choice = chooseBackup(content, { token: own.token, members: own.voters, ignoredClusters });
  if (choice.kind === 'undecided') {
    const missing = missingWritesText(content, own, ignoredClusters);
    if (missing !== null) return { kind: 'missingWrites', text: missing };
    const candidates = choice.candidates.map(one => describeBackup(one)).join('; ');
    const text = `if all nodes started empty, they would wait, because ${UNDECIDED[choice.why]}: ${candidates}. Give each cluster a location of its own, or ignore the other clusters that \`kontiki backup list\` shows`;
    return { kind: 'other', text };
  }
  const chosen = content.backups.find(({ id }) => choice.kind === 'chosen' && id === choice.id);
  if (chosen?.cluster !== UNKNOWN_CLUSTER) return null;
  const text = `if all nodes started empty, they would wait, because the backup ${describeBackup(chosen)} can't be read. Make it readable, or move it away`;
  return { kind: 'other', text };
}

function missingWritesText(
  content: LocationContent,
  { predecessors }: Lineage,
  ignored: readonly number[],
): string | null {
  const ends = newestOfEachHistory(backupsThatCount(content, ignored));
  const missing = predecessors.flatMap(({ cluster, newest }) =>
    ends
      .filter(end => end.cluster === cluster && newest !== undefined && end.position > newest)
      .map(end => ({ ...end, first: newest! + 1, source: sourceOf(end, content.backups) })),
  );
  if (missing.length === 0) return null;
  const ranges = missing.map(
    ({ source, first, position, time }) =>
      `from ${targetName(source, first)} to ${describePoint(source, position, time)}`,
  );
  const clusters = [...new Set(missing.map(({ cluster }) => cluster))];
  return `this cluster lacks the writes ${ranges.join(', and ')}, which another cluster stored after this one had restored its backup. If all nodes started empty, they would wait. If that cluster is another environment, such as production, leave it running, and give this one a backup location of its own. If this is a test, set ${LIBRARY_WORDING.rehearsal}. Only if this cluster is to replace that one, as when the processes of a deploy overlap: end the old processes, export ${missing.map(({ id }) => id).join(' and ')}, and repeat the writes that you need. Then restart the nodes with ${LIBRARY_WORDING.ignoreClusters(clusters)} or KONTIKI_BACKUP_IGNORE_CLUSTERS, in addition to any clusters that they ignore already`;
}
