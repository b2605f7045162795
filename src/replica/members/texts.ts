// The operator's messages for the notices of the members' core. `Words` adapts them to options or to flags.

import type { LogLevel } from '../../base/log.ts';
import type {
  Goal,
  Notice,
  SilentPeer,
  SplitBrainNotice,
  WaitReason,
} from '../../members/notices.ts';
import { unreachable } from '../../raft/assert.ts';
import type { NodeId } from '../../raft/types.ts';
import { AWAITING_LEADER, declaredText, LIST_OUTDATED } from './auto-members-texts.ts';
import { alarmText, supersededText } from './lineage-texts.ts';
import { restoreWaitText } from './restore-texts.ts';

/** The wording that differs between the messages of the library and of the server. */
export interface Wording {
  nameOf(id: NodeId): string;
  /** The setting that lists the initial members. */
  readonly list: string;
  /** The advice for a node that the running cluster does not list. */
  add(id: NodeId): string;
  /** The advice for a node that has lost its data and does not ask to rejoin. */
  replace(id: NodeId): string;
  /** The advice for an empty node that asks to rejoin, but that the others can't re-add automatically. */
  readonly takeBack?: string;
  /** What else a pending member may need in order to join. */
  readonly ifExpected?: string;
  /** The advice on how to bring a removed node back. */
  readonly afterRemoval: string;
  /** The call or command that makes one member's data a new cluster. */
  readonly recovery: string;
  /** The advice for an empty initial member whose peers have another cluster id. */
  readonly otherClusterId?: string;
  /** The setting for the backup location. */
  readonly backups: string;
  /** The setting that refuses to start an empty cluster. */
  readonly refuseEmpty: string;
  /** The setting that chooses a backup, with this value. */
  restoreFrom(id: string): string;
  /** The setting that ignores clusters in the backup location, with these values. */
  ignoreClusters(clusters: readonly number[]): string;
  readonly rehearsal: string;
  clusterName(cluster: number): string;
}

/** Words for applications that embed a node. */
export const LIBRARY_WORDING: Wording = {
  nameOf: id => `node ${id}`,
  list: '`peers`',
  add: id => `Add it with members.add(${id}) on one of them`,
  replace: id => `Call members.replace(${id}) on another node: it then rejoins as a new replica`,
  afterRemoval:
    'To bring it back, empty its data directory, start it with `join: true`, and add it.',
  recovery: 'recoverCluster()',
  backups: '`backups`',
  refuseEmpty: '`refuseEmptyCluster`',
  restoreFrom: id => `\`backups.restoreFrom: '${id}'\``,
  ignoreClusters: clusters => `\`backups.ignoreClusters: [${clusters.join(', ')}]\``,
  rehearsal: '`backups.rehearsal`',
  clusterName: String,
};

export function noticeText(notice: Notice, self: NodeId, words: Wording): [LogLevel, string] {
  switch (notice.code) {
    case 'bootstrapping':
      return ['info', `bootstrapping a new cluster: ${names(notice.members, words)}`];
    case 'joined':
      return ['info', `this node has joined a cluster: ${names(notice.members, words)}`];
    case 'waiting':
      return ['warn', `waiting to join a cluster: ${waitText(notice.wait, self, words)}.`];
    case 'duplicateProcess':
      return [
        'error',
        `two processes claim to be ${words.nameOf(self)}. This one has closed its peer connections: stop one of them.`,
      ];
    case 'restoring':
      return [
        'warn',
        `all initial members (${names(notice.members, words)}) are empty: restoring ${notice.backup} as a new cluster. Writes after that backup are lost.`,
      ];
    case 'alarm':
      return ['error', `${alarmText(notice.alarm, words)}.`];
    case 'bootstrappingAlone':
      return [
        'warn',
        `this member is empty and declares only itself, so it starts a new, empty cluster. It would do the same after losing its volume: once it holds data, set ${words.refuseEmpty} to prevent that.`,
      ];
    case 'noBackup':
      return [
        'warn',
        `the backup location holds no backup, so this new cluster starts empty. Once it holds data, set ${words.refuseEmpty} to prevent that.`,
      ];
    case 'upgradeHeld':
      return [
        'warn',
        `the upgrade is not finished: the cluster stays in format ${notice.formats} because of finishUpgrade: false on ${names(notice.nodes, words)}. Deploy without that option once you need no rollback.`,
      ];
    case 'upgradeWaits':
      return [
        'info',
        `the upgrade is not finished: the cluster stays in format ${notice.formats} while these run an older release or are out of reach: ${names(notice.nodes, words)}.`,
      ];
    case 'finishingUpgrade':
      return [
        'info',
        `finishing the upgrade: the cluster switches to format ${notice.formats}, which older releases can't read.`,
      ];
    case 'addingDeclared':
    case 'removingUndeclared':
    case 'autoMembersUnused':
      return declaredText(notice, words.nameOf);
    case 'clusterLost':
      return ['error', clusterLost(notice.members, words)];
    case 'worksElsewhere':
      return ['error', worksElsewhere(words.nameOf(notice.peer), words)];
    case 'recoveredClusterRuns':
    case 'oldClusterRuns':
    case 'recoveredTwice':
      return ['error', twoClusters(notice, words)];
    default:
      return unreachable(notice);
  }
}

