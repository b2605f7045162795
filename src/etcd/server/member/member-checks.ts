// The safety checks for membership changes, in etcd's order and with etcd's errors. A change must not leave too few
// working members for a quorum, because it could then never be undone.

import { costsQuorum } from '../../../core/members/removal-check.ts';
import type { Member } from '../../api/cluster.ts';
import { type ErrorStatus, EtcdError, etcdErrors } from '../../api/errors.ts';
import { ConfigError, peerAddress } from '../config/config.ts';

/** The members and their connectivity, as this member sees them. */
export interface ClusterView {
  readonly members: readonly Member[];
  /** True for the local id as well. */
  isConnected(id: bigint): boolean;
  /** False with --strict-reconfig-check=false: the majority is then left to the operator. */
  readonly isStrict: boolean;
}

/** Returns the member with this id. Like all checks in this file, throws an EtcdError on failure. */
export function memberAt({ members }: ClusterView, id: bigint): Member {
  return members.find(member => member.id === id) ?? refuse(etcdErrors.memberNotFound);
}

export function checkAddition(view: ClusterView, isLearner: boolean, learnersMax: number): void {
  const { voters, started } = votersOf(view);
  const quorum = majority(voters.length + 1);
  const isSecond = voters.length === 1 && started.length === 1;
  if (view.isStrict && !isLearner && !isSecond && started.length < quorum) {
    refuse(etcdErrors.memberNotEnoughStarted);
  }
  const connected = voters.filter(({ id }) => view.isConnected(id));
  if (view.isStrict && voters.length > 1 && connected.length < quorum) refuse(etcdErrors.unhealthy);
  const learners = view.members.length - voters.length;
  if (isLearner && learners >= learnersMax) refuse(etcdErrors.tooManyLearners);
}

export function checkRemoval(view: ClusterView, id: bigint): void {
  // A learner does not count toward the quorum.
  if (memberAt(view, id).isLearner) return;
  const { voters, started } = votersOf(view);
  const left = started.filter(member => member.id !== id);
  if (voters.length === 1 || (view.isStrict && left.length < majority(voters.length - 1))) {
    refuse(etcdErrors.memberNotEnoughStarted);
  }
  const ids = voters.map(voter => voter.id);
  if (view.isStrict && costsQuorum(ids, id, view.isConnected)) refuse(etcdErrors.unhealthy);
}

export function checkPromotion(view: ClusterView, id: bigint): void {
  if (!memberAt(view, id).isLearner) refuse(etcdErrors.memberNotLearner);
  const { voters, started } = votersOf(view);
  if (view.isStrict && started.length + 1 < majority(voters.length + 1))
    refuse(etcdErrors.memberNotEnoughStarted);
}

/** Validates the URLs and returns the address that peers will dial. */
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

/** Throws if a member other than `id` uses one of the URLs. */
export function checkUrlsUnused(
  { members }: ClusterView,
  peerUrls: readonly string[],
  id?: bigint,
): void {
  const others = members.filter(member => member.id !== id);
  if (others.some(member => member.peerUrls.some(url => peerUrls.includes(url)))) {
    refuse(etcdErrors.peerUrlExists);
  }
}

/** A member has a name once it has started. */
function votersOf({ members }: ClusterView) {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return { voters, started: voters.filter(({ name }) => name !== '') };
}

function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

export function refuse(status: ErrorStatus): never {
  throw new EtcdError(status);
}
