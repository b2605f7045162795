// The rules of Figure 2 that can be judged from the states of servers alone. The playground applies them to a pasted
// log, and the lab (lab/student) to a running Raft.

import type { LogId } from '../../src/core/engine/raft/types.ts';

/** RV2: whether a log that ends at `a` is more up to date than one that ends at `b` (§5.4.1). */
export function isMoreUpToDate(a: LogId, b: LogId): boolean {
  return a.term === b.term ? a.index > b.index : a.term > b.term;
}

export function isMajority(count: number, servers: number): boolean {
  return 2 * count > servers;
}

export interface LeaderCommit {
  readonly leaderTerm: number;
  /** The term of the entry at the new commit index. */
  readonly entryTerm: number;
  /** The number of servers that hold this entry, the leader included. */
  readonly holders: number;
  readonly servers: number;
}

/** Lead4: returns the reason why a leader may not advance its commit index to an entry, or null (§5.3, §5.4.2). */
export function commitMistake(commit: LeaderCommit): 'committedOld' | 'committedAlone' | null {
  if (commit.entryTerm < commit.leaderTerm) return 'committedOld';
  return isMajority(commit.holders, commit.servers) ? null : 'committedAlone';
}

/** RV2: a server has one vote in each term (§5.2). */
export class Votes {
  readonly #votes = new Map<string, string>();

  of(voter: number, term: number): string | undefined {
    return this.#votes.get(`${voter}/${term}`);
  }

  /** Records a vote. Returns the other candidate for which the server has voted in this term, or null. */
  cast(voter: number, term: number, candidate: string): string | null {
    const earlier = this.of(voter, term) ?? candidate;
    this.#votes.set(`${voter}/${term}`, candidate);
    return earlier === candidate ? null : earlier;
  }
}
