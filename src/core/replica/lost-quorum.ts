// When a majority of the voters is gone for good, no leader can be elected and no member removed. The operator may
// then make one member's data a new cluster. Writes that only the lost members held are gone, so the operator is shown
// the possible loss and has to accept it.

import { type Random, randomId } from '../base/clock.ts';
import { KontikiError } from '../base/errors.ts';
import { startError } from '../engine/driver/errors.ts';
import { isVoter, majority } from '../engine/raft/quorum.ts';
import type { Entry, HardState, LogId, NodeId, PersistentState } from '../engine/raft/types.ts';
import type { LogStore } from '../engine/storage/log-store.ts';
import type { PeerAddress } from '../engine/wire/introduction.ts';
import type { Answer, GuardedTransport } from '../engine/wire/transport.ts';
import {
  AddressBook,
  encodeAddressBook,
  type MembershipVersion,
  type PendingMember,
} from '../members/address-book.ts';
import { boundedPredecessors } from '../members/lineage.ts';
import { isNewer } from '../members/recovered-cluster.ts';
import type { StoredBackup } from '../members/start/choose-backup.ts';
import { newerBackup, unrelatedBackups } from './backup-location.ts';
import type { configsIn } from './members/stored-configs.ts';

/** The possible data loss, shown to the operator before the recovery. */
export interface Loss {
  /** The last entry in the local log. Acknowledged entries after it are lost. */
  readonly last: LogId;
  /** The local commit index. Entries after it may never have been acknowledged, but the recovery commits them. */
  readonly commitIndex: number;
  readonly voters: readonly NodeId[];
  /** This member, or another one, has heard that a recovered cluster replaced this one. */
  readonly isFollowed: boolean;
  /**
   * The other voters: whether they answer, and have data that may be newer. A salvage adds the nodes that may have
   * become voters in lost entries.
   */
  readonly others: readonly {
    readonly id: NodeId;
    readonly hasData: boolean;
    /** The voter has heard of a recovered cluster, and abstains from elections. */
    readonly standsAside: boolean;
    /** Null when it answers. */
    readonly problem: string | null;
    /** The address of a running process that may hold this voter's data; null if there is none. */
    readonly runsAt: string | null;
  }[];
  /** Set if the member's own data is damaged. `last` is then the last entry that can be salvaged. */
  readonly salvage?: Salvage;
  /** A backup that may have writes which this data lacks. Consider restoring it instead. Needs the backup settings. */
  readonly newerBackup?: string;
  /**
   * The newest backup of each other cluster that may have run at these addresses, such as one that started empty while
   * the volumes were missing. This data may lack their writes. Needs the backup settings.
   */
  readonly unrelatedBackups?: readonly string[];
}

/** The damage in a data directory, and the data that is left. */
export interface Salvage {
  /** One sentence for each damaged or missing file. */
  readonly damage: readonly string[];
  /** The state from which the recovery continues. `log` means that all entries are replayed from the first one. */
  readonly source: 'database' | 'snapshot' | 'log';
  /** The last entry that the source includes. Later entries come from the intact part of the log. */
  readonly sourceIndex: number;
  /** The highest index that this member is known to have stored. Entries after `last` up to this one are lost. */
  readonly lastKnownIndex: number;
  /**
   * Whether every entry that this member has stored is salvaged. If not, the loss may go beyond `lastKnownIndex`, and
   * `voters` may be outdated: make sure that no other member runs. Also compare with the newest backup.
   */
  readonly isComplete: boolean;
  /** The directory in which the old files are kept. Old log segments are kept under the same name in `log/`. */
  readonly keptIn: string;
}

/** The part of a store that a recovery uses. */
export type RecoveryStore = Pick<
  LogStore,
  'identity' | 'recovered' | 'notes' | 'append' | 'flush' | 'keepHeir' | 'keepNote' | 'close'
>;

/** A callback that gets the possible loss. The recovery proceeds only if it returns true. */
export type AcceptLoss = (loss: Loss) => boolean | Promise<boolean>;

export function newestVersion(
  { identity }: Pick<LogStore, 'identity'>,
  [first, ...later]: ReturnType<typeof configsIn>,
): MembershipVersion {
  const book = new AddressBook(identity.clusterId);
  if (first !== undefined) book.restore(first);
  for (const entry of later) book.append(entry);
  return book.newest;
}

