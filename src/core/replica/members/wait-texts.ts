// The reasons why a node is not part of a working cluster, each with its advice.

import { type Advice, type Explanation, explain } from '../../base/advice/advice.ts';
import type { Wording } from '../../base/advice/wording.ts';
import type { NodeId } from '../../engine/raft/types.ts';
import type { SilentPeer, WaitReason } from '../../members/notices.ts';
import { explainUnlisted } from './auto-members-texts.ts';
import { explainAlarm, explainSuperseded } from './lineage-texts.ts';
import { explainRestoreWait } from './restore-texts.ts';

type Wait<Code> = WaitReason & { code: Code };

export function explainWait(wait: WaitReason, self: NodeId, words: Wording): Explanation {
  const { nameOf, recovery } = words;
  const name = nameOf(self);
  const say = (problem: string, ...advice: Advice[]) => explain(problem, advice, words);
  switch (wait.code) {
    case 'expected':
      return explain(
        `${name} is expected by its cluster (${names(wait.members, words)}), which adds it once a majority runs`,
        words.ifExpected === undefined ? [] : [{ action: 'replaceKey' }],
        words,
      );
    case 'notAdded':
      return say(notListed(name, wait.members, words), { action: 'addMember', node: self });
    case 'notAdmitted':
      return explainUnlisted(notListed(name, wait.members, words), wait.isOutdated, words);
    case 'excluded':
      return say(
        `${name} is no longer a member, according to its peers`,
        { action: 'stopIfUnlisted' },
        { when: 'shouldBeListed', action: 'moveUnlistedData' },
      );
    case 'notReplaced':
      return say(dataGone(name, wait.members, words), { action: 'replaceMember', node: self });
    case 'dataGone':
      return say(
        `${dataGone(name, wait.members, words)}. ${wayBack(wait.returns, words)} once a majority runs with its data`,
        { when: 'majorityLost', action: 'recoverFromSurvivor' },
      );
    case 'noAnswer':
      return noAnswer(wait, words);
    case 'allStatesLost':
      return say(
        'all members have lost their states: none of them can send a snapshot. The remaining data is untouched',
        { action: 'recoverFromLogs' },
        { when: 'nothingLeft', action: 'restoreBackup' },
      );
    case 'noCluster':
      return say(
        'there is no cluster yet that this node could join',
        { action: 'startInitialMembers' },
        { when: 'noDataLeft', action: 'startAsInitial' },
      );
    case 'differentInitialMembers':
      return differentInitialMembers(wait, self, words);
    case 'peerNeedsRepair':
      return say(
        `${nameOf(wait.peer)} has data that is damaged or from before its removal, and no member with intact data answers. That data may be the last copy, so no cluster is started beside it. The log of ${nameOf(wait.peer)} says what to do`,
      );
    case 'awaitingBootstrap':
      return say(`${nameOf(wait.founder)} is about to bootstrap the cluster`);
    case 'joinedWithoutState':
      return say(
        `${nameOf(wait.peer)} has joined a cluster but has not received its state, and no member with that state answers`,
        { when: 'allDataLost', action: 'restartPeer', node: wait.peer },
      );
    case 'checkingSuccessors':
      return say(
        'this node is reading in the backup location whether another cluster has replaced its own',
      );
    case 'clusterIgnored':
      return say(
        'this data belongs to a cluster that the backup settings ignore',
        { action: 'moveIgnoredData' },
        { when: 'useIgnoredData', action: 'stopIgnoring' },
      );
    case 'superseded':
      return explainSuperseded('', wait.successors, words);
    case 'membersElsewhere':
      return explainAlarm(wait, words);
    case 'quorumWiped':
      return say(
        `${names(wait.wiped, words)} came back without data, and no leader can be elected without them`,
        { action: 'lookForDisks' },
        { when: 'disksLost', action: 'recoverFromSurvivor' },
      );
    case 'awaitedElsewhere':
      return say(
        `${name} has no leader, and ${nameOf(wait.peer)} works in another cluster, made by ${recovery}, which expects ${name} without data`,
        { when: 'otherHasReplacedThis', action: 'rejoinEmpty' },
        { when: 'unrelated', action: 'removeFromOther', node: self },
      );
    case 'replaced':
      return replaced(wait, name, words);
    default:
      return explainRestoreWait(wait, words);
  }
}

