// Whether a node does its work, in the words of the probes of orchestrators.

import { leaderProblem } from '../../replica/driver/leader-link.ts';
import type { NodeReport } from '../../replica/replica.ts';

export interface Health {
  /** False: the node has ended, and only a new start of the process brings it back. */
  readonly isLive: boolean;
  /**
   * Whether calls can be answered now, and the next node may be restarted: while it is false, this one counts
   * for no majority, and requests are better sent elsewhere.
   */
  readonly isReady: boolean;
  /** Why it is not ready. */
  readonly problem: string | null;
  /** What a person has to look at although this node works (docs/operate/divergence.md); left out when there is nothing. */
  readonly alarms?: readonly string[];
}

export function healthOf(report: NodeReport): Health {
  const isLive = report.state === 'running' || report.state === 'new';
  const problem = problemOf(report);
  const { alarms = [] } = report;
  return { isLive, isReady: problem === null, problem, ...(alarms.length > 0 && { alarms }) };
}

function problemOf(report: NodeReport): string | null {
  const { state, error, waitsFor, isComing, isBehind, isSilent, raft, stalled, links } = report;
  if (error !== null) return `the node has failed: ${error.message}`;
  if (state !== 'running') return `the node is ${state}`;
  if (isSilent) return "the node's thread stands still";
  if (waitsFor !== null) return `the node waits for its place in a cluster: ${waitsFor}`;
  if (isComing) return 'the node catches up before it takes its place';
  if (stalled) return 'the disk does not answer';
  // A leader that is heard, but gets no answer, does without this node, and without its callers' commands.
  const problem = leaderProblem(raft.id, raft.leader, links);
  return problem ?? (isBehind ? 'the node catches up with the others' : null);
}
