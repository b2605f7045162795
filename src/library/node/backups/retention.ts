// Decides which backups and lineage records a cluster with a schedule removes from a directory or bucket
// (docs/reference/backups.md). The functions are pure; pruner.ts reads the location and acts.

import { historyOf, type OfHistory, rivalHistories } from '../../../core/members/histories.ts';
import {
  isFromElsewhere,
  type Lineage,
  type LineageRecord,
  lists,
} from '../../../core/members/lineage.ts';
import type { BackupTimes } from '../../../core/replica/backup-policy.ts';
import type { CatalogBackup } from './catalog.ts';
import { misdatedBackups } from './dates.ts';

export interface RetentionFacts {
  readonly own: OfHistory;
  readonly lineage: Lineage | null;
  readonly ignored: readonly number[];
  /** Oldest first. */
  readonly backups: readonly CatalogBackup[];
  readonly records: readonly LineageRecord[];
}

export interface RetentionWindow {
  readonly keep: number;
  /** The length of `keep` periods. */
  readonly keepMs: number;
  readonly now: number;
}

/** A predecessor, and the position with which its successor began. */
export interface ReplacedCluster {
  readonly cluster: number;
  readonly position: number;
}

/** The length of more periods than this is extrapolated, because each costs a look into the calendar. */
const PERIODS_MAX = 100;

/** The length of the next `keep` periods of a schedule. */
export function lengthOfPeriods(keep: number, times: BackupTimes, now: number): number {
  const counted = Math.min(keep, PERIODS_MAX);
  const start = times(now);
  let end = start;
  for (let i = 0; i < counted && Number.isFinite(end); i++) end = times(end);
  const ms = Math.ceil(((end - start) * keep) / counted);
  return Number.isSafeInteger(ms) ? ms : Number.MAX_SAFE_INTEGER;
}

/**
 * Whether the cluster has another history that the operator has not decided against, or ignores its own. Nothing is removed
 * then (rule B11).
 */
export function hasOpenFork({ own, ignored, backups, records }: RetentionFacts): boolean {
  const isRival = (one: CatalogBackup) =>
    one.cluster === own.cluster && one.history !== own.history && !ignored.includes(historyOf(one));
  if (ignored.includes(historyOf(own))) return true;
  return backups.some(isRival) || rivalHistories(own, records, ignored).length > 0;
}

/**
 * The predecessors whose backups may expire, the latest first. The list ends before the first that may still be running,
 * or whose later writes an operator may want: this cluster could be a copy, and the earlier backups are the original's too.
 */
export function replacedClusters(facts: RetentionFacts): ReplacedCluster[] {
  const recordOf = (id: number) => facts.records.find(({ cluster }) => cluster === id);
  const replaced: ReplacedCluster[] = [];
  for (let record = recordOf(facts.own.cluster); record?.isAutomatic === true;) {
    const { cluster, position } = record.predecessors[0] ?? { cluster: 0 };
    if (position === undefined || replaced.some(one => one.cluster === cluster)) break;
    if (cluster === facts.own.cluster || !hasEnded({ cluster, position }, facts)) break;
    replaced.push({ cluster, position });
    record = recordOf(cluster);
  }
  return replaced;
}

function hasEnded(
  { cluster, position }: ReplacedCluster,
  { lineage, ignored, backups, records }: RetentionFacts,
): boolean {
  const isDisputed = (one: LineageRecord) =>
    one.forkOf === cluster || (one.cluster === cluster && !!one.contests?.length);
  // A cluster at other addresses does not contest its copy.
  const mayGoOn = (one: CatalogBackup) =>
    one.position > position ||
    one.history !== undefined ||
    one.lineage === null ||
    isFromElsewhere(one.lineage, lineage);
  return (
    !ignored.includes(cluster) &&
    !records.some(isDisputed) &&
    !backups.some(one => one.cluster === cluster && mayGoOn(one))
  );
}

