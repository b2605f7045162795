// The start-up decision for a node without data. It may have voted with a disk that is now lost, so it starts a cluster
// only when every initial member is empty. A majority is not enough: two wiped members would start a second history
// while the third, which holds the data, is down.

import type { NodeId } from '../../engine/raft/types.ts';
import type { Introduction, KnownMember } from '../../engine/wire/introduction.ts';
import { idsOf, isListedBy } from '../context.ts';
import { emptyNodeStatusOf, IMPORT, type RestoreStatus } from '../empty-node-status.ts';
import type { BackupLookup, MembersSettings } from '../io.ts';
import type { Goal, SilentPeer, WaitReason } from '../notices.ts';
import type { ChosenBackup } from './choose-backup.ts';
import type { StartPlan } from './plan.ts';

export interface EmptyFacts {
  readonly settings: Pick<
    MembersSettings,
    'id' | 'birth' | 'peers' | 'returns' | 'restores' | 'imports' | 'refusesEmpty' | 'declares'
  >;
  readonly goal: Goal;
  readonly answers: ReadonlyMap<NodeId, Introduction>;
  readonly problems: ReadonlyMap<NodeId, Pick<SilentPeer, 'problem' | 'isOtherCluster'>>;
  /** With automatic membership: whether the cluster has replaced this node's list. */
  readonly isListOutdated: boolean | undefined;
  /** Null until the backup location has been read. */
  readonly lookup: BackupLookup | null;
  /** The time for which peers have been able to dial this node. */
  readonly waitedMs: number;
}

/** The other initial members, all of which have answered that they are empty. */
export type EmptyPeers = readonly (Introduction & KnownMember)[];

/**
 * Members that were added after the bootstrap are not in the settings, so this node may learn of them only when they
 * dial it, which they do at least once a second. They may have a quorum without it.
 */
const LATER_MEMBERS_WAIT_MS = 2000;

const wait = (reason: WaitReason): StartPlan => ({ action: 'wait', reason });

export function planForEmpty(facts: EmptyFacts): StartPlan {
  const { settings, lookup } = facts;
  const members = membersAmong(facts.answers);
  const via = members.find(member => isListedBy(member, settings));
  if (via !== undefined) return { action: 'join', via };
  const obstacle = waitForAnswers(facts) ?? waitForAgreement(facts);
  if (obstacle !== null) return wait(waitForCluster(facts) ?? obstacle);

  const peers = otherIds(facts).map(id => ({ id, ...facts.answers.get(id)! }));
  const forBackup = waitForBackup(facts, peers);
  if (forBackup !== null) return wait(forBackup);
  const founder = Math.min(settings.id, ...idsOf(peers));
  const hasListened = facts.waitedMs >= LATER_MEMBERS_WAIT_MS;
  const source = lookup?.kind === 'found' ? lookup.name : importOf(settings, lookup);
  if (source !== undefined) {
    if (founder === settings.id && hasListened) return { action: 'restore', peers };
    return wait({ code: 'restoring', founder, backup: source });
  }
  // With automatic membership, a list of one may be that from before a scale-up.
  const mayHaveGrown = settings.declares !== undefined && peers.length === 0;
  if (founder === settings.id && (hasListened || !mayHaveGrown))
    return { action: 'bootstrap', peers };
  return wait(waitForCluster(facts) ?? { code: 'awaitingBootstrap', founder });
}

/** The name of the data that a new cluster would import. It only ever replaces an empty start. */
export function importOf(
  { imports, refusesEmpty }: EmptyFacts['settings'],
  lookup: BackupLookup | null,
): string | undefined {
  return lookup?.kind === 'none' && refusesEmpty !== true ? imports : undefined;
}

/** The answers of nodes that belong to a cluster, the newest configuration first. */
export function membersAmong(answers: EmptyFacts['answers']): Introduction[] {
  const members = [...answers.values()].filter(({ cluster }) => cluster !== 0);
  return members.sort((a, b) => b.index - a.index);
}

function otherIds({ settings }: EmptyFacts): NodeId[] {
  return idsOf(settings.peers).filter(id => id !== settings.id);
}

function waitForAnswers({ settings, answers, problems, goal }: EmptyFacts): WaitReason | null {
  const peers = settings.peers
    .filter(({ id }) => id !== settings.id && !answers.has(id))
    .map(peer => ({ ...peer, problem: null, ...problems.get(peer.id) }));
  return peers.length === 0 ? null : { code: 'noAnswer', peers, goal };
}

