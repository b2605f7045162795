// What a server may say when it asks for votes and gives them.

import { place, type Server } from './server.ts';
import type { VoteReply, VoteRequest } from './types.ts';

/** [disk] A request speaks of a log and a term that a crash must not take back. Null: it is right. */
export function voteRequestFault(s: Server, m: VoteRequest): string | null {
  const campaign = s.campaigns.get(m.term);
  if (campaign === undefined) return `asks for votes in ${m.term}`;
  const { last, write } = campaign;
  const isOwn = last.index === m.last.index && last.term === m.last.term;
  if (!isOwn) return `describes its log ${place(last)} as ${place(m.last)}`;
  return s.disk.done < write ? `asks before term ${m.term} is durable` : null;
}

/**
 * What is wrong with a vote that is granted. It leaves once it is durable [disk], or after a later
 * term, which gives it for good.
 */
export function voteFault(s: Server, m: VoteReply): string | null {
  if (m.preVote) return promiseFault(s, m);
  const { disk } = s;
  if (s.votes.get(m.term) !== m.to) return `has no vote for ${m.to} to tell of`;
  const isDurable = disk.term > m.term || disk.votedFor === m.to;
  return isDurable ? null : `tells ${m.to} of its vote before it is durable`;
}

/** [ask] */
function promiseFault(s: Server, m: VoteReply): string | null {
  const isPromised = (s.promised.get(m.to) ?? 0) >= m.term;
  return isPromised ? null : `says that it would vote for ${m.to}`;
}