/** What the node waits for and what the operator can do, without a full stop. */
export function waitText(wait: WaitReason, self: NodeId, words: Wording): string {
  const name = words.nameOf(self);
  switch (wait.code) {
    case 'expected':
      return expected(name, wait.members, words);
    case 'notAdded':
      return `there is a cluster of ${names(wait.members, words)}, and ${name} is not in it. ${words.add(self)}`;
    case 'notAdmitted':
      return `there is a cluster of ${names(wait.members, words)}, and ${name} is not in it: ${wait.isOutdated ? LIST_OUTDATED : AWAITING_LEADER}`;
    case 'excluded':
      return `${name} is no longer a member, according to its peers. Stop it if the others have a leader and do not list it`;
    case 'notReplaced':
      return `${dataGone(name, wait.members, words)}. ${words.replace(self)}`;
    case 'dataGone':
      return `${dataGone(name, wait.members, words)}. ${rejoinAdvice(wait.returns, words)}`;
    case 'noAnswer':
      return `no answer from ${wait.peers.map(peer => describeSilentPeer(peer, words)).join(', ')}. ${clusterIdAdvice(wait, words) ?? advice(wait.goal, words)}`;
    case 'allStatesLost':
      return allStatesLost(words);
    case 'noCluster':
      return 'there is no cluster yet that this node could join. Start its initial members first';
    case 'differentInitialMembers':
      return differentInitialMembers(wait, words);
    case 'awaitingBootstrap':
      return `${words.nameOf(wait.founder)} is about to bootstrap the cluster`;
    case 'joinedWithoutState':
      return `${words.nameOf(wait.peer)} has joined a cluster but has not received its state, and no member with that state answers. If all of those have lost their data, restart ${words.nameOf(wait.peer)}`;
    case 'checkingBackup':
    case 'backupUnreadable':
    case 'peerBackupUnreadable':
    case 'backupUndecided':
    case 'votersSilent':
    case 'backupsDiffer':
    case 'emptyRefused':
    case 'restoring':
      return restoreWaitText(wait, words);
    case 'checkingSuccessors':
      return 'this node is reading in the backup location whether another cluster has replaced its own';
    case 'clusterIgnored':
      return 'this data belongs to a cluster that the backup settings ignore. Check that the right volume is mounted, or move this data directory away. To use this data after all, stop the other cluster, and take this one off the ignored clusters';
    case 'superseded':
      return supersededText(wait.successors, words);
    case 'membersElsewhere':
      return alarmText(wait, words);
    case 'quorumWiped':
      return quorumWiped(wait.wiped, words);
    case 'awaitedElsewhere':
      return awaitedElsewhere(wait.peer, name, words);
    case 'replaced':
      return replaced(wait, name, words);
    default:
      return unreachable(wait);
  }
}

function allStatesLost({ recovery }: Wording): string {
  return (
    'all members have lost their states: none of them can send a snapshot. The remaining data is untouched. ' +
    `Stop them, and use ${recovery} on each to see what its log can rebuild. If nothing is left, restore a backup`
  );
}

function names(ids: readonly NodeId[], words: Wording): string {
  return ids.map(id => words.nameOf(id)).join(', ');
}

function expected(name: string, members: readonly NodeId[], words: Wording): string {
  const text = `${name} is expected by its cluster (${names(members, words)}), which adds it once a majority runs`;
  return words.ifExpected === undefined ? text : `${text}. ${words.ifExpected}`;
}

function dataGone(name: string, members: readonly NodeId[], words: Wording): string {
  const cluster = names(members, words);
  return `${name} is a member of its cluster (${cluster}), but its data is gone, including its votes and acknowledged entries`;
}

function rejoinAdvice(returns: boolean, { recovery, takeBack }: Wording): string {
  const back =
    takeBack ?? (returns ? 'The others take it back as a new replica' : 'It can be replaced');
  return (
    `${back} once a majority runs with its data. If the majority is permanently lost, recover from one ` +
    `member that has the data: ${recovery}`
  );
}