export function names(ids: readonly NodeId[], words: Wording): string {
  return ids.map(id => words.nameOf(id)).join(', ');
}

function notListed(name: string, members: readonly NodeId[], words: Wording): string {
  return `there is a cluster of ${names(members, words)}, and ${name} is not in it`;
}

function dataGone(name: string, members: readonly NodeId[], words: Wording): string {
  const cluster = names(members, words);
  return `${name} is a member of its cluster (${cluster}), but its data is gone, including its votes and acknowledged entries`;
}

function wayBack(returns: boolean, { takeBack }: Wording): string {
  return takeBack ?? (returns ? 'The others take it back as a new replica' : 'It can be replaced');
}

function noAnswer({ goal, peers }: Wait<'noAnswer'>, words: Wording): Explanation {
  const problem = `no answer from ${peers.map(peer => describeSilentPeer(peer, words)).join(', ')}`;
  if (goal === 'regainState')
    return explain(`${problem}. The state of this node is lost:`, [
      { action: 'startMemberWithState' },
    ]);
  if (goal === 'join')
    return explain(`${problem}. This node joins a cluster:`, [{ action: 'startAnyMember' }]);
  if (words.otherClusterId !== undefined && peers.some(peer => peer.isOtherCluster))
    return explain(problem, [{ action: 'joinExisting' }], words);
  const otherId = peers.map(peer => peer.problem).find(one => typeof one === 'number');
  return explain(
    `${problem}. It may hold this cluster's data, so no cluster is bootstrapped without it:`,
    [
      { action: 'startSilentPeer' },
      ...adviceForOtherId(otherId, words),
      { when: 'newClusterWithoutPeer', action: 'leaveOutPeer' },
    ],
    words,
  );
}

/** An empty server takes the id under which a running cluster lists it, and keeps that id until its next start. */
function adviceForOtherId(node: NodeId | undefined, words: Wording): Advice[] {
  if (node === undefined || words.otherMemberId === undefined) return [];
  return [{ action: 'restartOtherId', node }];
}

function describeSilentPeer({ id, address, problem }: SilentPeer, { nameOf }: Wording): string {
  const why = typeof problem === 'number' ? `${nameOf(problem)} answers there` : problem;
  return `${nameOf(id)} at ${address} (${why ?? 'not asked yet'})`;
}

function differentInitialMembers(
  { peer, theirs, own }: Wait<'differentInitialMembers'>,
  self: NodeId,
  words: Wording,
): Explanation {
  const how = theirs.length === 0 ? 'to join a cluster' : `with ${names(theirs, words)}`;
  const hasOtherId = theirs.length === own.length && !theirs.includes(self);
  return explain(
    `${words.nameOf(peer)} was started ${how}, this one with ${names(own, words)}`,
    [{ action: 'useSameList' }, ...adviceForOtherId(hasOtherId ? self : undefined, words)],
    words,
  );
}

function replaced(wait: Wait<'replaced'>, name: string, words: Wording): Explanation {
  const { nameOf, recovery } = words;
  const by = wait.toldBy === wait.source ? '' : ` (${nameOf(wait.toldBy)} says so)`;
  return explain(
    `the data of ${nameOf(wait.source)} was turned into a new cluster by ${recovery}${by}, and ${name} still has the data of the old one, which elects no leader any more`,
    [
      { when: 'joinNewer', action: 'rejoinEmpty' },
      { when: 'keepOlder', action: wait.isOnDisk ? 'recoverOldCluster' : 'stopNewCluster' },
    ],
    words,
  );
}
