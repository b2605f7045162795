// The rules for sending vote requests and granting votes.

import { place, type Server } from './server.ts';
import type { VoteReply, VoteRequest } from './types.ts';

/** [disk] Describes what is wrong with a vote request, or returns null. Its term and log position must be durable. */
export function voteRequestFault(s: Server, m: VoteRequest): string | null {
  const campaign = s.campaigns.get(m.term);
  if (campaign === undefined) return `requests votes in term ${m.term} without a campaign`;
  const { last, write } = campaign;
  const isOwn = last.index === m.last.index && last.term === m.last.term;
  if (!isOwn) return `describes its log ${place(last)} as ${place(m.last)}`;
  return s.disk.done < write ? `requests votes before term ${m.term} is durable` : null;
}

/**
 * Describes what is wrong with a granted vote, or returns null. A vote may be sent once it is durable [disk], or once a
 * later term is durable, which makes the vote final.
 */
export function voteFault(s: Server, m: VoteReply): string | null {
  if (m.preVote) return preVoteFault(s, m);
  const { disk } = s;
  if (s.votes.get(m.term) !== m.to) return `sends ${m.to} a vote that it has not cast`;
  const isDurable = disk.term > m.term || disk.votedFor === m.to;
  return isDurable ? null : `sends ${m.to} its vote before it is durable`;
}

/** Describes what is wrong with a granted pre-vote, or returns null [prevote]. */
function preVoteFault(s: Server, m: VoteReply): string | null {
  const isPromised = (s.promised.get(m.to) ?? 0) >= m.term;
  return isPromised ? null : `grants ${m.to} a pre-vote that it must refuse`;
}
