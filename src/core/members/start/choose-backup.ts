// Chooses the backup that empty members restore, from a location that several clusters may share (docs/adr/0035).
// Lineages order the clusters. Time orders only the backups without a lineage; otherwise it can only cause a wait.

import { majority } from '../../engine/raft/quorum.ts';
import { hasOpenContest, isIdleSinceRestore } from '../contest.ts';
import { historyOf, type OfHistory } from '../histories.ts';
import {
  addressesOf,
  boundedPredecessors,
  isFromElsewhere,
  isSameDeployment,
  type Lineage,
  type LineageChoices,
  type LineageRecord,
  lists,
  mayRunAtAnyOf,
  type Predecessor,
  runsAtAnyOf,
  type Voter,
} from '../lineage.ts';

/** The cluster of a backup that an operator has put there, or whose header is unreadable. */
export const UNKNOWN_CLUSTER = 0;

export interface StoredBackup extends OfHistory {
  /** The file name, or another name by which the operator chooses the backup. */
  readonly id: string;
  readonly position: number;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** Null if it was made by 0.4, etcd or instances, or is damaged. */
  readonly lineage: Lineage | null;
  /** The location shows only its newest backup, and may hold others. */
  readonly hidesOlder?: boolean;
}

export interface LocationContent {
  /** The backups of each cluster are in the order in which they were made. */
  readonly backups: readonly StoredBackup[];
  readonly records: readonly LineageRecord[];
}

/** The cluster that the empty members are configured to be. */
export interface DeclaredCluster extends LineageChoices {
  readonly token: number;
  readonly members: readonly Voter[];
}

export interface ChosenBackup {
  readonly id: string;
  /** The predecessors of the restored cluster. */
  readonly predecessors: readonly Predecessor[];
  /** The voters in the backup that are not declared. They may have newer data, and are asked first. */
  readonly undeclared: readonly Voter[];
  /** The most of them that may be silent. More could be a running quorum. */
  readonly silentMax: number;
  /** The latest backup with the name of a declared member, if it has a later date. */
  readonly passedOver?: StoredBackup;
}

export interface Candidate extends StoredBackup {
  readonly hasOtherToken: boolean;
  /** See clustersToIgnore(). */
  readonly toIgnore: readonly number[];
}

/**
 * The reason why no backup can be chosen. `missing`: the backup that the operator has chosen is not there. `candidates` has
 * each cluster's newest backup.
 */
export interface NoChoice {
  readonly why: 'foreign' | 'ambiguous' | 'contested' | 'forked' | 'missing';
  readonly candidates: readonly Candidate[];
  /** The clusters to ignore for an empty start. None if that needs another location. */
  readonly toIgnore: readonly number[];
}

/**
 * The decision about which backup to restore. `restoredBefore`: the operator's choice has no effect, because it has acted
 * before. Ignoring these clusters repeats it.
 */
export type BackupChoice = { readonly restoredBefore?: readonly number[] } & (
  | { readonly kind: 'none' }
  | ({ readonly kind: 'chosen' } & ChosenBackup)
  | ({ readonly kind: 'undecided' } & NoChoice)
);

type WithLineage = StoredBackup & { readonly lineage: Lineage };