export interface RecoveryParts {
  readonly store: RecoveryStore;
  /** Set if the store presents salvaged data. */
  readonly salvage?: Salvage;
  /** A salvage also probes these nodes, because `membership` may be outdated. Their ids may be guesses. */
  readonly possibleVoters?: readonly PeerAddress[];
  /** Used to probe the others; it is not started. */
  readonly transport: GuardedTransport;
  /** The newest address book in this member's data. */
  readonly membership: MembershipVersion;
  /** More addresses at which to look for running members. In the new cluster they replace those of the address book. */
  readonly settings?: ReadonlyMap<NodeId, string>;
  /** The content of the backup location, if it could be read. */
  readonly backups?: readonly StoredBackup[] | null | undefined;
  /** Gives further entries, which are stored together with the one that starts the new cluster. */
  entriesAfter?(recoveryEntry: Entry): Entry[];
  readonly acceptSecondCluster: boolean;
  readonly random: Random;
  /** The name of a node in error messages. */
  readonly nameOf: (id: NodeId) => string;
  /** The option or flag for `acceptSecondCluster`, as errors name it. */
  readonly force: string;
}

/** Turns one member's data into a new cluster of one node, if `accept` agrees. Closes the store and the transport in any case. */
export async function forceNewCluster(parts: RecoveryParts, accept: AcceptLoss): Promise<boolean> {
  const { store, transport } = parts;
  try {
    const state = memberState(parts);
    const { loss, hasLeader } = await assessLoss(parts, state);
    // Members that abstain because of a recovered cluster count for no quorum, although they have data.
    const isOver = standsAside(parts);
    // Neither does a damaged member, which can't start.
    const own = parts.salvage === undefined ? 1 : 0;
    const intact = loss.others.filter(other => other.hasData && !other.standsAside);
    const alive = own + intact.filter(({ id }) => loss.voters.includes(id)).length;
    // A member whose history has diverged counts towards no quorum either.
    const isDiverged = store.notes?.diverged !== undefined;
    const isQuorum = !isOver && !isDiverged && alive >= majority(loss.voters.length);
    if (isQuorum)
      throw (own === 1 ? quorumNotLostError : notLastCopyError)(alive, loss.voters.length);
    // Unlisted nodes may be learners, so their number proves a quorum only together with a leader.
    const nodes = loss.others.length + 1;
    if (own === 0 && !isOver && !isDiverged && hasLeader && intact.length >= majority(nodes))
      throw notLastCopyError(intact.length, nodes);
    if (!(await accept(loss))) return false;
    if (!parts.acceptSecondCluster) checkNoOtherMemberRuns(loss, parts);
    await write(parts, state);
    if (isOver) await store.keepHeir(null);
    if (isDiverged) await store.keepNote?.('diverged', null);
    return true;
  } finally {
    await transport.close();
    await store.close();
  }
}

function memberState({ store, salvage, settings }: RecoveryParts): PersistentState {
  const { recovered } = store;
  const { nodeId: id, birth } = store.identity;
  if (recovered !== null && isVoter(configOf(recovered), id)) return recovered;
  // The entry that made this node a voter may be lost. Its identity and settings then supply its member record.
  const mayHaveVoted = recovered !== null && salvage?.isComplete === false;
  if (mayHaveVoted && birth !== undefined && settings?.has(id)) return recovered;
  const text = mayHaveVoted
    ? `the intact data of node ${id} does not list it as a voter, so no cluster can be recovered from it. Choose another member, or restore a backup.`
    : `node ${id} has no data of a cluster in which it votes, so no cluster can be recovered from it.`;
  throw new KontikiError('STORAGE_MISMATCH', 'not-applied', text);
}

function configOf({ snapshot, entries }: PersistentState) {
  return entries.findLast(({ config }) => config !== null)?.config ?? snapshot.config;
}

function lastOf({ snapshot, entries }: PersistentState): LogId {
  const entry = entries.at(-1);
  return entry === undefined || entry.index < snapshot.last.index ? snapshot.last : entry;
}

