// The conditions of advice: facts that the operator has to find out, and decisions that only the operator can make.

export const CONDITIONS = {
  majorityHealthy: 'if a majority of the other members is healthy',
  majorityIntact: 'if a majority of the other members has intact data',
  /** Follows `majorityHealthy` or `majorityIntact`. */
  noIntactMajority: 'if not',
  othersHealthy: 'if the other members are healthy',
  majorityLost: 'if the majority is permanently lost',
  mostDisksLost: 'if most disks are lost for good',
  quorumLost: 'if the cluster has lost its quorum',
  othersLackQuorum: "if the others can't regain a quorum",
  /** The disks or members that the message names. */
  disksLost: 'if those are permanently lost',
  votersGone: 'if they are gone for good',
  memberGone: 'only if it is lost for good',
  allDataLost: 'if all of those have lost their data',
  noDataLeft: 'if all other members have lost their data',
  /** Follows `startMemberWithState`. */
  noStateLeft: 'if there is none',
  nothingLeft: 'if nothing is left',
  onlyCopyLacksLog: 'if its log is lost and no other member has the data',
  logDiskLost: 'if the disk is lost and a majority of the other members is healthy',
  logDiskAndMajorityLost: 'if the disk is lost and no such majority is left',
  copiedWhileRunning: 'if it was copied or restored while its server ran',
  ownDataFillsDisk: 'if its own data fills the disk',
  /** Follows `lookForOldCopy`. */
  noOldCopy: 'if not',
  restoreEnded: 'if it does not run any more',
  causeGone: 'when the cause is gone',
  shouldJoin: 'if it does not join within a minute although it should',
  /** Follows `stopIfUnlisted`. */
  shouldBeListed: 'if it should be a member all the same',
  otherHasReplacedThis: 'if that one has replaced this one',
  otherIsOld: 'if that is the old cluster',
  unrelated: 'if the two are unrelated',
  rehearsal: 'if this is a rehearsal',
  newCluster: 'if this is a new cluster',
  newClusterWithoutPeer: 'if this is a new cluster that should start without it',
  meantToBeEmpty: 'if this is meant to be a new, empty cluster',

  keepNewer: 'to keep the newer cluster',
  joinNewer: 'to join the new one',
  keepOlder: 'to keep the old one instead',
  keepThisData: 'to keep this data',
  useIgnoredData: 'to use this data after all',
  keepLeadersHistory: "to keep the leader's history",
  keepThisHistory: 'to keep this history',
  restoreOne: 'to restore one',
  restoreNewest: 'to let the members choose',
  restoreAgain: 'to go back to that backup',
  keepPresentData: 'to keep the present data',
  restoreInstead: 'to restore it instead',
  acceptLoss: 'to accept this data loss',
  makeOneCluster: 'to make one cluster',
  resize: 'to resize',
} as const;

export type Condition = keyof typeof CONDITIONS;