export function chooseBackup(content: LocationContent, declared: DeclaredCluster): BackupChoice {
  const { restoreFrom, ignoredClusters = [] } = declared;
  const backups = backupsThatCount(content, ignoredClusters);
  const newest = newestOfEachCluster(backups.filter(one => one.lineage?.isRehearsal !== true));
  const own = ownAmong(newest, declared);
  const restoredBefore = hasActed(own, declared)
    ? clustersToIgnore(content.backups, restoreFrom!, declared)
    : [];
  const undecided = (why: NoChoice['why'], listed: readonly StoredBackup[]): BackupChoice => {
    const candidates = listed.map(one => ({
      ...one,
      hasOtherToken: one.lineage !== null && one.lineage.token !== declared.token,
      toIgnore: clustersToIgnore(content.backups, one.id, declared),
    }));
    const forEmptyStart = toIgnore(backups, ignoredClusters);
    return { kind: 'undecided', why, candidates, toIgnore: forEmptyStart, restoredBefore };
  };
  if (restoreFrom !== undefined && restoredBefore.length === 0) {
    const named = content.backups.find(({ id }) => id === restoreFrom);
    if (named === undefined) return undecided('missing', newest);
    const choice = { ...chosen(named, content, declared), ...passedOver(named, newest, declared) };
    return { ...choice, silentMax: choice.undeclared.length };
  }
  if (backups.length === 0) return { kind: 'none' };
  const records = content.records.filter(
    one => isOwn(one, declared) && !ignoredClusters.includes(one.cluster),
  );
  // B8: only an operator can choose between two sides that both have writes.
  if (
    hasOpenContest(
      records,
      own.map(one => one.lineage),
    )
  )
    return undecided('contested', own);
  const forks = content.records.filter(one => !ignoredClusters.includes(one.cluster));
  const forked = own.flatMap(({ cluster }) => openFork(cluster, { backups, records: forks }, own));
  if (forked.length > 0) return undecided('forked', forked);
  const last = withBackupWithoutLineage(lastClusters(own, declared), newest);
  if (last.length === 0)
    return own.length === 0
      ? undecided('foreign', newestOfEachCluster(backups))
      : undecided('ambiguous', own);
  const hidden = last.flatMap(one => backups.findLast(other => hides(one, other, declared)) ?? []);
  const later = newest.filter(
    other => !last.includes(other) && last.some(one => mayContinue(other, one, content, declared)),
  );
  const [one, ...more] = [...hidden, ...last, ...later] as [StoredBackup, ...StoredBackup[]];
  if (more.length > 0 || hasLeft(one, declared)) return undecided('ambiguous', [one, ...more]);
  const open = newest.filter(other => !isKnownToPrecede(other, one));
  return { ...chosen(one, content, declared), ...passedOver(one, open, declared), restoredBefore };
}

export function backupsThatCount(
  { backups, records }: LocationContent,
  ignored: readonly number[],
): StoredBackup[] {
  const left = backups.filter(
    one => !ignored.includes(one.cluster) && !ignored.includes(historyOf(one)),
  );
  const lineages = left.flatMap(one => one.lineage ?? []);
  return left.filter(one => !isIdleSinceRestore(one, records, lineages));
}

/** The newest backup of each history of the cluster, if it has several and no restore has chosen among them. */
function openFork(
  cluster: number,
  { backups, records }: LocationContent,
  own: readonly StoredBackup[],
): StoredBackup[] {
  const newest = newestOfEachHistory(backups.filter(one => one.cluster === cluster));
  const recorded = records.filter(({ forkOf }) => forkOf === cluster).map(one => one.cluster);
  if (new Set([...newest.map(historyOf), ...recorded]).size < 2) return [];
  return own.some(next => newest.every(one => follows(next, one))) ? [] : newest;
}

export function newestOfEachHistory<B extends OfHistory>(backups: readonly B[]): B[] {
  return [...new Map(backups.map(one => [historyOf(one), one])).values()];
}

/**
 * Whether the same members may have made `other` after `one`, whatever their token was. A cluster that has its own token
 * and shares no past is a neighbour, even with the same addresses.
 */
function mayContinue(
  other: StoredBackup,
  one: StoredBackup,
  { records }: LocationContent,
  declared: DeclaredCluster,
): boolean {
  if (other.lineage === null || other.cluster === one.cluster) return false;
  const { voters } = other.lineage;
  const places = [declared.members, one.lineage?.voters ?? []];
  if (!hasDeclaredName(other.lineage, declared)) return false;
  if (!places.some(members => isSameDeployment(voters, members))) return false;
  const wasRestoredAgain = (record: LineageRecord) =>
    record.cluster === other.cluster && record.sequence !== undefined && lists(record, one.cluster);
  if (records.some(wasRestoredAgain)) return true;
  if (isKnownToPrecede(other, one)) return false;
  const isRelated = one.lineage === null || pastOf(other).some(id => pastOf(one).includes(id));
  return isRelated && (follows(other, one) || other.time > one.time);
}

function pastOf(one: StoredBackup): number[] {
  return [one, ...predecessorsOf(one)]
    .map(({ cluster }) => cluster)
    .filter(id => id !== UNKNOWN_CLUSTER);
}

