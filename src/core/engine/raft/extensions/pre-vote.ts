// PreVote (§9.6).
//
// The problem: a node that is cut off keeps timing out, and raises its term each time. When it returns, All2 makes a working
// leader step down, although that node's log could never win. So a node first asks whether it would win the next term, and
// raises its own only after a majority has said yes.
//
// Why it is safe: a pre-vote changes neither currentTerm nor votedFor on any node, so it needs no write to the disk. Its only
// effect is that a real election begins later, or not at all. That election follows Figure 2, and relies on no pre-vote.

import type { Core } from '../core.ts';
import type { Message, VoteReply, VoteRequest } from '../messages.ts';
import { replyVote, requestVotes } from '../vote-messages.ts';
import { delayOwnCampaign, maybeWithdraw, PRE_VOTE, refusesRival } from './pre-vote-ties.ts';

/** Asks the voters whether they would elect this node in the next term. */
export function startPreVote(core: Core): void {
  core.cite('§9.6', `would they vote in term ${core.currentTerm + 1}?`);
  core.role = { kind: 'preCandidate', votes: new Map([[core.id, true]]) };
  core.resetElectionTimer();
  requestVotes(core, PRE_VOTE);
}

/** What RV2 finds for a request, and the note for the trace. */
export interface VoteCheck {
  readonly upToDate: boolean;
  readonly granted: boolean;
  readonly note: string;
}

/** Answers a pre-vote as RV2 would answer the real request, but records no vote and does not restart the timer. */
export function answerPreVote(
  core: Core,
  m: VoteRequest,
  { upToDate, granted, note }: VoteCheck,
): void {
  if (upToDate) maybeWithdraw(core, m);
  if (refusesRival(core, m)) return;
  core.cite('RV2', note);
  if (granted) delayOwnCampaign(core);
  replyVote(core, m, granted);
}

/** Whether the request asks about a term that has not begun here, so that this node's vote in it is still free. */
export function asksAboutLaterTerm(core: Core, m: VoteRequest): boolean {
  return m.preVote && m.term > core.currentTerm;
}

/** Whether a grant answers an earlier pre-vote. It carries the term that was asked about, which this node may have reached. */
export function isStalePreVote(core: Core, m: VoteReply): boolean {
  return m.preVote && m.granted && m.term !== core.currentTerm + 1;
}

/** Whether the message's term is only one that a pre-vote asks about. All2 does not apply, because nobody is in that term. */
export function hasProposedTerm(m: Message): boolean {
  if (m.kind === 'voteRequest' && m.preVote) return true;
  return m.kind === 'voteReply' && m.preVote && m.granted;
}