async function assessLoss(
  parts: RecoveryParts,
  state: PersistentState,
): Promise<{ loss: Loss; hasLeader: boolean }> {
  let hasLeader = false;
  const { store, transport, membership } = parts;
  const { voters, outgoing } = configOf(state);
  const ask = (address: string) =>
    new Promise<Answer>((resolve, reject) => {
      transport.ask(address, answer => {
        hasLeader ||= answer.problem === null && answer.introduction.isLed;
        if (excludesThisReplica(store.identity, answer)) reject(supersededError(address));
        else resolve(answer);
      });
    });
  const lookFor = async (id: NodeId): Promise<Loss['others'][number]> => {
    const addresses = addressesOf(id, parts);
    const found = await Promise.all(
      addresses.map(async address => describe(id, address, await ask(address), membership)),
    );
    const unknown = { ...NOTHING, id, problem: 'its address is not known', runsAt: null };
    return mostAlive(found) ?? unknown;
  };
  const lookAt = async ({ id, address }: PeerAddress): Promise<Loss['others'][number]> => {
    const answer = await ask(address);
    return describe(answer.problem === null ? answer.node : id, address, answer, membership);
  };
  const all = [...new Set([...voters, ...outgoing])];
  const others = all.filter(id => id !== store.identity.nodeId);
  const { term, index } = lastOf(state);
  const unlisted = unlistedNodes(parts, others);
  const answers = await Promise.all([...others.map(lookFor), ...unlisted.map(lookAt)]);
  const found = [...new Set(answers.map(({ id }) => id))]
    .map(id => mostAlive(answers.filter(other => other.id === id))!)
    .filter(other => others.includes(other.id) || isThere(other) || !parts.salvage?.isComplete);
  const newer = newerBackup(parts.backups ?? [], membership.cluster, index);
  const unrelated = unrelatedBackups(parts.backups ?? [], membership);
  const loss = {
    ...(newer !== undefined && { newerBackup: newer }),
    ...(unrelated.length > 0 && { unrelatedBackups: unrelated }),
    last: { term, index },
    commitIndex: state.hardState.commitIndex,
    voters: all,
    isFollowed: standsAside(parts) || found.some(other => other.standsAside),
    others: found,
    ...(parts.salvage && { salvage: parts.salvage }),
  };
  return { loss, hasLeader };
}

function mostAlive(found: Loss['others']): Loss['others'][number] | undefined {
  return found.find(({ hasData }) => hasData) ?? found.find(isThere) ?? found[0];
}

/** The nodes that a salvage probes in addition to the `listed` voters, each address once. */
function unlistedNodes(parts: RecoveryParts, listed: readonly NodeId[]): PeerAddress[] {
  const { salvage, settings = [], possibleVoters = [], store } = parts;
  if (salvage === undefined) return [];
  const { nodeId } = store.identity;
  const seen = new Set(['', ...listed.flatMap(id => addressesOf(id, parts))]);
  const configured = [...settings].map(([id, address]) => ({ id, address }));
  return [...possibleVoters, ...configured].filter(
    ({ id, address }) => id !== nodeId && !seen.has(address) && seen.add(address),
  );
}

function standsAside({ store, membership }: RecoveryParts): boolean {
  return store.identity.heir?.of === membership.cluster;
}

function isThere({ runsAt }: Loss['others'][number]): boolean {
  return runsAt !== null;
}

/** The addresses of a member. The first goes into the new address book. */
function addressesOf(id: NodeId, { membership, settings }: RecoveryParts): string[] {
  const addresses = [settings?.get(id) ?? '', membership.members.get(id)?.address ?? ''];
  return [...new Set(addresses)].filter(address => address !== '');
}

/** Whether the answering node belongs to a cluster that does not list this replica. */
function excludesThisReplica({ nodeId, birth }: LogStore['identity'], answer: Answer): boolean {
  if (answer.problem !== null || answer.introduction.cluster === 0) return false;
  return !answer.introduction.members.some(known => known.id === nodeId && known.birth === birth);
}

const NOTHING = { hasData: false, standsAside: false };

function describe(
  id: NodeId,
  address: string,
  answer: Answer,
  membership: MembershipVersion,
): Loss['others'][number] {
  if (answer.problem !== null) {
    const { problem, isThere } = answer;
    return { ...NOTHING, id, problem, runsAt: isThere === true ? address : null };
  }
  if (answer.node !== id) {
    return { ...NOTHING, id, problem: `node ${answer.node} answers there`, runsAt: null };
  }
  const { cluster, origin } = answer.introduction;
  const hasData = cluster !== 0;
  const standsAside = origin !== null && isNewer(origin, membership.origin);
  return { id, hasData, standsAside, problem: null, runsAt: hasData ? address : null };
}