/** Whether `earlier` was in the location when the cluster of `one` was restored from there. */
function isKnownToPrecede(earlier: StoredBackup, one: StoredBackup): boolean {
  return predecessorsOf(one).some(
    ({ cluster, newest = -1 }) => cluster === earlier.cluster && newest >= earlier.position,
  );
}

function passedOver(
  one: StoredBackup,
  others: readonly StoredBackup[],
  declared: DeclaredCluster,
): Pick<ChosenBackup, 'passedOver'> {
  const latest = others
    .filter(({ lineage }) => lineage === null || hasDeclaredName(lineage, declared))
    .reduce((a, b) => (b.time > a.time ? b : a), one);
  return latest === one ? {} : { passedOver: latest };
}

/**
 * Ignoring only the candidates could restore one of their predecessors. Ignoring the unknown cluster would hide every
 * file that an operator puts there later.
 */
function toIgnore(backups: readonly StoredBackup[], ignored: readonly number[]): number[] {
  const clusters = backups.map(({ cluster }) => cluster);
  return clusters.includes(UNKNOWN_CLUSTER) ? [] : [...new Set([...ignored, ...clusters])];
}

/**
 * B9: the operator's choice acts once, so that it can stay in a manifest. A test of that backup at other addresses does not
 * count for the original.
 */
function hasActed(own: readonly WithLineage[], declared: DeclaredCluster): boolean {
  const { restoreFrom, isRehearsal } = declared;
  if (restoreFrom === undefined || isRehearsal === true) return false;
  const here = own.filter(one => isHere(one, declared));
  return (here.length > 0 ? here : own).some(one => hasRestored(one, restoreFrom));
}

/**
 * The ignored clusters with which the backup `id` is restored again; empty if the settings need no change.
 * @param running The cluster that runs now. It may make its first backup later.
 */
export function clustersToIgnore(
  backups: readonly StoredBackup[],
  id: string,
  declared: DeclaredCluster,
  running?: Lineage,
): number[] {
  const { ignoredClusters = [], isRehearsal } = declared;
  const made = [...newestOfEachCluster(backups).flatMap(one => one.lineage ?? []), running]
    .filter(one => one !== undefined)
    .filter(one => one.token === declared.token && !one.isRehearsal)
    .filter(one => one.predecessors.some(({ backup }) => backup === id))
    .map(({ cluster }) => cluster);
  const isEnough = isRehearsal === true || made.every(one => ignoredClusters.includes(one));
  return isEnough ? [] : [...new Set([...ignoredClusters, ...made])];
}

function isHere({ lineage }: StoredBackup, { members }: DeclaredCluster): boolean {
  return lineage !== null && runsAtAnyOf(lineage, members);
}

/** A copy of the volumes has the same cluster id. Its newest backup must not hide those that were made here. */
function hides(newest: StoredBackup, other: StoredBackup, declared: DeclaredCluster): boolean {
  if (other.cluster !== newest.cluster || !isHere(other, declared)) return false;
  if (!isHere(newest, declared)) return true;
  const { lineage } = newest;
  return (
    isFromElsewhere(other.lineage, lineage) && !isSameDeployment(lineage!.voters, declared.members)
  );
}

/** Whether the backup's cluster runs elsewhere, with data from the declared addresses: after a move, or as a copy. */
function hasLeft(one: StoredBackup, declared: DeclaredCluster): boolean {
  const earlier = predecessorsOf(one).flatMap(({ addresses = [] }) => addresses);
  return (
    !isHere(one, declared) && declared.members.some(({ address }) => earlier.includes(address))
  );
}

/**
 * The last backup of each cluster in the list. A backup without a lineage takes that of its cluster's earlier ones, as
 * during a rolling upgrade.
 */
export function newestOfEachCluster(backups: readonly StoredBackup[]): StoredBackup[] {
  const newest = new Map<number, StoredBackup>();
  for (const backup of backups) {
    const lineage = backup.lineage ?? newest.get(backup.cluster)?.lineage ?? null;
    newest.set(backup.cluster, { ...backup, lineage });
  }
  return [...newest.values()];
}

