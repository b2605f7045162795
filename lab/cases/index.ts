// The small cases of each part. They call the skeleton's handlers, so only a student's Raft runs them.

import type { RaftPart } from '../cluster/server.ts';
import type { SmallCase } from './case-lab.ts';
import { replyCases } from './replies.ts';
import { requestCases } from './requests.ts';
import { timerCases } from './timers.ts';

export interface CaseSet {
  readonly part: RaftPart;
  readonly name: string;
  /** A scenario in which the Raft sends each kind of request of this part, which shows the fields that it adds. */
  readonly sample: string;
}

export const CASE_SETS: readonly CaseSet[] = [
  { part: '2A', name: 'election-cases', sample: 'isolated-leader' },
  { part: '2B', name: 'replication-cases', sample: 'longer-older-log' },
  { part: '2C', name: 'persistence-cases', sample: 'longer-older-log' },
  { part: '2D', name: 'snapshot-cases', sample: 'late-snapshot' },
];

/** Smallest first. */
export function casesOf(part: RaftPart): SmallCase[] {
  return [...requestCases(part), ...replyCases(part), ...timerCases(part)].sort(
    (a, b) => a.size - b.size,
  );
}