/**
 * Throws if anything listens at another member's address: with the wrong secret or certificates, a running member would
 * look lost.
 */
function checkNoOtherMemberRuns({ others, salvage }: Loss, { nameOf, force }: RecoveryParts): void {
  const running = others.filter(isThere);
  if (running.length === 0) return;
  const names = running.map(({ id, runsAt, problem }) => {
    return `${nameOf(id)} at ${runsAt} (${problem ?? 'it has data'})`;
  });
  const text =
    `somebody listens where the cluster has ${names.join(', ')}. Running members are not lost: they could ` +
    'continue as the old cluster, beside the new one, and both would accept writes. Stop them first. If they gave no ' +
    'clear answer, ask again with the secret or the certificates that they have. ' +
    `${force} proceeds despite that risk.` +
    (salvage === undefined
      ? ''
      : ' If they still accept writes, leave them running, and let this member rejoin with an empty directory instead.');
  throw new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

/** Appends a configuration with this replica as its only voter, in a new term. */
function write(parts: RecoveryParts, state: PersistentState): Promise<void> {
  const { store, random } = parts;
  const { nodeId: id, birth = 0 } = store.identity;
  const { voters, outgoing, learners } = configOf(state);
  const { formats, cluster, predecessors: earlier = [] } = parts.membership;
  const last = lastOf(state);
  const term = Math.max(state.hardState.currentTerm, last.term) + 1;
  // A member that comes back with an empty directory is re-added in its former role.
  const pendingMembers = pendingAfterRecovery(parts);
  for (const other of new Set([...voters, ...outgoing, ...learners])) {
    const votes = !learners.includes(other) || pendingMembers.get(other)?.votes === true;
    const [address = ''] = addressesOf(other, parts);
    if (other !== id) pendingMembers.set(other, { address, birth: 0, votes });
  }
  const [own = ''] = addressesOf(id, parts);
  const members = new Map([[id, { address: own, birth }]]);
  // The origin tells members that come back with old data to abstain.
  const origin = { birth, index: last.index + 1 };
  const addresses = [...parts.membership.members.values()].map(({ address }) => address);
  const predecessors = boundedPredecessors([
    { cluster, position: last.index, addresses },
    ...earlier,
  ]);
  const entry: Entry = {
    term,
    index: last.index + 1,
    kind: 'config',
    session: 0,
    sequence: 0,
    data: encodeAddressBook(
      { cluster: randomId(random), members, origin, formats, predecessors },
      undefined,
      pendingMembers,
    ),
    config: { voters: [id], outgoing: [], learners: [], learnersNext: [] },
  };
  const { commitIndex } = state.hardState;
  const hardState: HardState = { currentTerm: term, votedFor: id, commitIndex };
  const entries = [entry, ...(parts.entriesAfter?.(entry) ?? [])];
  return new Promise((resolve, reject) => {
    store.append({ hardState, entries, snapshot: null }, error => {
      if (error === null) resolve();
      else reject(startError(error));
    });
    store.flush();
  });
}

/**
 * Pending members, including those that an earlier recovery left behind. The new cluster keeps them pending and probes
 * them; otherwise it would not notice if they formed a cluster of their own.
 */
function pendingAfterRecovery({
  membership,
  settings,
  store,
}: RecoveryParts): Map<NodeId, PendingMember> {
  const awaited = new Map<NodeId, PendingMember>();
  for (const [id, pending] of membership.wishes) {
    if (id !== store.identity.nodeId)
      awaited.set(id, { ...pending, address: settings?.get(id) ?? pending.address, birth: 0 });
  }
  return awaited;
}

function supersededError(address: string): KontikiError {
  const text =
    `the member at ${address} runs in a cluster that goes on without this data. To join that cluster, ` +
    'move this directory away and start the node. To recover from this data instead, stop that member first.';
  return new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

function notLastCopyError(alive: number, voters: number): KontikiError {
  const text =
    `this member's data is damaged, but ${alive} of ${voters} voters have theirs: the quorum is not lost. ` +
    'Move this data directory away, and let the member rejoin with an empty one.';
  return new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

function quorumNotLostError(alive: number, voters: number): KontikiError {
  const others =
    alive === voters ? '' : ', and replace those that have lost their data, one by one';
  const text =
    `${alive} of ${voters} voters have their data, this one included: the quorum is not lost. ` +
    `Start this node${others}.`;
  return new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}
