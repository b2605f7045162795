// A node's health, in terms of liveness and readiness probes.

import { nodeLabel } from '../../base/node-label.ts';
import { leaderProblem } from '../../replica/driver/leader-link.ts';
import type { InstanceInfo, NodeReport } from '../../replica/replica.ts';

export interface Health {
  /** False if the node has stopped; only a restart of the process brings it back. */
  readonly isLive: boolean;
  /**
   * Whether the node can serve calls now, so that a rolling restart may move on to the next node. While false, this
   * node does not count towards a quorum, and requests should go elsewhere.
   */
  readonly isReady: boolean;
  /** The reason why the node is not ready; null if it is ready. */
  readonly problem: string | null;
  /**
   * Problems that need an operator although the node works: diverged state (docs/operate/divergence.md), or a schedule
   * that does not run (docs/guide/schedules.md). Omitted if there are none.
   */
  readonly alarms?: readonly string[];
}

export function healthOf(
  report: NodeReport,
  otherAlarms: readonly string[],
  instances: () => readonly InstanceInfo[],
): Health {
  const isLive = report.state === 'running' || report.state === 'new';
  const problem = problemOf(report, id =>
    nodeLabel(id, instances().find(one => one.id === id)?.name),
  );
  const alarms = [...(report.alarms ?? []), ...otherAlarms];
  return { isLive, isReady: problem === null, problem, ...(alarms.length > 0 && { alarms }) };
}

function problemOf(report: NodeReport, labelOf: (id: number) => string): string | null {
  const { state, error, waitsFor, isComing, isBehind, isSilent, raft, stalled, links } = report;
  if (error !== null) return `the node has failed: ${error.message}`;
  if (state !== 'running') return `the node is ${state}`;
  if (isSilent) return "the node's thread is not responding";
  if (waitsFor !== null) return `the node is waiting to join a cluster: ${waitsFor}`;
  if (isComing) return 'the node is catching up before it becomes a full member';
  if (stalled) return 'the disk is not responding';
  // A leader that can reach this node but gets no replies continues without it, and never receives its proposals.
  const problem = leaderProblem(raft.id, raft.leader, links, labelOf);
  return problem ?? (isBehind ? 'the node is catching up with the others' : null);
}
