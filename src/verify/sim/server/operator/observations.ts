// The facts that an operator can get from logs, `kontiki status`, `member list` and `snapshot status`.

import type { Advice } from '../../../../core/base/advice/advice.ts';
import type { Condition } from '../../../../core/base/advice/conditions.ts';
import { majority } from '../../../../core/engine/raft/quorum.ts';
import { failureAdvice } from '../../../../etcd/server/advice/failure-advice.ts';
import { memberAdvice } from '../../../../etcd/server/advice/member-advice.ts';
import type { KnownBackup } from '../platform/backup-volume.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';
import { ordinalAt } from '../platform/values.ts';

export function adviceAt({ container, failure, failurePhase, loggedAdvice }: Pod): Advice[] {
  const logged = [...loggedAdvice.values()];
  if (container?.served && container.process.admits())
    return [...memberAdvice(container.served), ...logged];
  return failure === null ? logged : [...failureAdvice(failure, failurePhase), ...logged];
}

/** The id of a pod's cluster; 0 for a pod that is empty or does not run. */
export function clusterOf({ member }: Pod): number {
  return member?.membership.cluster ?? 0;
}

export function podsOutside({ pods }: Deployment, cluster: number): Pod[] {
  return pods.filter(pod => ![0, cluster].includes(clusterOf(pod)));
}

export function leaders({ pods }: Deployment): Pod[] {
  return pods.filter(({ member }) => member?.driver.isLeader && !member.driver.lacksState);
}

/** The intact backups that list this deployment's addresses, oldest first. */
export function ownBackups({ backups, namespace, values }: Deployment): KnownBackup[] {
  const ignored = values.config.backup?.choices.ignoredClusters ?? [];
  return backups
    .good()
    .filter(({ owner, cluster }) => owner === namespace && !ignored.includes(cluster));
}

/** The ids of the pod's fellow members for which no pod exists. */
export function goneMembers({ member, deployment }: Pod): number[] {
  const version = member?.membership.newestVersion();
  return [...(version?.members ?? []), ...(version?.wishes ?? [])]
    .filter(([, { address }]) => ordinalAt(address) >= deployment.values.replicas)
    .map(([id]) => id);
}

/** Whether most voters of the pod's cluster run with their data. Such a cluster has to elect a leader without help. */
function hasIntactMajority(pod: Pod): boolean {
  if (pod.member === null || pod.member.driver.lacksState) return false;
  const { config, members } = pod.member.membership.newestVersion();
  const { last } = pod.member.driver.report().raft;
  const isIntact = (id: number) =>
    pod.deployment.pods.some(other => {
      if (other.member?.id !== id || clusterOf(other) !== clusterOf(pod)) return false;
      const { membership, driver } = other.member;
      // Without its state, a member can send the pod neither a snapshot nor the entries that it has compacted.
      if (driver.lacksState && driver.report().raft.compacted.index > last.index) return false;
      return membership.waitsFor === null && membership.birth === members.get(id)?.birth;
    });
  const isQuorum = (voters: readonly number[]) =>
    voters.filter(isIntact).length >= majority(voters.length);
  return isQuorum(config.voters) && (config.outgoing.length === 0 || isQuorum(config.outgoing));
}

export function mayHaveData(pod: Pod): boolean {
  if (pod.member === null) return !pod.loggedAdvice.has('startAsInitial');
  return clusterOf(pod) !== 0 || pod.member.driver.lacksState;
}

const hasOtherLeader = (pod: Pod) => leaders(pod.deployment).some(other => other !== pod);
const isMajorityLost = ({ deployment }: Pod) =>
  leaders(deployment).length === 0 && !deployment.pods.some(hasIntactMajority);
const seesOtherCluster = (pod: Pod) => podsOutside(pod.deployment, clusterOf(pod)).length > 0;
const hasNoBackup = ({ deployment }: Pod) => ownBackups(deployment).length === 0;
const always = () => true;
const never = () => false;

/** The faults are over when the operator looks, so whatever is missing then is lost for good. A free choice always holds. */
const HOLDS: Readonly<Record<Condition, (pod: Pod) => boolean>> = {
  majorityHealthy: hasOtherLeader,
  majorityIntact: pod => !isMajorityLost(pod),
  noIntactMajority: isMajorityLost,
  othersHealthy: hasOtherLeader,
  majorityLost: isMajorityLost,
  mostDisksLost: isMajorityLost,
  quorumLost: isMajorityLost,
  othersLackQuorum: isMajorityLost,
  disksLost: isMajorityLost,
  votersGone: always,
  memberGone: pod => goneMembers(pod).length > 0,
  allDataLost: isMajorityLost,
  noDataLeft: ({ deployment }) => !deployment.pods.some(mayHaveData),
  noStateLeft: isMajorityLost,
  // A recovery that finds nothing goes on to the restore by itself.
  nothingLeft: never,
  onlyCopyLacksLog: isMajorityLost,
  logDiskLost: hasOtherLeader,
  logDiskAndMajorityLost: isMajorityLost,
  copiedWhileRunning: never,
  ownDataFillsDisk: never,
  noOldCopy: never,
  restoreEnded: always,
  causeGone: always,
  shouldJoin: ({ ordinal, deployment }) => ordinal < deployment.values.replicas,
  shouldBeListed: hasOtherLeader,
  otherHasReplacedThis: pod => pod.member === null || seesOtherCluster(pod),
  otherIsOld: seesOtherCluster,
  unrelated: never,
  rehearsal: never,
  newCluster: hasNoBackup,
  newClusterWithoutPeer: never,
  meantToBeEmpty: hasNoBackup,
  keepNewer: pod => seesOtherCluster(pod) || !hasNoBackup(pod),
  joinNewer: seesOtherCluster,
  keepOlder: always,
  keepThisData: always,
  useIgnoredData: always,
  keepLeadersHistory: hasOtherLeader,
  keepThisHistory: always,
  restoreOne: always,
  restoreNewest: always,
  restoreAgain: never,
  keepPresentData: never,
  restoreInstead: always,
  acceptLoss: always,
  makeOneCluster: seesOtherCluster,
  resize: always,
};

export function holdsAt(pod: Pod, { when }: Advice): boolean {
  return when === undefined || HOLDS[when](pod);
}

/** Whether the advice needs a leader among the other members, who are able to elect one. */
export function awaitsElection(pod: Pod, { when }: Advice): boolean {
  const needsLeader = when !== undefined && HOLDS[when] === hasOtherLeader;
  return needsLeader && leaders(pod.deployment).length === 0 && !isMajorityLost(pod);
}
