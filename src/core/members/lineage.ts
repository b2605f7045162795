// The lineage of a cluster: who it is, and which clusters came before it (docs/adr/0035). The address book holds the
// predecessors. Backups and the records in the backup location hold the whole lineage, as JSON with these property names.

import type { LogIndex, NodeId } from '../engine/raft/types.ts';
import type { PeerAddress } from '../engine/wire/introduction.ts';
import type { MembershipVersion } from './address-book.ts';

const VERSION = 1;
const PREDECESSORS_MAX = 32;
/** The last time that a Date can hold. */
const TIME_MAX = 8.64e15;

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

/** A lineage in the backup location. A restored or recovered cluster writes it at its first start, and any cluster to contest. */
export interface LineageRecord extends Lineage {
  /** Milliseconds since 1970, for messages only. Absent before 0.6. */
  readonly time?: number;
  /**
   * Set if a restore by hand has used the cluster's id again, after other clusters had replaced it. Of two records that
   * list each other, the one with the higher number counts.
   */
  readonly sequence?: number;
  /** The members were empty, and restored a backup that no operator had chosen. Absent before 0.9. */
  readonly isAutomatic?: boolean;
  /** The clusters that claim to replace this one, but began while it was running (contest.ts). */
  readonly contests?: readonly number[];
  /** Set once a member of a contesting cluster has stopped in order. Absent before 0.10. */
  readonly stop?: OrderlyStop;
  /** The record is that of a history of this cluster, and `cluster` is the history's id (histories.ts). Absent before 0.10. */
  readonly forkOf?: number;
}

/** The progress of a cluster's shutdown, as its members have recorded it one by one. */
export interface OrderlyStop {
  /** The members that have not stopped in order, or have started again. */
  readonly running: readonly NodeId[];
  /** The highest index that a stopped member had applied. */
  readonly applied: LogIndex;
  /** No user's write lies after this index, up to `applied`. */
  readonly lastWrite: LogIndex;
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

/**
 * The lineage of this cluster, from its membership. The configured addresses count, because a copy that runs elsewhere
 * begins with the original's address book.
 */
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
  return all.filter(isFirstMention).slice(0, PREDECESSORS_MAX);
}

function isFirstMention({ cluster }: Predecessor, i: number, all: readonly Predecessor[]): boolean {
  return all.findIndex(one => one.cluster === cluster) === i;
}

export function addressesOf(members: Iterable<{ readonly address: string }>): string[] {
  return [...members].map(({ address }) => address);
}

/**
 * The record of a new cluster. A restore by hand or a recovery knows only its source, but also replaces the clusters that
 * were made from that lineage before.
 */
export function recordOf(own: LineageRecord, records: readonly Lineage[]): LineageRecord {
  const earlier = records
    .filter(other => own.predecessors.some(({ cluster }) => lists(other, cluster)))
    .filter(other => !lists(other, own.cluster) && !lists(own, other.cluster));
  return {
    ...own,
    predecessors: [...own.predecessors, ...earlier.map(({ cluster }) => ({ cluster }))],
  };
}

/** The record with which a repeated restore replaces the successors of its earlier attempt; null if there are none. */
export function repeatedRecordOf(
  own: LineageRecord,
  records: readonly LineageRecord[],
): LineageRecord | null {
  if (!records.some(other => replaces(other, own.cluster, records))) return null;
  const replaced = records.filter(other => lists(other, own.cluster));
  const listed = records.flatMap(one => (one.cluster === own.cluster ? one.predecessors : []));
  const all = [...own.predecessors, ...replaced.map(({ cluster }) => ({ cluster })), ...listed];
  const sequence = 1 + Math.max(...records.map(one => one.sequence ?? 0));
  return { ...own, predecessors: all.filter(isFirstMention), sequence };
}

/** Whether the lineage names the cluster as a predecessor. */
export function lists({ predecessors }: Pick<Lineage, 'predecessors'>, id: number): boolean {
  return id !== 0 && predecessors.some(({ cluster }) => cluster === id);
}

/** Whether `record` lists the cluster, and no repeated restore of that cluster has come after it. */
function replaces(
  record: LineageRecord,
  cluster: number,
  records: readonly LineageRecord[],
): boolean {
  const isLater = (own: LineageRecord) =>
    lists(own, record.cluster) && (own.sequence ?? 0) > (record.sequence ?? 0);
  return (
    record.cluster !== cluster &&
    lists(record, cluster) &&
    !records.some(own => own.cluster === cluster && isLater(own))
  );
}

