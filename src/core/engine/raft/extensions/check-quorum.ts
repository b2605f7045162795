// CheckQuorum (§6.2), and leader stickiness (§4.2.3).
//
// The problem: in Figure 2, a leader that is cut off leads until it meets a higher term, and its clients wait in vain. And
// any node can depose a working leader by asking for votes, even one that was removed and gets no heartbeats. So a leader
// steps down if no quorum answers it, and a node that hears a leader ignores candidates.
//
// The second rule needs the first. Otherwise a leader that can send but not receive would commit nothing, and its
// heartbeats would still prevent every election.
//
// Why it is safe: Raft tolerates a leader that stops at any moment, and any message that is lost. These rules do no more.

import type { Core, LeaderRole } from '../core.ts';
import type { VoteRequest } from '../messages.ts';
import { quorumHolds } from '../quorum.ts';
import { NO_NODE } from '../types.ts';
import { keepsEarlierPromise } from './lease.ts';

/** Steps down if this leader can no longer commit, so that its clients look for another. Returns whether it has. */
export function stepsDownIfUnable(core: Core, role: LeaderRole): boolean {
  // The heartbeats of a leader that can't write its log would suppress elections too.
  if (core.isDiskStalled) stepDown(core, 'the log can not be written');
  else if (core.config.checkQuorum && !hearsQuorum(core, role)) stepDown(core, 'no quorum answers');
  return core.role !== role;
}

/** Makes a leader a follower of its own term. It keeps its vote, so nobody else can lead that term. */
export function stepDown(core: Core, why: string): void {
  core.cite('§6.2', why);
  core.becomeFollower(core.currentTerm, NO_NODE);
}

/** Whether a quorum has answered within an election timeout, and that still holds `inTicks` from now. */
export function hearsQuorum(
  { membership, config, id }: Core,
  role: LeaderRole,
  inTicks = 0,
): boolean {
  return quorumHolds(membership, peer => {
    if (peer === id) return true;
    const progress = role.progress.get(peer);
    return progress !== undefined && progress.ticksSinceContact + inTicks <= config.electionTicks;
  });
}

/**
 * Whether a RequestVote is dropped, together with its term, because this node hears a leader. A candidate that the leader
 * has asked to take over is heard. With lease reads the rule also covers the current term, which another message may have
 * raised.
 */
export function ignoresCandidate(core: Core, m: VoteRequest): boolean {
  const isOfOwnTerm = core.config.leaseReads && m.term === core.currentTerm;
  if (m.transfer || !(m.term > core.currentTerm || isOfOwnTerm)) return false;
  if (!hearsLeader(core)) return false;
  core.cite('§4.2.3', `${m.from} ignored: leader ${core.knownLeader.id} is heard`);
  return true;
}

/**
 * Whether this node has heard from a leader within an election timeout. With lease reads only elapsed time counts: a
 * lease that this node has confirmed outlasts a change of term, and a restart.
 */
export function hearsLeader(core: Core): boolean {
  const { checkQuorum, electionTicks, leaseReads } = core.config;
  if (!checkQuorum) return false;
  if (leaseReads && core.tick - core.heardAtTick < electionTicks) return true;
  if (core.role.kind === 'leader' || keepsEarlierPromise(core)) return true;
  return core.leader !== NO_NODE && core.ticksSinceContact < electionTicks;
}

/** Whether a campaign before the election timeout would break the promise on which a leader's lease rests. */
export function isBoundByLease(core: Core): boolean {
  if (keepsEarlierPromise(core)) return true;
  return core.config.leaseReads && hearsLeader(core);
}
