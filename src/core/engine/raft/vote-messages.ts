// Sends the two messages of an election, RequestVote and its reply, and holds each back until the disk has what it claims.

import type { Core } from './core.ts';
import type { VoteReply, VoteRequest } from './messages.ts';
import type { NodeId } from './types.ts';

/**
 * Sends RequestVote to the other voters. A real request waits until the new term and the log are durable, as does the
 * node's own vote (recordOwnVote()). It reports the log's last entry, and voters decide by that. If a crash could remove
 * that entry, a delayed grant would elect this node with a shorter log than its voters have accepted.
 */
export function requestVotes(
  core: Core,
  how: { preVote: boolean; transfer: boolean },
  voters: readonly NodeId[] = electorate(core),
): void {
  const { last } = core.log;
  const term = how.preVote ? core.currentTerm + 1 : core.currentTerm;
  for (const to of voters) {
    const request: VoteRequest = { kind: 'voteRequest', from: core.id, to, term, last, ...how };
    if (how.preVote) core.send(request);
    else core.sendAfterPersist(request);
  }
}

/** The other voters, of both halves of a joint configuration. */
export function electorate(core: Core): NodeId[] {
  const { voters, outgoing } = core.membership;
  return [...new Set([...voters, ...outgoing])].filter(id => id !== core.id);
}

/**
 * Answers a RequestVote once currentTerm and votedFor are durable (§3.8). A voter that answered first could forget its
 * vote in a crash, and grant a second one in the same term. That term could then have two leaders.
 */
export function replyVote(core: Core, m: VoteRequest, granted: boolean): void {
  const reply: VoteReply = {
    kind: 'voteReply',
    from: core.id,
    to: m.from,
    // A pre-vote grant carries the term that was asked about.
    term: m.preVote && granted ? m.term : core.currentTerm,
    preVote: m.preVote,
    granted,
  };
  if (core.isVoteDurable) core.send(reply);
  else core.sendAfterPersist(reply);
}
