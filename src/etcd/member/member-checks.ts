// What speaks against a change of the members, in the order and the words of etcd. The point is a
// majority: a change must not leave so few members that work that nobody could take it back.

import type { Member } from '../../api/cluster.ts';
import { type ErrorStatus, EtcdError, etcdErrors } from '../../api/errors.ts';
import { ConfigError, peerAddress } from '../config/config.ts';

/** The members, and how this one sees them. */
export interface Sight {
  readonly members: readonly Member[];
  /** True for the local id as well. */
  isConnected(id: bigint): boolean;
  /** False with --strict-reconfig-check=false: the majority is then left to the operator. */
  readonly isStrict: boolean;
}

/** All of these throw an EtcdError. */
export function memberAt({ members }: Sight, id: bigint): Member {
  return members.find(member => member.id === id) ?? refuse(etcdErrors.memberNotFound);
}

export function checkAddition(sight: Sight, isLearner: boolean, learnersMax: number): void {
  const { voters, started } = votersOf(sight);
  const quorum = majority(voters.length + 1);
  const isSecond = voters.length === 1 && started.length === 1;
  if (sight.isStrict && !isLearner && !isSecond && started.length < quorum) {
    refuse(etcdErrors.memberNotEnoughStarted);
  }
  const connected = voters.filter(({ id }) => sight.isConnected(id));
  if (sight.isStrict && voters.length > 1 && connected.length < quorum)
    refuse(etcdErrors.unhealthy);
  const learners = sight.members.length - voters.length;
  if (isLearner && learners >= learnersMax) refuse(etcdErrors.tooManyLearners);
}

export function checkRemoval(sight: Sight, id: bigint): void {
  // A learner counts for no majority.
  if (memberAt(sight, id).isLearner) return;
  const { voters, started } = votersOf(sight);
  const left = started.filter(member => member.id !== id);
  if (voters.length === 1 || (sight.isStrict && left.length < majority(voters.length - 1))) {
    refuse(etcdErrors.memberNotEnoughStarted);
  }
  // Without one that is down the others are no fewer.
  if (!sight.isStrict || !sight.isConnected(id)) return;
  const connected = voters.filter(voter => voter.id !== id && sight.isConnected(voter.id));
  if (connected.length < majority(voters.length - 1)) refuse(etcdErrors.unhealthy);
}

export function checkPromotion(sight: Sight, id: bigint): void {
  if (!memberAt(sight, id).isLearner) refuse(etcdErrors.memberNotLearner);
  const { voters, started } = votersOf(sight);
  if (sight.isStrict && started.length + 1 < majority(voters.length + 1))
    refuse(etcdErrors.memberNotEnoughStarted);
}

/** The address that the others will dial. */
export function addressIn(peerUrls: readonly string[]): string {
  try {
    const [first] = peerUrls.map(url => {
      if (url.endsWith('/')) refuse(etcdErrors.memberBadUrls);
      return peerAddress(url);
    });
    return first ?? refuse(etcdErrors.memberBadUrls);
  } catch (error) {
    if (error instanceof ConfigError) refuse(etcdErrors.memberBadUrls);
    throw error;
  }
}

/** Nobody but the member `id` itself may have one of the URLs. */
export function checkFree({ members }: Sight, peerUrls: readonly string[], id?: bigint): void {
  const others = members.filter(member => member.id !== id);
  if (others.some(member => member.peerUrls.some(url => peerUrls.includes(url)))) {
    refuse(etcdErrors.peerUrlExists);
  }
}

/** A member has a name once it has started. */
function votersOf({ members }: Sight) {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return { voters, started: voters.filter(({ name }) => name !== '') };
}

function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

export function refuse(status: ErrorStatus): never {
  throw new EtcdError(status);
}