/** Whether old data could take the record of this cluster for that of its successor. Only then is the record needed. */
export function needsRecord(
  { members, predecessors: [source] = [] }: Pick<MembershipVersion, 'members' | 'predecessors'>,
  records: readonly Lineage[],
): boolean {
  const own = [...members.values()];
  const { addresses = [] } = source ?? {};
  return (
    addresses.length === 0 ||
    own.some(({ address }) => addresses.includes(address)) ||
    records.some(record => runsAtAnyOf(record, own))
  );
}

/** Whether a backup with this cluster id was made by a copy of the cluster, or before the cluster moved. */
export function isFromElsewhere(backup: Lineage | null, own: Lineage | null): boolean {
  return backup !== null && own !== null && !isSameDeployment(backup.voters, own.voters);
}

/**
 * Whether two lists of voters belong to the same deployment. One shared address is not enough, because a copy keeps the
 * original's addresses for the voters that it does not run. Its settings may leave those out. In any case they are a
 * minority of its voters, or it would make no backup.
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

/**
 * Whether the cluster may run at one of these addresses. That includes a member which has moved there, while the settings of
 * the others still have its old address.
 */
export function mayRunAtAnyOf(lineage: Lineage, members: readonly PeerAddress[]): boolean {
  const hasMoved = (voter: Voter) => members.some(({ address }) => address === voter.bookAddress);
  return runsAtAnyOf(lineage, members) || lineage.voters.some(hasMoved);
}

/** Whether all members of the original have stopped in order, and the copy began with all their writes. */
export function hasYielded({ cluster, stop }: LineageRecord, copy: Lineage): boolean {
  const restored = copy.predecessors.find(one => one.cluster === cluster)?.position;
  return stop?.running.length === 0 && restored !== undefined && stop.lastWrite <= restored;
}

/**
 * The clusters that the original contests. They include those that have automatically succeeded a copy since the original
 * yielded, so that it can still restart.
 */
export function contestedBy(original: LineageRecord, records: readonly LineageRecord[]): number[] {
  const { cluster, contests = [] } = original;
  const succeedsCopy = (one: LineageRecord) =>
    one.isAutomatic === true &&
    one.predecessors[0]?.cluster !== cluster &&
    contests.some(copy => lists(one, copy)) &&
    hasYielded(original, one);
  return [...new Set([...contests, ...records.filter(succeedsCopy).map(one => one.cluster)])];
}

/**
 * The records of the clusters that have replaced this one, unless it has contested them. One that runs at other addresses
 * is taken for a rehearsal.
 */
export function successorsOf(
  { cluster, members }: Pick<MembershipVersion, 'cluster' | 'members'>,
  records: readonly LineageRecord[],
  { ignoredClusters = [], isRehearsal }: LineageChoices,
): LineageRecord[] {
  if (isRehearsal === true) return [];
  const own = records.find(one => one.cluster === cluster);
  const contested = own === undefined ? [] : contestedBy(own, records);
  return records
    .filter(record => !contested.includes(record.cluster))
    .filter(record => !record.isRehearsal && !ignoredClusters.includes(record.cluster))
    .filter(record => runsAtAnyOf(record, [...members.values()]))
    .filter(record => replaces(record, cluster, records));
}

/**
 * Parses a lineage record. Null for a malformed value. Later releases may add properties, and raise the version only if the
 * meaning changes.
 */
export function parseLineage(value: unknown): LineageRecord | null {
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
    ...(isCount(rest.time) && rest.time <= TIME_MAX && { time: rest.time }),
    ...(isCount(rest.sequence) && { sequence: rest.sequence }),
    ...(rest.isAutomatic === true && { isAutomatic: true }),
    ...(Array.isArray(rest.contests) && { contests: rest.contests.filter(isCount) }),
    ...(isCount(rest.forkOf) && { forkOf: rest.forkOf }),
    ...(isOrderlyStop(rest.stop) && { stop: rest.stop }),
  };
}

function isOrderlyStop(value: unknown): value is OrderlyStop {
  const { running, applied, lastWrite } = Object(value);
  return Array.isArray(running) && [...running, applied, lastWrite].every(isCount);
}

export function decodeLineage(bytes: Uint8Array): LineageRecord | null {
  try {
    return parseLineage(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    return null;
  }
}

/** Parses a list of predecessors. Undefined for a malformed value. */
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
