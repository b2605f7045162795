// Chooses the backup that empty members restore, from a location that several clusters may share (docs/adr/0035).
// Lineages order the clusters. Only backups without a lineage are compared by time.

import { majority } from '../../raft/quorum.ts';
import {
  boundedPredecessors,
  type Lineage,
  type LineageChoices,
  type Predecessor,
  runsAtAnyOf,
  type Voter,
} from '../lineage.ts';

/** The cluster of a backup that an operator has put there, or whose header is unreadable. */
export const UNKNOWN_CLUSTER = 0;

export interface StoredBackup {
  /** The file name, or another name by which the operator chooses the backup. */
  readonly id: string;
  readonly cluster: number;
  readonly position: number;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** Null if it was made by 0.4, etcd or instances, or is damaged. */
  readonly lineage: Lineage | null;
}

export interface LocationContent {
  /** The backups of each cluster are in the order in which they were made. */
  readonly backups: readonly StoredBackup[];
  readonly records: readonly Lineage[];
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
}

/** `missing`: the backup that the operator has chosen is not there. `candidates` has each cluster's newest backup. */
export interface NoChoice {
  readonly why: 'foreign' | 'ambiguous' | 'missing';
  readonly candidates: readonly StoredBackup[];
}

export type BackupChoice =
  | { readonly kind: 'none' }
  | ({ readonly kind: 'chosen' } & ChosenBackup)
  | ({ readonly kind: 'undecided' } & NoChoice);

type WithLineage = StoredBackup & { readonly lineage: Lineage };

export function chooseBackup(content: LocationContent, declared: DeclaredCluster): BackupChoice {
  const { restoreFrom, ignoredClusters = [] } = declared;
  const newest = newestOfEachCluster(content.backups).filter(
    one => !ignoredClusters.includes(one.cluster),
  );
  const own = newest.filter((one): one is WithLineage => isOwn(one.lineage, declared));
  // The choice acts once, so it can stay in a manifest.
  const isPending = (id: string) =>
    !own.some(one => runsAtAnyOf(one.lineage, declared.members) && hasRestored(one, id));
  if (restoreFrom !== undefined && isPending(restoreFrom)) {
    const named = content.backups.find(({ id }) => id === restoreFrom);
    if (named === undefined) return { kind: 'undecided', why: 'missing', candidates: newest };
    const choice = chosen(named, content, declared);
    return { ...choice, silentMax: choice.undeclared.length };
  }
  if (newest.length === 0) return { kind: 'none' };
  const candidates = withBackupWithoutLineage(lastClusters(own, declared), newest);
  if (candidates.length === 1) return chosen(candidates[0]!, content, declared);
  if (own.length === 0) return { kind: 'undecided', why: 'foreign', candidates: newest };
  return {
    kind: 'undecided',
    why: 'ambiguous',
    candidates: candidates.length > 0 ? candidates : own,
  };
}

/** A backup without a lineage takes that of its cluster's earlier ones, as during a rolling upgrade. */
export function newestOfEachCluster(backups: readonly StoredBackup[]): StoredBackup[] {
  const newest = new Map<number, StoredBackup>();
  for (const backup of backups) {
    const lineage = backup.lineage ?? newest.get(backup.cluster)?.lineage ?? null;
    newest.set(backup.cluster, { ...backup, lineage });
  }
  return [...newest.values()];
}

function isOwn(lineage: Lineage | null, { token, members, isRehearsal }: DeclaredCluster): boolean {
  if (lineage?.token !== token || (lineage.isRehearsal && isRehearsal !== true)) return false;
  return lineage.voters.some(voter => members.some(({ name }) => name === voter.name));
}

/** The own clusters that no other one has succeeded. */
function lastClusters(own: readonly WithLineage[], { members }: DeclaredCluster): WithLineage[] {
  const isHere = (one: WithLineage) => runsAtAnyOf(one.lineage, members);
  const last = own.filter(
    one => !own.some(next => follows(next, one) && (isHere(next) || !isHere(one))),
  );
  // A related cluster at other addresses is a copy. If it has all that the local one has backed up, it may instead be
  // that cluster after a move, and the operator decides.
  const isCopy = (one: WithLineage) =>
    !isHere(one) &&
    last.some(local => isHere(local) && areRelated(one, local) && !follows(one, local));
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

/** Whether the cluster of `next` began after the backup `one` was made. */
function follows(next: StoredBackup, one: StoredBackup): boolean {
  return predecessorsOf(next).some(
    ({ cluster, newest = one.position }) => cluster === one.cluster && newest >= one.position,
  );
}

function areRelated(a: StoredBackup, b: StoredBackup): boolean {
  const clustersOf = (one: StoredBackup) =>
    [one, ...predecessorsOf(one)].map(({ cluster }) => cluster);
  return clustersOf(a).some(
    cluster => cluster !== UNKNOWN_CLUSTER && clustersOf(b).includes(cluster),
  );
}

function hasRestored(one: StoredBackup, id: string): boolean {
  return predecessorsOf(one).some(({ backup }) => backup === id);
}

function predecessorsOf({ lineage }: StoredBackup): readonly Predecessor[] {
  return lineage?.predecessors ?? [];
}

function chosen(
  backup: StoredBackup,
  { backups, records }: LocationContent,
  declared: DeclaredCluster,
): Extract<BackupChoice, ChosenBackup> {
  const { id, cluster, position, lineage } = backup;
  const newest = newestOfEachCluster(backups);
  const passedOver = [...newest.flatMap(one => one.lineage ?? []), ...records].filter(one =>
    isOwn(one, declared),
  );
  const all = [{ cluster, position, backup: id }, ...predecessorsOf(backup)];
  const unknown = passedOver.filter(one => all.every(known => known.cluster !== one.cluster));
  const predecessors = boundedPredecessors(
    all.toSpliced(1, 0, ...unknown.map(one => ({ cluster: one.cluster }))),
  ).map(one => ({
    ...one,
    newest: newest.find(other => other.cluster === one.cluster)?.position ?? one.newest ?? 0,
  }));
  // A rehearsal asks nobody: the running cluster would take its probes for requests to join.
  const replaces =
    lineage !== null && declared.isRehearsal !== true && runsAtAnyOf(lineage, declared.members);
  const voters = replaces ? lineage.voters : [];
  const undeclared = voters.filter(voter =>
    declared.members.every(({ name, address }) => name !== voter.name && address !== voter.address),
  );
  return { kind: 'chosen', id, predecessors, undeclared, silentMax: majority(voters.length) - 1 };
}
