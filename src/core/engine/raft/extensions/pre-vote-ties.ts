// Ties between pre-candidates.
//
// The problem: a pre-vote binds no voter, so two nodes that ask at the same moment both succeed. They then campaign in the
// same term, split the votes, and cost the cluster another election timeout. After a crash of the leader that is the
// usual case, because all followers notice it together (early-election.ts). So pre-candidates agree on who goes first:
// the one with the more up-to-date log, or else the higher id.
//
// Why it is safe: these rules only delay or withhold a pre-vote, or a campaign. They grant no vote that RV2 would refuse.
// Each delay ends by itself, at the latest with the election timeout, so a node that goes first and then fails holds
// nobody back.

import type { Core, PreCandidateRole } from '../core.ts';
import type { VoteRequest } from '../messages.ts';
import { isVoter } from '../quorum.ts';
import { NO_NODE, type NodeId } from '../types.ts';
import { electorate, replyVote, requestVotes } from '../vote-messages.ts';

/** The arguments that make requestVotes() ask for a pre-vote. */
export const PRE_VOTE = { preVote: true, transfer: false };

/** Ends this node's own pre-vote if the sender goes first. The caller has found its log at least as up to date. */
export function maybeWithdraw(core: Core, m: VoteRequest): void {
  if (core.role.kind !== 'preCandidate') return;
  const isEqual = m.last.term === core.log.lastTerm && m.last.index === core.log.lastIndex;
  if (isEqual && m.from < core.id) return;
  core.cite('§9.6', `${m.from} asks as well, and goes first`);
  core.becomeFollower(core.currentTerm, NO_NODE);
}

/**
 * Refuses a rival's pre-vote if this node is in an early pre-vote, and returns whether it has. An early pre-candidate that
 * goes first gives its rival no grant. It asks the rival again, which may have ignored the first request while it still
 * heard the leader, and will now withdraw. This lasts only until the election timeout.
 */
export function refusesRival(core: Core, m: VoteRequest): boolean {
  if (core.role.kind !== 'preCandidate' || core.role.early === undefined) return false;
  core.cite('§9.6', `${m.from} asks as well, but this node goes first`);
  replyVote(core, m, false);
  if (isVoter(core.membership, m.from)) requestVotes(core, PRE_VOTE, [m.from]);
  return true;
}

/** Gives the node that has just got a pre-vote one heartbeat interval to campaign, before this one does. */
export function delayOwnCampaign(core: Core): void {
  const soonest = core.ticksSinceContact + core.config.heartbeatTicks;
  core.electionTimeoutTicks = Math.max(core.electionTimeoutTicks, soonest);
}

/**
 * Whether an early pre-candidate that has a quorum must still wait. Two of four followers could each have one, and then
 * split the votes. Only the one that goes first gets every grant, so a quorum suffices only after a heartbeat interval.
 */
export function awaitsAllGrants(core: Core, role: PreCandidateRole): boolean {
  if (role.early === undefined || role.early.ticks > core.config.heartbeatTicks) return false;
  return missingGrants(core, role).length > 0;
}

/** The voters that have not granted the pre-vote, without the leader that seems gone. */
export function missingGrants(core: Core, { votes, early }: PreCandidateRole): NodeId[] {
  return electorate(core).filter(id => id !== early?.gone && votes.get(id) !== true);
}
