// The lineage of a cluster: who it is, and which clusters came before it (docs/adr/0035). The address book holds the
// predecessors. Backups and the records in the backup location hold the whole lineage, as JSON with these property names.

import type { LogIndex, NodeId } from '../raft/types.ts';
import type { PeerAddress } from '../wire/introduction.ts';
import type { MembershipVersion } from './address-book.ts';

const VERSION = 1;
const PREDECESSORS_MAX = 32;

/** An earlier cluster. A position is a revision in a server's backup, and a log index everywhere else. */
export interface Predecessor {
  readonly cluster: number;
  /** The position that was restored or recovered. Absent for a cluster whose backups were passed over. */
  readonly position?: number;
  /** With `position`: the addresses of its voters, if they are known. */
  readonly addresses?: readonly string[];
  /** The id of the restored backup. */
  readonly backup?: string;
  /** The position of its newest backup at the time of an automatic restore. A later one shows that it has continued. */
  readonly newest?: number;
}

export interface Voter extends PeerAddress {
  readonly name: string;
  /** Its address in the address book, if the settings of the lineage's writer have another. Either may be outdated. */
  readonly bookAddress?: string;
  /** The writer's settings do not have this voter, so its address is the address book's. */
  readonly isUndeclared?: boolean;
}

export interface Lineage {
  readonly version: typeof VERSION;
  /** The cluster's configured name: the hash of the server's cluster token, or the library's `clusterId`. */
  readonly token: number;
  readonly cluster: number;
  /** The applied index when the lineage was written. */
  readonly index: LogIndex;
  readonly voters: readonly Voter[];
  /** The first one is the source of this cluster's data. */
  readonly predecessors: readonly Predecessor[];
  readonly isRehearsal: boolean;
}

/** The operator's choices among the clusters in a backup location. */
export interface LineageChoices {
  /** This cluster replaces no other, makes no scheduled backups, and contacts only its declared members. */
  readonly isRehearsal?: boolean | undefined;
  /** Clusters whose backups and records do not count. */
  readonly ignoredClusters?: readonly number[] | undefined;
  /** The id of the backup to restore. */
  readonly restoreFrom?: string | undefined;
}

export interface LineageOwner extends PeerAddress {
  readonly token: number;
  readonly index: LogIndex;
  readonly isRehearsal: boolean;
  /** The members in the owner's settings. */
  readonly peers: readonly PeerAddress[];
  nameOf(id: NodeId): string;
}

/** The configured addresses count, because a copy that runs elsewhere begins with the original's address book. */
export function lineageOf(membership: MembershipVersion, owner: LineageOwner): Lineage {
  const { cluster, config, members, predecessors = [] } = membership;
  const { token, index, isRehearsal } = owner;
  const voters = config.voters.map(id => {
    const name = owner.nameOf(id);
    // A server derives the ids in its settings from the addresses, so only the names match.
    const configured =
      id === owner.id ? owner : owner.peers.find(peer => owner.nameOf(peer.id) === name);
    const bookAddress = members.get(id)?.address ?? '';
    const address = configured?.address || bookAddress;
    const isDeclared = configured !== undefined || addressesOf(owner.peers).includes(address);
    return {
      id,
      name,
      address,
      ...(id !== owner.id && address !== bookAddress && { bookAddress }),
      ...(!isDeclared && { isUndeclared: true }),
    };
  });
  return { version: VERSION, token, cluster, index, voters, predecessors, isRehearsal };
}

/** Keeps the first mention of each cluster, and a bounded number of them. */
export function boundedPredecessors(all: readonly Predecessor[]): Predecessor[] {
  const isFirst = ({ cluster }: Predecessor, i: number) =>
    all.findIndex(one => one.cluster === cluster) === i;
  return all.filter(isFirst).slice(0, PREDECESSORS_MAX);
}

export function addressesOf(members: Iterable<{ readonly address: string }>): string[] {
  return [...members].map(({ address }) => address);
}

/**
 * The record of a new cluster. A restore by hand or a recovery knows only its source, but also replaces the clusters that
 * were made from that lineage before.
 */