/** The backups that have expired. The newest `keep` never do, however old they are (rule B10). */
export function expiredBackups(
  facts: RetentionFacts,
  replaced: readonly ReplacedCluster[],
  { keep, keepMs, now }: RetentionWindow,
): CatalogBackup[] {
  const { own, lineage, backups } = facts;
  const isOwn = (one: CatalogBackup) =>
    one.cluster === own.cluster &&
    one.history === own.history &&
    !isFromElsewhere(one.lineage, lineage);
  const related = backups.filter(
    one => isOwn(one) || replaced.some(({ cluster }) => cluster === one.cluster),
  );
  const misdated = misdatedBackups(backups, now);
  const isBackdated = (one: CatalogBackup) => misdated.has(one) && one.time < now;
  const dated = related.filter(one => !isBackdated(one));
  const surplus = dated.filter(one => isOwn(one) && one.isTimed).slice(0, -keep);
  const today = boundedNow(dated, { keep, keepMs, now });
  const isExpired = (one: CatalogBackup): boolean => {
    if (!isOwn(one) && isPermanent(one, facts)) return false;
    if (isBackdated(one)) {
      // It goes with the backup that shows its date to be wrong, because a target by time would trust it afterwards.
      const next = related.slice(related.indexOf(one)).find(other => !isBackdated(other));
      return dated.some(other => [misdated.get(one), next].includes(other) && isExpired(other));
    }
    if (isOwn(one)) return one.isTimed ? surplus.includes(one) : today - one.time >= keepMs;
    // The predecessor's own schedule counts too, because a copy may run with a shorter one before it is contested.
    return today - one.time >= Math.max(keepMs, one.keepMs!);
  };
  return withoutNeededLinks(related.slice(0, -keep).filter(isExpired), backups);
}

/** The clock may be ahead, so each of the newest backups adds at most one period to the age of the others. */
function boundedNow(
  backups: readonly CatalogBackup[],
  { keep, keepMs, now }: RetentionWindow,
): number {
  return backups
    .slice(-keep - 1, -1)
    .reverse()
    .reduce((min, { time }, i) => Math.min(min, time + ((i + 1) * keepMs) / keep), now);
}

/**
 * Releases before 0.10 promised that a predecessor's backups stay. And the last backup of a cluster that an operator has
 * restored shows that `restoreFrom` has acted, however long that setting stays.
 */
function isPermanent(one: CatalogBackup, { backups, records }: RetentionFacts): boolean {
  if (one.keepMs === undefined) return true;
  const isAutomatic = records.some(record => record.cluster === one.cluster && record.isAutomatic);
  const wasChosen = one.lineage?.predecessors[0]?.backup !== undefined && !isAutomatic;
  return wasChosen && backups.findLast(({ cluster }) => cluster === one.cluster) === one;
}

/**
 * A lineage lists a bounded number of predecessors. A backup stays if no other shows that a remaining cluster was replaced,
 * because empty members would take that cluster for a candidate, and wait.
 */
function withoutNeededLinks(
  expired: readonly CatalogBackup[],
  backups: readonly CatalogBackup[],
): CatalogBackup[] {
  const staying = backups.filter(one => !expired.includes(one));
  const succeeds = (cluster: number) => (one: CatalogBackup) =>
    one.lineage !== null && lists(one.lineage, cluster);
  // The loop also visits the backups that it adds.
  for (const { cluster } of staying) {
    const link = staying.some(succeeds(cluster)) ? undefined : expired.findLast(succeeds(cluster));
    if (link !== undefined) staying.push(link);
  }
  return expired.filter(one => !staying.includes(one));
}

/** The records of the oldest predecessors, up to the first with a backup that can still expire: its successors' records lead to it. */
export function expiredRecords(
  facts: RetentionFacts,
  replaced: readonly ReplacedCluster[],
): LineageRecord[] {
  const backupsOf = (id: number) => facts.backups.filter(({ cluster }) => cluster === id);
  const last = replaced.findLastIndex(({ cluster }) =>
    backupsOf(cluster).some(one => !isPermanent(one, facts)),
  );
  return replaced
    .slice(last + 1)
    .filter(({ cluster }) => backupsOf(cluster).length === 0)
    .flatMap(({ cluster }) => facts.records.find(one => one.cluster === cluster) ?? [])
    .reverse();
}

/** The cluster's record, which also lists all that the removed records have replaced, so that old data stays replaced. */
export function inheriting(own: LineageRecord, removed: readonly LineageRecord[]): LineageRecord {
  const named = removed.flatMap(one => [one, ...one.predecessors].map(({ cluster }) => cluster));
  const added = [...new Set(named)].filter(id => id !== 0 && !lists(own, id));
  return { ...own, predecessors: [...own.predecessors, ...added.map(cluster => ({ cluster }))] };
}
