// The exceptions to the invariants across clusters. Each is a row of docs/reference/exceptions.md, and a test
// checks that the row exists.

import { type ServerConfig, splitList } from '../../../../etcd/server/config/config.ts';
import type { Platform } from '../platform/platform.ts';
import type { ClusterRecord } from './cluster-record.ts';

/** The first words of each row. */
export const EXCEPTIONS = {
  oldCopies: 'A majority of the disks is lost, or comes back as old copies',
  oldDataChosen: 'All data volumes are missing for one start, and the backup is restored',
  emptyStart: 'All volumes are lost, and the backup location looks empty or is not restored from',
  listsOnlyItself: 'An empty member lists only itself, and has no backup',
  undeclaredQuorum: 'Members that are neither declared nor voters in the backup have a quorum',
  majorityOutOfReach: 'A member is recovered, or `--restore-from` is used, while a majority runs',
  recoveredTwice: 'A member is recovered twice from copies of its volume, and finds no record',
  noRecord: 'Replaced data starts, but finds no record',
} as const;
export type Exception = keyof typeof EXCEPTIONS;

/** The longest time for which a start inspects its peers and the backup location before the cluster shows. */
export const START_MS = 10_000;

/** The exception under which an empty cluster may follow one that had data. */
export function emptyStartException(platform: Platform, cluster: ClusterRecord): Exception | null {
  const { config, backups, rivals } = cluster;
  const ignored = config.backup?.choices.ignoredClusters ?? [];
  const hasBackup = config.backup?.restores && backups.some(one => !ignored.includes(one.cluster));
  if (config.refuseEmptyCluster || hasBackup) return null;
  if (rivals.length === 0) return 'emptyStart';
  const isUnheard = !config.autoMembers || wasCutOff(platform, cluster);
  return isUnheard && hasOnlyUndeclaredRivals(cluster) ? 'listsOnlyItself' : null;
}

/** The exception under which the older cluster may acknowledge a write after the newer one, at a member with `config`. */
export function twoClustersException(
  platform: Platform,
  newer: ClusterRecord,
  { config, startedAtMs }: { readonly config: ServerConfig; readonly startedAtMs: number },
): Exception | null {
  if (config.backup?.choices.ignoredClusters?.includes(newer.id)) return 'oldDataChosen';
  if (newer.origin === 'bootstrap') return emptyStartException(platform, newer);
  if (newer.hasRivalQuorum && wasCutOff(platform, newer)) {
    if (newer.origin === 'byHand' || newer.config.backup?.choices.restoreFrom)
      return 'majorityOutOfReach';
    if (hasOnlyUndeclaredRivals(newer)) return 'undeclaredQuorum';
  }
  const hasNoRecord =
    config.backup === null ||
    platform.hadOutage('backups', newer.bornAtMs - START_MS, newer.bornAtMs + START_MS) ||
    platform.hadOutage('backups', startedAtMs - START_MS, startedAtMs + START_MS);
  return hasNoRecord ? 'noRecord' : null;
}

/** The exception under which the --recover-from that has made `first` may act again. */
export function repeatedRecoveryException(
  platform: Platform,
  first: ClusterRecord,
  { config, bornAtMs }: ClusterRecord,
): Exception | null {
  const exception = twoClustersException(platform, first, { config, startedAtMs: bornAtMs });
  return exception === 'noRecord' ? 'recoveredTwice' : exception;
}

function wasCutOff(platform: Platform, { bornAtMs }: ClusterRecord): boolean {
  return platform.hadOutage('network', bornAtMs - START_MS, bornAtMs);
}

function hasOnlyUndeclaredRivals({ rivals, config }: ClusterRecord): boolean {
  return rivals.every(ordinal => ordinal >= splitList(config.initialCluster).length);
}