export function recordOf(own: Lineage, records: readonly Lineage[]): Lineage {
  const lists = ({ predecessors }: Lineage, id: number) =>
    id !== 0 && predecessors.some(({ cluster }) => cluster === id);
  const earlier = records
    .filter(other => own.predecessors.some(({ cluster }) => lists(other, cluster)))
    .filter(other => !lists(other, own.cluster) && !lists(own, other.cluster));
  return {
    ...own,
    predecessors: [...own.predecessors, ...earlier.map(({ cluster }) => ({ cluster }))],
  };
}

/** Whether a backup with this cluster id was made by a copy of the cluster, or before the cluster moved. */
export function isFromElsewhere(backup: Lineage | null, own: Lineage | null): boolean {
  return backup !== null && own !== null && !isSameDeployment(backup.voters, own.voters);
}

/**
 * One shared address is not enough, because a copy keeps the original's addresses for the voters that it does not run.
 * Its settings may leave those out. In any case they are a minority of its voters, or it would make no backup.
 */
export function isSameDeployment(a: readonly Voter[], b: readonly Voter[]): boolean {
  const shared = a.filter(one => b.some(({ address }) => address === one.address));
  const isDeclaredAndShared = (one: Voter) =>
    one.isUndeclared !== true && shared.some(({ address }) => address === one.address);
  if (!a.some(isDeclaredAndShared) || !b.some(isDeclaredAndShared)) return false;
  const hasMoved = (one: Voter) =>
    b.some(({ name, address }) => name === one.name && address !== one.address);
  return !a.some(hasMoved) || 2 * shared.length >= Math.max(a.length, b.length);
}

export function runsAtAnyOf(
  { voters }: Lineage,
  members: readonly { readonly address: string }[],
): boolean {
  return voters.some(voter => members.some(({ address }) => address === voter.address));
}

/** Also true if a member has moved there, and the settings of the others still have its old address. */
export function mayRunAtAnyOf(lineage: Lineage, members: readonly PeerAddress[]): boolean {
  const hasMoved = (voter: Voter) => members.some(({ address }) => address === voter.bookAddress);
  return runsAtAnyOf(lineage, members) || lineage.voters.some(hasMoved);
}

/** The clusters that have replaced this one. One that runs at other addresses is taken for a rehearsal. */
export function successorsOf(
  { cluster, members }: Pick<MembershipVersion, 'cluster' | 'members'>,
  records: readonly Lineage[],
  { ignoredClusters = [], isRehearsal }: LineageChoices,
): number[] {
  if (isRehearsal === true) return [];
  return records
    .filter(record => !record.isRehearsal && !ignoredClusters.includes(record.cluster))
    .filter(record => record.cluster !== cluster && runsAtAnyOf(record, [...members.values()]))
    .filter(record => record.predecessors.some(one => one.cluster === cluster))
    .map(record => record.cluster);
}

/** Null for a malformed value. Later releases may add properties, and raise the version only if the meaning changes. */
export function parseLineage(value: unknown): Lineage | null {
  const { version, token, cluster, index, voters, isRehearsal, ...rest } = Object(value);
  const predecessors = parsePredecessors(rest.predecessors);
  const isVoter = (voter: Partial<Voter> | null) =>
    isCount(voter?.id) && typeof voter?.name === 'string' && typeof voter.address === 'string';
  if (version !== VERSION || ![token, cluster, index].every(isCount)) return null;
  if (predecessors === undefined || !Array.isArray(voters) || !voters.every(isVoter)) return null;
  return {
    version,
    token,
    cluster,
    index,
    voters,
    predecessors,
    isRehearsal: isRehearsal === true,
  };
}

export function decodeLineage(bytes: Uint8Array): Lineage | null {
  try {
    return parseLineage(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return null;
  }
}

/** Undefined for a malformed value. */
export function parsePredecessors(value: unknown): Predecessor[] | undefined {
  const isValid = (one: unknown) => {
    const { cluster, position = 0, newest = 0, backup = '', addresses = [] } = Object(one);
    return (
      [cluster, position, newest].every(isCount) &&
      Array.isArray(addresses) &&
      [backup, ...addresses].every(text => typeof text === 'string')
    );
  };
  return Array.isArray(value) && value.every(isValid) ? value : undefined;
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
