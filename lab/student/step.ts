// One event of a student's server, with everything that the server did until its promises had settled.

import type { Details, FailureKind } from '../cluster/failure.ts';
import type { ApplyMsg, Rpcs, StartResult } from '../skeleton.ts';
import { INDEX, type Shape, type State } from './state.ts';

export type Method = keyof Rpcs;

/** A request as the network carries it. `peer` is the other server. */
export type Request = {
  [M in Method]: { readonly method: M; readonly peer: number; readonly args: Rpcs[M]['args'] };
}[Method];

export type Exchange = {
  [M in Method]: Extract<Request, { method: M }> & { readonly reply: Rpcs[M]['reply'] };
}[Method];

export interface Effects {
  /** A request that the server has answered. */
  handled: Exchange | null;
  /** A request of its own whose reply it has received. */
  answered: (Exchange & { readonly roundTripMs: number }) | null;
  readonly sent: Request[];
  readonly applied: ApplyMsg[];
  readonly started: (StartResult & { readonly command: string })[];
}

export interface Step extends Readonly<Effects> {
  readonly before: State;
  readonly after: State;
}

/** A server that is alone may also win the election in the same step. */
export function startsElection({ before, after }: Step): boolean {
  return after.currentTerm > before.currentTerm && after.role !== 'follower';
}

/** A broken rule, or null. */
export type Verdict = readonly [kind: FailureKind, details: Details] | null;

export const SHAPES: Readonly<Record<Method, { readonly args: Shape; readonly reply: Shape }>> = {
  requestVote: {
    args: { term: INDEX, candidateId: INDEX, lastLogIndex: INDEX, lastLogTerm: INDEX },
    reply: { term: INDEX, voteGranted: 'boolean' },
  },
  appendEntries: {
    args: {
      term: INDEX,
      leaderId: INDEX,
      prevLogIndex: INDEX,
      prevLogTerm: INDEX,
      entries: 'Entry[]',
      leaderCommit: INDEX,
    },
    reply: { term: INDEX, success: 'boolean' },
  },
  installSnapshot: {
    args: {
      term: INDEX,
      leaderId: INDEX,
      lastIncludedIndex: INDEX,
      lastIncludedTerm: INDEX,
      data: 'string',
    },
    reply: { term: INDEX },
  },
};
