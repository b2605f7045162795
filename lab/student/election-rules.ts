// The rules of Figure 2 on terms, roles and votes that one step of one server is enough to check.

import { isMoreUpToDate } from '../../ui/engine/figure-2.ts';
import { serverName } from '../cluster/failure.ts';
import { lastOf } from './state.ts';
import { type Step, startsElection, type Verdict } from './step.ts';

export function checkTerms({ before, after, handled, answered }: Step): Verdict {
  const { currentTerm: term, role } = after;
  if (term < before.currentTerm) return ['termDecreased', { from: before.currentTerm, term }];
  const seen = handled?.args.term ?? answered?.reply.term ?? 0;
  // All2: a higher term makes a follower. A server may act on a reply a little later, which the monitor checks.
  const isIgnored = term < seen ? handled !== null : term === seen && role !== 'follower';
  if (seen > before.currentTerm && isIgnored) return ['higherTermIgnored', { seen, term, role }];
  if (handled === null) return null;
  // Figure 2 does not say whether the reply has the term from before or after the request.
  const value = handled.reply.term;
  if (value !== term && value !== before.currentTerm) return ['replyTermWrong', { value, term }];
  // Cand3: the leader of the same term ends a candidacy.
  const isFromLeader = handled.method === 'appendEntries' && seen === term;
  return isFromLeader && role === 'candidate' ? ['leaderNotFollowed', { term }] : null;
}

/** Permits only the transitions of Figure 4. */
export function checkRole(step: Step, id: number): Verdict {
  const { before, after, handled } = step;
  const { currentTerm: term, role, votedFor } = after;
  const change: Verdict = [
    'roleChanged',
    { old: before.role, from: before.currentTerm, role, term },
  ];
  if (startsElection(step)) {
    if (before.role === 'leader' || term !== before.currentTerm + 1) return change;
    return votedFor === id ? null : ['noOwnVote', { term, vote: String(votedFor) }];
  }
  if (term > before.currentTerm || role === before.role) return null;
  const isFromLeader = handled?.args.term === term && handled.method !== 'requestVote';
  return before.role === 'candidate' && (role === 'leader' || isFromLeader) ? null : change;
}

export function checkRequestVote({ before, after, handled }: Step): Verdict {
  if (handled?.method !== 'requestVote') return null;
  const { term, lastLogIndex, lastLogTerm } = handled.args;
  const { voteGranted } = handled.reply;
  if (term < before.currentTerm) {
    return voteGranted ? ['oldTermVote', { seen: term, term: before.currentTerm }] : null;
  }
  const candidate = serverName(handled.peer);
  const own = lastOf(before);
  const isStale = isMoreUpToDate(own, { index: lastLogIndex, term: lastLogTerm });
  const logs = { candidate, lastLogIndex, lastLogTerm, ...own };
  if (!voteGranted) {
    const isFree = term > before.currentTerm || (before.votedFor ?? handled.peer) === handled.peer;
    return isFree && !isStale ? ['voteRefused', logs] : null;
  }
  if (isStale) return ['votedForStale', logs];
  const isRecorded = after.currentTerm > term || after.votedFor === handled.peer;
  return isRecorded ? null : ['voteNotRecorded', { candidate, vote: String(after.votedFor) }];
}

/** votedFor names a server that got the vote of this term. Naming the term's leader changes no election. */
export function checkVotedFor(step: Step): Verdict {
  const { before, after, handled } = step;
  const { currentTerm: term, votedFor } = after;
  if (votedFor === null || startsElection(step)) return null;
  if (term === before.currentTerm && votedFor === before.votedFor) return null;
  const isSender = handled?.peer === votedFor && handled.args.term === term;
  if (isSender && (handled.method !== 'requestVote' || handled.reply.voteGranted)) return null;
  return ['voteNotGranted', { vote: votedFor, term }];
}
