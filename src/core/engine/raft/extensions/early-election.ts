// Early elections.
//
// The problem: when the leader's process ends, its machine closes the connections at once. Figure 2 still waits for an
// election timeout, and no write succeeds meanwhile. So a follower that gets such a hint begins its pre-vote at once.
//
// Why it is safe: Raft's safety does not depend on when an election begins. A hint may be false, so it must not depose a
// working leader either. Voters that still hear the leader ignore the pre-vote (check-quorum.ts), and so it succeeds only
// if a quorum has lost the leader. The exception is a leader's lease (lease.ts), which does depend on that time. So a
// node ignores the hint unless it knows that its leader has no lease.

import type { Core } from '../core.ts';
import { maybeWin, mayCampaign } from '../election.ts';
import { NO_NODE, type NodeId } from '../types.ts';
import { requestVotes } from '../vote-messages.ts';
import { missingGrants, PRE_VOTE } from './pre-vote-ties.ts';

/** Forgets a leader whose process seems gone, and asks for pre-votes. The election timer runs on. */
export function campaignEarly(core: Core, gone: NodeId): void {
  if (core.role.kind !== 'follower' || core.role.leader !== gone || !core.config.preVote) return;
  // The leader's setting counts too: its lease may rest on a voter that has since restarted without lease reads.
  if (core.config.leaseReads || core.termWithoutLease !== core.currentTerm) return;
  core.cite('§9.6', `leader ${gone} seems gone`);
  core.role.leader = NO_NODE;
  if (!mayCampaign(core) || core.avoidsLeading) return;
  const votes = new Map([[core.id, true]]);
  core.role = { kind: 'preCandidate', votes, early: { gone, ticks: 0 } };
  requestVotes(core, PRE_VOTE);
  maybeWin(core);
}

/** Repeats an early pre-vote with each heartbeat interval, because a voter may have ignored it before its own hint. */
export function tickEarlyPreVote(core: Core): void {
  const { role } = core;
  if (role.kind !== 'preCandidate' || role.early === undefined) return;
  role.early.ticks += 1;
  maybeWin(core);
  if (core.role === role && role.early.ticks % core.config.heartbeatTicks === 0)
    requestVotes(core, PRE_VOTE, missingGrants(core, role));
}

/**
 * Shortens the election timeout to the low end of its range, when the link to the leader breaks. That hint is weaker, and
 * the timeout never falls below `electionTicks`, so it also suits a leader with a lease.
 */
export function shortenElectionTimeout(core: Core): void {
  const { hurriesWithoutLink, preVote, electionTicks, heartbeatTicks } = core.config;
  if (!hurriesWithoutLink || !preVote || core.avoidsLeading) return;
  // Add one tick, because a voter whose ticks lag would still ignore the pre-vote (§4.2.3).
  const soon = electionTicks + 1;
  if (core.electionTimeoutTicks <= soon) return;
  core.electionTimeoutTicks = soon + ((core.electionTimeoutTicks - soon) % heartbeatTicks);
}