/** Includes the successors of own clusters: right after a recovery, the only voter may be one that is no longer declared. */
function ownAmong(newest: readonly StoredBackup[], declared: DeclaredCluster): WithLineage[] {
  const named = newest.filter(one => isOwn(one.lineage, declared));
  return newest.filter(
    (one): one is WithLineage =>
      named.includes(one) ||
      (one.lineage?.token === declared.token && named.some(earlier => follows(one, earlier))),
  );
}

function isOwn(lineage: Lineage | null, declared: DeclaredCluster): boolean {
  return lineage?.token === declared.token && hasDeclaredName(lineage, declared);
}

function hasDeclaredName({ voters }: Lineage, { members }: DeclaredCluster): boolean {
  return voters.some(voter => members.some(({ name }) => name === voter.name));
}

/** B7: the clusters of this lineage that have no successor. */
function lastClusters(own: readonly WithLineage[], declared: DeclaredCluster): WithLineage[] {
  const here = (one: WithLineage) => isHere(one, declared);
  const last = own.filter(
    one => !own.some(next => follows(next, one) && (here(next) || !here(one))),
  );
  // It was no move if the local cluster has continued. Otherwise the operator decides.
  const isCopy = (one: WithLineage) =>
    hasLeft(one, declared) && last.some(local => here(local) && !follows(one, local));
  return last.filter(one => !isCopy(one));
}

/** Adds the newest backup without a lineage, unless it is older than the others or known to precede a cluster. */
function withBackupWithoutLineage(
  last: readonly WithLineage[],
  newest: readonly StoredBackup[],
): readonly StoredBackup[] {
  const precedes = (one: StoredBackup) =>
    one.cluster === UNKNOWN_CLUSTER
      ? last.some(next => hasRestored(next, one.id))
      : newest.some(next => follows(next, one));
  const unknown = newest
    .filter(
      one => one.lineage === null && !precedes(one) && last.every(({ time }) => time < one.time),
    )
    .sort((a, b) => a.time - b.time)
    .at(-1);
  if (unknown === undefined) return last;
  return unknown.cluster === UNKNOWN_CLUSTER ? [unknown] : [...last, unknown];
}

/** B6: whether the cluster of `next` began after the backup `one` was made. */
function follows(next: StoredBackup, one: StoredBackup): boolean {
  return predecessorsOf(next).some(
    ({ cluster, newest = one.position }) => cluster === one.cluster && newest >= one.position,
  );
}

function hasRestored(one: StoredBackup, id: string): boolean {
  return predecessorsOf(one).some(({ backup }) => backup === id);
}

function predecessorsOf({ lineage }: StoredBackup): readonly Predecessor[] {
  return lineage?.predecessors ?? [];
}

function highestPosition(cluster: number, backups: readonly StoredBackup[]): number | undefined {
  const newest = newestOfEachHistory(backups.filter(one => one.cluster === cluster));
  return newest.length === 0 ? undefined : Math.max(...newest.map(({ position }) => position));
}

function chosen(
  backup: StoredBackup,
  { backups, records }: LocationContent,
  declared: DeclaredCluster,
): Extract<BackupChoice, ChosenBackup> {
  const { id, cluster, position, lineage } = backup;
  const newest = newestOfEachCluster(backups);
  const replaced = [...newest.flatMap(one => one.lineage ?? []), ...records].filter(
    one => isOwn(one, declared) && !('forkOf' in one),
  );
  const all = [
    { cluster, position, addresses: addressesOf(lineage?.voters ?? []), backup: id },
    ...predecessorsOf(backup),
  ];
  const unknown = replaced.filter(one => all.every(known => known.cluster !== one.cluster));
  const predecessors = boundedPredecessors(
    all.toSpliced(1, 0, ...unknown.map(one => ({ cluster: one.cluster }))),
  ).map(one => ({
    ...one,
    newest: highestPosition(one.cluster, backups) ?? one.newest ?? 0,
  }));
  // A rehearsal asks nobody: the running cluster would take its probes for requests to join.
  const replaces =
    lineage !== null && declared.isRehearsal !== true && mayRunAtAnyOf(lineage, declared.members);
  const voters = replaces ? lineage.voters : [];
  const undeclared = voters.filter(voter =>
    declared.members.every(({ name, address }) => name !== voter.name && address !== voter.address),
  );
  return { kind: 'chosen', id, predecessors, undeclared, silentMax: majority(voters.length) - 1 };
}