function describeSilentPeer({ id, address, problem }: SilentPeer, { nameOf }: Wording): string {
  const why = typeof problem === 'number' ? `node ${problem} answers there` : problem;
  return `${nameOf(id)} at ${address} (${why ?? 'not asked yet'})`;
}

function clusterIdAdvice(
  { goal, peers }: WaitReason & { code: 'noAnswer' },
  words: Wording,
): string | undefined {
  const isForeign = peers.some(peer => peer.isOtherCluster);
  return goal === 'bootstrap' && isForeign ? words.otherClusterId : undefined;
}

function advice(goal: Goal, { list }: Wording): string {
  if (goal === 'regainState') return 'The state of this node is lost: start a member that has it';
  if (goal === 'join') return 'This node joins a cluster: start one of its members';
  return (
    "It may hold this cluster's data, so no cluster is bootstrapped without it: start it, or fix this error. " +
    `If this is a new cluster that should start without it, leave it out of ${list} on all nodes`
  );
}

function differentInitialMembers(
  { peer, theirs, own }: WaitReason & { code: 'differentInitialMembers' },
  words: Wording,
): string {
  const how = theirs.length === 0 ? 'to join a cluster' : `with ${names(theirs, words)}`;
  return (
    `${words.nameOf(peer)} was started ${how}, this one with ${names(own, words)}. ` +
    `Start all initial members with the same ${words.list}`
  );
}

function quorumWiped(wiped: readonly NodeId[], words: Wording): string {
  return (
    `${names(wiped, words)} came back without data, and no leader can be elected without them. Look for their ` +
    `disks. If those are permanently lost, recover from one member that has the data: ${words.recovery}`
  );
}

function awaitedElsewhere(peer: NodeId, name: string, { nameOf, recovery }: Wording): string {
  return (
    `${name} has no leader, and ${nameOf(peer)} works in another cluster, made by ${recovery}, which expects ` +
    `${name} without data. If that one has replaced this one, stop this node, empty its data directory, and start ` +
    `it again. If the two are unrelated, keep the data, and remove ${name} from that one`
  );
}

function replaced(
  wait: WaitReason & { code: 'replaced' },
  name: string,
  { nameOf, recovery }: Wording,
): string {
  const by = wait.toldBy === wait.source ? '' : ` (${nameOf(wait.toldBy)} says so)`;
  const back = wait.isOnDisk
    ? `stop all members of both, and use ${recovery} on the old member with the newest data`
    : 'stop all members of the new one first, then start the old ones again';
  return (
    `the data of ${nameOf(wait.source)} was turned into a new cluster by ${recovery}${by}, and ` +
    `${name} still has the data of the old one, which elects no leader any more. To join the ` +
    'new one, stop this node, empty its data directory, and start it again. To keep the old one ' +
    `instead, ${back}`
  );
}

function clusterLost(members: readonly NodeId[], words: Wording): string {
  return (
    `the data of the cluster of ${names(members, words)} is lost: one member after the other came back with an ` +
    'empty disk, the next one before the last one had caught up. This is a new cluster, and it is empty. Restart a ' +
    'member only when the one before is ready.'
  );
}

function worksElsewhere(peer: string, { recovery }: Wording): string {
  return (
    `there are two clusters, and both accept writes: this one, made by ${recovery}, expects ${peer} back, which ` +
    'works in the other. If that is the old cluster, choose one of them, stop all members of the other, and let ' +
    `them come back with empty data directories. If the two are unrelated, remove ${peer} from this one.`
  );
}

type KnownSplit = Exclude<SplitBrainNotice, { code: 'worksElsewhere' }>;

function twoClusters(notice: KnownSplit, words: Wording): string {
  return (
    `there are two clusters with the same past, and both accept writes: ${describeSplit(notice, words)}. Choose ` +
    'one of them, stop all members of the other, and let them come back with empty data directories.'
  );
}

function describeSplit(notice: KnownSplit, { nameOf, recovery }: Wording): string {
  if (notice.code === 'recoveredTwice') {
    return `${recovery} made both, and ${nameOf(notice.peer)} is in the other one`;
  }
  const which =
    notice.code === 'oldClusterRuns' ? `${nameOf(notice.peer)} is a member of` : 'this one is';
  return (
    `the data of ${nameOf(notice.source)} was turned into a new one by ${recovery}, while the old one has a ` +
    `leader (${which} the old one)`
  );
}
