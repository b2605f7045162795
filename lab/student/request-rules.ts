// Compares the fields of a server's own requests with its state.

import { serverName } from '../cluster/failure.ts';
import { lastOf, type State } from './state.ts';
import type { Request, Step, Verdict } from './step.ts';

type Fields = Readonly<Record<string, number>>;

export function checkRequests({ after, sent }: Step, id: number): Verdict {
  for (const request of sent) {
    // A server may repeat a request of an earlier term, which the network could have delayed as well.
    if (request.args.term < after.currentTerm) continue;
    const fields = expectedFields(request, after, id);
    for (const field in fields) {
      const value = Reflect.get(request.args, field);
      const expected = fields[field]!;
      if (value === expected) continue;
      const { method, peer } = request;
      return ['requestFieldWrong', { method, peer: serverName(peer), field, value, expected }];
    }
  }
  return null;
}

/** A leader may send an earlier commit index or snapshot than it has now. */
function expectedFields({ method, args }: Request, state: State, id: number): Fields {
  const { currentTerm: term, lastIncludedIndex, lastIncludedTerm } = state;
  if (method === 'requestVote') {
    if (state.role !== 'candidate') return { term, candidateId: id };
    const last = lastOf(state);
    return { term, candidateId: id, lastLogIndex: last.index, lastLogTerm: last.term };
  }
  if (method === 'appendEntries') {
    return { term, leaderId: id, leaderCommit: Math.min(args.leaderCommit, state.commitIndex) };
  }
  if (args.lastIncludedIndex < lastIncludedIndex) return { term, leaderId: id };
  return { term, leaderId: id, lastIncludedIndex, lastIncludedTerm };
}
