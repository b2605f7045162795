// Checks one student's server against the rules that depend on earlier steps: its votes, and the replies that it has
// received. It also explains a lack of progress.

import { commitMistake, isMajority, type Votes } from '../../ui/engine/figure-2.ts';
import { serverName } from '../cluster/failure.ts';
import { lastOf, type State, termAt } from './state.ts';
import type { Exchange, Step, Verdict } from './step.ts';

/** A server must act on a reply within this time. */
export const REACTION_MS = 50;
/** A server may have stopped waiting for a reply that took longer. */
const ROUND_TRIP_MS_MAX = 100;

/** The records that the monitors of one cluster share. They outlive crashes. */
export interface Elections {
  readonly servers: number;
  readonly votes: Votes;
  /** The leader of each term. */
  readonly leaders: Map<number, number>;
}

/** A check of the state in which the server is `REACTION_MS` after a step. */
export type Expectation = (state: State) => Verdict;

export class Monitor {
  readonly #id: number;
  readonly #elections: Elections;
  /** The term to which `#voters` and `#acknowledged` belong. */
  #term = -1;
  /** The peers whose votes have arrived, and whether each arrived promptly. */
  readonly #voters = new Map<number, boolean>();
  /** The highest index that each peer has acknowledged. */
  readonly #acknowledged = new Map<number, number>();
  #hasOldVote = false;
  #highestCommit = 0;
  /** The highest term of a message that the server has received. */
  #highestTerm = 0;

  constructor(id: number, elections: Elections) {
    this.#id = id;
    this.#elections = elections;
  }

  /** Figure 2 lets a follower's commitIndex decrease, so applying is judged by its highest value. */
  get highestCommit(): number {
    return this.#highestCommit;
  }

  check(step: Step): Verdict {
    this.#record(step);
    const verdict =
      this.#checkTerm(step) ??
      this.#checkVote(step) ??
      this.#checkElection(step) ??
      this.#checkSenders(step) ??
      this.#checkMatchIndex(step) ??
      this.#checkCommit(step);
    this.#highestCommit = Math.max(this.#highestCommit, step.after.commitIndex);
    return verdict;
  }

