// The invariants of a replica's state, and of the transition between two consecutive states. Tests and the simulator
// check both after each step. Each function returns descriptions of the violated invariants.

import { isMember } from './quorum.ts';
import type { RaftReport } from './report.ts';
import { NO_NODE } from './types.ts';

/** No check reads `lacksState`, so a caller that builds its own report may omit it. */
type Report = Omit<RaftReport, 'lacksState'>;
type Fact = readonly [holds: boolean, fact: string];

/** The invariants that this state violates; empty if there are none. */
export function checkState(r: Report): string[] {
  const facts: Fact[] = [
    [r.compacted.index <= r.snapshotIndex, 'the log starts at or before its snapshot'],
    [r.snapshotIndex <= r.commitIndex, 'a snapshot holds committed entries only'],
    [r.appliedIndex <= r.commitIndex, 'only committed entries are applied'],
    [r.commitIndex <= r.last.index, 'a committed entry is in the log'],
    [r.stableIndex <= r.last.index, 'a durable entry is in the log'],
    [r.last.term <= r.currentTerm, 'no entry is newer than the term'],
    // A joining node has no configuration until its log brings one.
    [r.config.voters.length > 0 || r.last.index === 0, 'somebody can vote'],
    [r.configIndex <= r.last.index, 'the configuration in force is in the log'],
    [isDisjoint(r.config.voters, r.config.learners), 'nobody is voter and learner at once'],
    [r.role !== 'leader' || r.leader === r.id, 'a leader knows itself as the leader'],
    [r.role !== 'candidate' || r.votedFor === r.id, 'a candidate votes for itself'],
    [r.uncommittedBytes >= 0, 'uncommitted bytes are counted once'],
    ...progressFacts(r),
  ];
  return broken(facts);
}

/** The invariants violated between a state and the next one, without a restart in between. */
export function checkTransition(was: Report, now: Report): string[] {
  const sameTerm = was.currentTerm === now.currentTerm;
  const facts: Fact[] = [
    [now.currentTerm >= was.currentTerm, 'currentTerm never decreases'],
    [now.commitIndex >= was.commitIndex, 'commitIndex never decreases'],
    [now.appliedIndex >= was.appliedIndex, 'appliedIndex never decreases'],
    [now.compacted.index >= was.compacted.index, 'what is compacted stays so'],
    [
      !sameTerm || was.votedFor === NO_NODE || now.votedFor === was.votedFor,
      'a vote is given once a term (§5.2)',
    ],
    [
      !sameTerm || was.role !== 'leader' || now.last.index >= was.last.index,
      'a leader never deletes entries of its log (Figure 3)',
    ],
    [
      !sameTerm || was.role !== 'leader' || now.role === 'leader' || now.role === 'follower',
      'a leader of a term never becomes its candidate',
    ],
    ...matchFacts(was, now),
  ];
  return broken(facts);
}

function progressFacts({ progress, last, config }: Report): Fact[] {
  return [
    [progress.every(p => p.matchIndex < p.nextIndex), 'nextIndex is above matchIndex'],
    [
      progress.every(p => p.matchIndex <= last.index),
      'no matchIndex exceeds the last index of the leader',
    ],
    [progress.every(p => isMember(config, p.id)), 'a node that is sent the log is a member'],
    [progress.every(p => p.inflightBytes >= 0), 'inflight bytes are counted once'],
  ];
}

function matchFacts(was: Report, now: Report): Fact[] {
  if (was.role !== 'leader' || now.role !== 'leader') return [];
  if (was.currentTerm !== now.currentTerm) return [];
  const keeps = now.progress.every(({ id, matchIndex }) => {
    const before = was.progress.find(p => p.id === id);
    return before === undefined || matchIndex >= before.matchIndex;
  });
  return [[keeps, 'matchIndex never decreases within a term']];
}

function isDisjoint(a: readonly number[], b: readonly number[]): boolean {
  return !a.some(x => b.includes(x));
}

function broken(facts: readonly Fact[]): string[] {
  return facts.filter(([holds]) => !holds).map(([, fact]) => fact);
}
