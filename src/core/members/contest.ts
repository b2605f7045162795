// Protects a running cluster from a copy that starts with its settings and backup location (docs/adr/0035). The copy
// restores a backup, and records that it has replaced the original. The original contests that in its own record.
// Neither cluster then replaces the other: both can restart, and both raise an alarm until an operator chooses.
//
// A deploy on an empty disk looks the same while its old process still runs. So the contest also ends when the original
// yields: all its members stop in order, and the copy has all their writes. A member that starts again reopens it.

import type { LogIndex, NodeId } from '../engine/raft/types.ts';
import {
  contestedBy,
  hasYielded,
  type Lineage,
  type LineageChoices,
  type LineageRecord,
  lists,
} from './lineage.ts';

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

/**
 * Whether the cluster was restored from a backup that the operator has not chosen. A `restoreFrom` that has acted for an
 * earlier cluster has chosen nothing for this one.
 */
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

/** A member that has stopped in order, and the writes that it has seen. */
export interface StoppedMember {
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  /** The index at which its state was loaded. It does not know which entries up to there were writes. */
  readonly loaded: LogIndex;
  readonly applied: LogIndex;
  /** The last write of a user that it has applied since it was loaded, or 0. */
  readonly lastWrite: LogIndex;
}

/** The record after a member has stopped in order, or null if it needs no change. */
export function withStoppedMember(own: LineageRecord, member: StoppedMember): LineageRecord | null {
  const { id, voters, loaded } = member;
  const { running = voters, applied = 0, lastWrite = 0 } = own.stop ?? {};
  const stop = {
    running: running.filter(one => one !== id && voters.includes(one)),
    applied: Math.max(applied, member.applied),
    lastWrite: Math.max(lastWrite, member.lastWrite, loaded > applied ? loaded : 0),
  };
  const isRecorded = !running.includes(id) && own.stop?.lastWrite === stop.lastWrite;
  return own.contests?.length && !isRecorded ? { ...own, stop } : null;
}

export function countsAsStopped(own: LineageRecord | undefined, id: NodeId): boolean {
  return own?.stop !== undefined && !own.stop.running.includes(id);
}

/** The record after a stopped member has started again, or null if it needs no change. */
export function withRunningMember(
  own: LineageRecord,
  id: NodeId,
  records: readonly LineageRecord[],
): LineageRecord | null {
  if (!countsAsStopped(own, id)) return null;
  const stop = { ...own.stop!, running: [...own.stop!.running, id] };
  return { ...own, contests: contestedBy(own, records), stop };
}

/** The records of the clusters that this one has contested (`copies`), and of those that have contested it (`originals`). */
export function contestsOf(
  cluster: number,
  records: readonly LineageRecord[],
  { ignoredClusters = [], isRehearsal }: LineageChoices,
): Record<'copies' | 'originals', LineageRecord[]> {
  const own = records.find(one => one.cluster === cluster);
  const others = records.filter(
    one =>
      isRehearsal !== true && one.forkOf === undefined && !ignoredClusters.includes(one.cluster),
  );
  return {
    copies: others.filter(one => own?.contests?.includes(one.cluster)),
    originals: others.filter(
      one => one.contests?.includes(cluster) && !(own !== undefined && hasYielded(one, own)),
    ),
  };
}

/**
 * Whether empty members have to wait for a choice between a cluster and its copy. The choice is made once either is
 * ignored or has no files left, or once a cluster that replaces both has made a backup. None is needed if the original has yielded.
 * @param records The records of the members' own clusters, without the ignored ones.
 * @param backedUp Likewise, the lineages of their backups.
 */
export function hasOpenContest(
  records: readonly LineageRecord[],
  backedUp: readonly Lineage[],
): boolean {
  const isOpen = (original: LineageRecord, id: number) => {
    const copy = [...records, ...backedUp].find(({ cluster }) => cluster === id);
    if (copy === undefined || hasYielded(original, copy)) return false;
    return !backedUp.some(later => lists(later, original.cluster) && lists(later, id));
  };
  return records.some(one => one.forkOf === undefined && one.contests?.some(id => isOpen(one, id)));
}

/** Whether the backup has no write that a copy lacks, although it was made after the copy's restore. */
export function isIdleSinceRestore(
  { cluster, position }: { readonly cluster: number; readonly position: number },
  records: readonly LineageRecord[],
  backedUp: readonly Lineage[],
): boolean {
  const original = records.find(one => one.cluster === cluster);
  if (original?.stop === undefined || position > original.stop.applied) return false;
  const isAfterRestore = (copy: Lineage) =>
    copy.predecessors.some(one => one.cluster === cluster && position > (one.newest ?? position));
  return backedUp.some(copy => hasYielded(original, copy) && isAfterRestore(copy));
}