  /** Returns what a reply in this step obliges the server to do, if it has not done so yet. */
  expectation({ after, answered }: Step): Expectation | null {
    if (answered === null || answered.roundTripMs > ROUND_TRIP_MS_MAX) return null;
    const term = after.currentTerm;
    const seen = answered.reply.term;
    if (seen > term) {
      return state =>
        state.currentTerm === term ? ['higherTermIgnored', { seen, term, role: state.role }] : null;
    }
    if (after.role !== 'candidate') return null;
    const votes = 1 + [...this.#voters.values()].filter(isPrompt => isPrompt).length;
    if (!isMajority(votes, this.#elections.servers)) return null;
    return ({ currentTerm, role }) =>
      currentTerm === term && role === 'candidate' ? ['majorityIgnored', { votes, term }] : null;
  }

  /** Returns a reason why this server holds up an election or a commit, or null. */
  diagnose(state: State, lastApplied: number): Verdict {
    if (state.role === 'candidate' && this.#elections.servers === 1) {
      return ['majorityIgnored', { votes: 1, term: state.currentTerm }];
    }
    const index = state.commitIndex;
    if (index > lastApplied) return ['applyStalled', { index, last: lastApplied }];
    const committable = [...this.#acknowledged.values(), lastOf(state).index].find(
      acknowledged => acknowledged > index && this.#commitMistake(state, acknowledged) === null,
    );
    if (state.role !== 'leader' || committable === undefined) return null;
    return ['commitStalled', { index: committable, commitIndex: index }];
  }

  #record({ after, handled, answered }: Step): void {
    this.#highestTerm = Math.max(
      this.#highestTerm,
      handled?.args.term ?? answered?.reply.term ?? 0,
    );
    if (after.currentTerm !== this.#term) {
      this.#term = after.currentTerm;
      this.#voters.clear();
      this.#acknowledged.clear();
      this.#hasOldVote = false;
    }
    if (answered?.method === 'requestVote' && answered.reply.voteGranted) {
      const isPrompt = answered.roundTripMs <= ROUND_TRIP_MS_MAX;
      if (answered.args.term === this.#term) this.#voters.set(answered.peer, isPrompt);
      else this.#hasOldVote = true;
    } else if (answered?.args.term === this.#term) {
      const index = Math.max(acknowledgedBy(answered), this.#acknowledged.get(answered.peer) ?? 0);
      this.#acknowledged.set(answered.peer, index);
    }
  }

  #checkTerm({ before, after: { currentTerm: term, role } }: Step): Verdict {
    const from = before.currentTerm;
    if (role !== 'follower' || term <= Math.max(from, this.#highestTerm)) return null;
    return ['roleChanged', { old: before.role, from, role, term }];
  }

  #checkVote({ after: { currentTerm: term, votedFor }, handled }: Step): Verdict {
    const { votes } = this.#elections;
    const isGrant = handled?.method === 'requestVote' && handled.reply.voteGranted;
    const vote = isGrant && handled.args.term === term ? handled.peer : votedFor;
    if (vote === null) {
      const first = votes.of(this.#id, term);
      return first === undefined ? null : ['voteForgotten', { first, term }];
    }
    const first = votes.cast(this.#id, term, serverName(vote));
    return first === null ? null : ['votedTwice', { first, second: serverName(vote), term }];
  }

  #checkElection({ before, after }: Step): Verdict {
    const term = after.currentTerm;
    if (after.role !== 'leader' || (before.role === 'leader' && before.currentTerm === term)) {
      return null;
    }
    const { servers, leaders } = this.#elections;
    const votes = 1 + this.#voters.size;
    if (!isMajority(votes, servers)) {
      const voters = [this.#id, ...this.#voters.keys()].map(serverName).join(', ');
      return [
        this.#hasOldVote ? 'oldVotesCounted' : 'leaderWithoutMajority',
        { votes, term, voters },
      ];
    }
    const other = leaders.get(term) ?? this.#id;
    leaders.set(term, this.#id);
    return other === this.#id ? null : ['twoLeaders', { other: serverName(other), term }];
  }

  #checkSenders({ sent }: Step): Verdict {
    const { leaders } = this.#elections;
    const wrong = sent.find(
      ({ method, args }) => method !== 'requestVote' && leaders.get(args.term) !== this.#id,
    );
    return wrong ? ['sentByNonLeader', { method: wrong.method, term: wrong.args.term }] : null;
  }

  #checkMatchIndex({ before, after, answered }: Step): Verdict {
    if (after.role !== 'leader') return null;
    const limitOf = (peer: number): number => this.#acknowledged.get(peer) ?? 0;
    const peer = after.matchIndex.findIndex((index, id) => id !== this.#id && index > limitOf(id));
    if (peer === -1) return null;
    const details = { peer, index: after.matchIndex[peer]!, limit: limitOf(peer) };
    if (before.role !== 'leader') return ['matchIndexKept', details];
    const seen = answered?.reply.term ?? 0;
    if (seen > this.#term)
      return ['higherTermIgnored', { seen, term: this.#term, role: after.role }];
    const old = answered?.args.term ?? this.#term;
    return old < this.#term
      ? ['oldReplyUsed', { ...details, old }]
      : ['matchIndexTooHigh', details];
  }

  #checkCommit({ after }: Step): Verdict {
    const index = after.commitIndex;
    if (after.role !== 'leader' || index <= this.#highestCommit) return null;
    const mistake = this.#commitMistake(after, index);
    return mistake === null ? null : [mistake, { index, term: after.currentTerm }];
  }

  #commitMistake(state: State, index: number): ReturnType<typeof commitMistake> {
    return commitMistake({
      leaderTerm: state.currentTerm,
      entryTerm: termAt(state, index) ?? state.currentTerm,
      holders: 1 + [...this.#acknowledged.values()].filter(last => last >= index).length,
      servers: this.#elections.servers,
    });
  }
}

/** Returns the index up to which a reply confirms the peer's log, or 0. */
function acknowledgedBy({ method, args, reply }: Exchange): number {
  if (method === 'appendEntries')
    return reply.success ? args.prevLogIndex + args.entries.length : 0;
  return method === 'installSnapshot' && reply.term <= args.term ? args.lastIncludedIndex : 0;
}