/** All initial members have answered. Null if they are empty and list the same members. */
function waitForAgreement({ settings, answers, goal }: EmptyFacts): WaitReason | null {
  if (goal === 'regainState') return { code: 'allStatesLost' };
  if (goal === 'join') return { code: 'noCluster' };
  const own = idsOf(settings.peers);
  // An unlisted member may have newer data than the backup, and its cluster adds the nodes of a declared list.
  const heedsUnlisted =
    settings.restores === true || settings.declares !== undefined || settings.imports !== undefined;
  for (const [peer, answer] of answers) {
    const { cluster, members } = answer;
    if (own.includes(peer) && emptyNodeStatusOf(answer).repair)
      return { code: 'peerNeedsRepair', peer };
    if (cluster !== 0 && (heedsUnlisted || own.includes(peer)))
      return { code: 'joinedWithoutState', peer };
    const theirs = [...new Set(idsOf(members))];
    const isSameList = theirs.length === own.length && theirs.every(id => own.includes(id));
    if (own.includes(peer) && !isSameList)
      return { code: 'differentInitialMembers', peer, theirs, own };
  }
  return null;
}

/** The reason why a cluster that has answered does not list this replica; null if none has answered. */
function waitForCluster({
  settings,
  answers,
  goal,
  isListOutdated,
}: EmptyFacts): WaitReason | null {
  const { id: self, peers, returns } = settings;
  const answered = membersAmong(answers);
  // A node that has just joined knows no members yet.
  const member = answered.find(({ members }) => members.length > 0);
  if (member === undefined) return null;
  const members = idsOf(member.members);
  // A node that asks to rejoin is also recognised by its address.
  const rejoinsAs = ({ address }: KnownMember) =>
    returns && peers.some(peer => peer.id === self && peer.address === address);
  if (member.members.some(known => known.birth === 0 && (known.id === self || rejoinsAs(known))))
    return { code: 'expected', members };
  if (!members.includes(self) && !(goal === 'bootstrap' && member.members.some(rejoinsAs))) {
    if (isListOutdated === undefined) return { code: 'notAdded', members };
    return { code: 'notAdmitted', members, isOutdated: isListOutdated };
  }
  const hasQuorum =
    2 * answered.filter(({ cluster }) => cluster === member.cluster).length > members.length;
  return !returns && hasQuorum
    ? { code: 'notReplaced', members }
    : { code: 'dataGone', members, returns };
}

/** Null if all initial members agree on a backup, on an import, or on an empty cluster. */
function waitForBackup(facts: EmptyFacts, peers: EmptyPeers): WaitReason | null {
  const { lookup } = facts;
  const { id: self, restores = false, refusesEmpty = false } = facts.settings;
  if (lookup === null) return { code: 'checkingBackup', node: self };
  if (lookup.kind === 'unreadable') {
    const { kind: _, ...problem } = lookup;
    return { code: 'backupUnreadable', ...problem };
  }
  if (lookup.kind === 'importFailed') return { code: 'importFailed', problem: lookup.problem };
  if (lookup.kind === 'undecided') {
    const { why, candidates, toIgnore } = lookup;
    return { code: 'backupUndecided', why, candidates, toIgnore };
  }
  const imports = importOf(facts.settings, lookup) !== undefined;
  const own = lookup.kind === 'found' ? lookup.checksum : imports ? IMPORT : null;
  for (const peer of peers) {
    const reason = disagreement(peer.id, emptyNodeStatusOf(peer).restore, own);
    if (reason !== null) return reason;
  }
  if (lookup.kind === 'found') return waitForVoters(facts, lookup);
  if (imports) return null;
  const refusing = refusesEmpty ? self : peers.find(peer => emptyNodeStatusOf(peer).restore)?.id;
  return refusing === undefined ? null : { code: 'emptyRefused', node: refusing, restores };
}

/** @param own The checksum of this node's backup; null if it has none. */
function disagreement(
  peer: NodeId,
  status: RestoreStatus | undefined,
  own: string | null,
): WaitReason | null {
  if (status?.state === 'checking') return { code: 'checkingBackup', node: peer };
  if (status?.state === 'unreadable')
    return { code: own === IMPORT ? 'peerImportFailed' : 'peerBackupUnreadable', peer };
  const theirs = status?.state === 'found' ? status.checksum : null;
  if (theirs === own) return null;
  const isImportAgainstNone = [theirs, own].every(one => one === null || one === IMPORT);
  return isImportAgainstNone
    ? { code: 'importsDiffer', peer }
    : { code: 'backupsDiffer', peer, theirs, own };
}

function waitForVoters({ answers, problems }: EmptyFacts, backup: ChosenBackup): WaitReason | null {
  const silent = backup.undeclared.filter(({ id }) => !answers.has(id));
  const mayStart = silent.length <= backup.silentMax && silent.every(({ id }) => problems.has(id));
  return mayStart ? null : { code: 'votersSilent', voters: silent, backup: backup.id };
}
