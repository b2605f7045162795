// Two histories under one cluster id, after a clone or a rollback of the disks (docs/adr/0043). The side that finds entries
// in the backup location which it lacks continues under a new history id. It contests the other histories in a record of
// its own, and the operator ends that contest like any other, by ignoring ids. It does not end when one side stops.

import type { Lineage, LineageRecord } from './lineage.ts';

export interface OfHistory {
  readonly cluster: number;
  /** Absent for the history with which the cluster began. */
  readonly history?: number | undefined;
}

/** Part of a stored format. The first history needs an id of its own, because members never ignore their cluster's. */
const FIRST_HISTORY_MASK = 0x15555555555555n;

export function historyOf({ cluster, history }: OfHistory): number {
  return history ?? Number(BigInt(cluster) ^ FIRST_HISTORY_MASK);
}

/** The id by which messages and targets name a backup's history: that of its cluster, unless that has several. */
export function sourceOf(one: OfHistory, all: readonly OfHistory[]): number {
  const isAlone = all.every(other => other.cluster !== one.cluster || other.history === undefined);
  return isAlone ? one.cluster : historyOf(one);
}

/**
 * The lineage record of one history of a forked cluster. The cluster's id is contested too, so that the empty members of
 * 0.9, which can't tell the histories apart, wait.
 */
export function forkRecordOf(
  own: Lineage,
  history: number,
  others: readonly number[],
  time: number,
): LineageRecord {
  const contests = others.length === 0 ? [] : [own.cluster, ...others];
  return { ...own, cluster: history, predecessors: [], time, forkOf: own.cluster, contests };
}

/** The cluster's other histories that the records name, and that the operator has not decided against. */
export function rivalHistories(
  own: OfHistory,
  records: readonly LineageRecord[],
  ignored: readonly number[] = [],
): number[] {
  const history = historyOf(own);
  const named = records
    .filter(({ forkOf }) => forkOf === own.cluster)
    .filter(({ cluster }) => cluster === history || !ignored.includes(cluster))
    .flatMap(({ cluster, contests = [] }) => [cluster, ...contests]);
  return [...new Set(named)].filter(id => ![own.cluster, history, ...ignored].includes(id));
}
