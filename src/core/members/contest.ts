// Protects a running cluster from a copy that starts with its settings and backup location (docs/adr/0035). The copy
// restores a backup, and records that it has replaced the original. The original contests that in its own record.
// Neither cluster then replaces the other: both can restart, and both raise an alarm until an operator chooses.

import { type Lineage, type LineageChoices, type LineageRecord, lists } from './lineage.ts';

export interface ContestFacts {
  readonly successors: readonly LineageRecord[];
  /** The clusters whose records the first successful read of this run has found. */
  readonly foundAtStart: readonly number[];
  readonly hasLeader: boolean;
}

/**
 * The successors to contest. Data that returns after it was replaced finds the record at its start, and a remaining
 * minority has no leader. An operator's restore or recovery is meant to replace.
 */
export function clustersToContest({ successors, foundAtStart, hasLeader }: ContestFacts): number[] {
  if (!hasLeader) return [];
  return successors
    .filter(({ cluster, isAutomatic }) => isAutomatic === true && !foundAtStart.includes(cluster))
    .map(({ cluster }) => cluster);
}

/** A `restoreFrom` that has acted for an earlier cluster has chosen nothing for this one. */
export function isAutomaticRestore(
  { predecessors }: Lineage,
  { restoreFrom }: LineageChoices,
): boolean {
  if (predecessors[0]?.backup === undefined) return false;
  return (
    restoreFrom === undefined || predecessors.findIndex(({ backup }) => backup === restoreFrom) > 0
  );
}

export function withContests(own: LineageRecord, clusters: readonly number[]): LineageRecord {
  return { ...own, contests: [...new Set([...(own.contests ?? []), ...clusters])] };
}

/** The records of the clusters that this one has contested (`copies`), and of those that have contested it (`originals`). */
export function contestsOf(
  cluster: number,
  records: readonly LineageRecord[],
  { ignoredClusters = [], isRehearsal }: LineageChoices,
): Record<'copies' | 'originals', LineageRecord[]> {
  const own = records.find(one => one.cluster === cluster);
  const others = records.filter(
    one => isRehearsal !== true && !ignoredClusters.includes(one.cluster),
  );
  return {
    copies: others.filter(one => own?.contests?.includes(one.cluster)),
    originals: others.filter(one => one.contests?.includes(cluster)),
  };
}

/**
 * Whether empty members have to wait for a choice between a cluster and its copy. The choice is made once either is
 * ignored or has no files left, or once a cluster that replaces both has made a backup.
 * @param records The records of the members' own clusters, without the ignored ones.
 * @param backedUp Likewise, the lineages of their backups.
 */
export function hasOpenContest(
  records: readonly LineageRecord[],
  backedUp: readonly Lineage[],
): boolean {
  const exists = (id: number) => [...records, ...backedUp].some(({ cluster }) => cluster === id);
  return records.some(({ cluster, contests = [] }) =>
    contests.some(
      copy => exists(copy) && !backedUp.some(later => lists(later, cluster) && lists(later, copy)),
    ),
  );
}
