// A node's health, for liveness and readiness probes, and the verdict on its cluster.

import { nodeLabel } from '../../../core/base/node-label.ts';
import { leaderProblem } from '../../../core/engine/driver/leader-link.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { InstanceInfo, NodeMembership, NodeReport } from '../../../core/replica/replica.ts';
import type { ClusterHealth, Problem, Verdict } from '../../../shared/health/report.ts';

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
   * Problems that need an operator although the node works: diverged state, failing backups or checkpoints, or a
   * schedule that does not run. Omitted if there are none. `problems` has these and those of the other nodes.
   */
  readonly alarms?: readonly string[];
}

/**
 * A node's health, with the verdict and the problems of the whole cluster. These two properties are computed when they are
 * read, and are not enumerable: a probe does not pay for them, and a route that publishes health() does not reveal the
 * errors of jobs.
 */
export interface HealthWithVerdict extends Health {
  /** The health of the whole cluster, as the console and `kontiki status` show it. */
  readonly verdict: ClusterHealth;
  /** The problems of the whole cluster and its jobs, the worst first. A healthy cluster may have warnings. */
  readonly problems: readonly Problem[];
}

export function withVerdict(health: Health, compute: () => Verdict): HealthWithVerdict {
  let known: Verdict | undefined;
  const verdict = (): Verdict => (known ??= compute());
  return Object.defineProperties(health as HealthWithVerdict, {
    verdict: { get: () => verdict().health },
    problems: { get: () => verdict().problems },
  });
}

export function healthOf(
  report: NodeReport,
  otherAlarms: readonly string[],
  instances: () => readonly InstanceInfo[],
  refusal: string | null = null,
): Health {
  const isLive = report.state === 'running' || report.state === 'new';
  const problem =
    isLive && refusal !== null
      ? `the node serves no calls, because ${refusal}`
      : problemOf(report, id => nodeLabel(id, instances().find(one => one.id === id)?.name));
  const alarms = [...(report.alarms ?? []), ...otherAlarms];
  return { isLive, isReady: problem === null, problem, ...(alarms.length > 0 && { alarms }) };
}

/**
 * Keeps a node with automatic membership unready after its start, until the cluster has recorded its list and finished
 * the pending removals, and while its bucket refuses it. A rollout that went on could cost the quorum or the backups.
 */
export class RolloutGate {
  #hasPassed = false;

  apply(health: Health, { declared }: NodeMembership, bucketWait: string | null): Health {
    if (this.#hasPassed || declared === undefined || !health.isReady) return health;
    const problem = declared.rolloutWait ?? bucketWait;
    this.#hasPassed = problem === null;
    return { ...health, isReady: problem === null, problem };
  }
}

function problemOf(report: NodeReport, labelOf: (id: number) => string): string | null {
  const { state, error, waitsFor, isComing, isBehind, isSilent, raft, stalled, links } = report;
  if (error !== null) return `the node has failed: ${error.message}`;
  if (state !== 'running') return `the node is ${state}`;
  if (isSilent) return "the node's thread is not responding";
  // The leader serves this standby through the checkpoint store.
  if (report.isStandby && raft.leader !== NO_NODE) return null;
  if (waitsFor !== null) return `the node is waiting to join a cluster: ${waitsFor}`;
  if (isComing) return 'the node is catching up before it becomes a full member';
  if (stalled) return 'the disk is not responding';
  // A leader that can reach this node but gets no replies continues without it, and never receives its proposals.
  const problem = leaderProblem(raft.id, raft.leader, links, labelOf);
  return problem ?? (isBehind ? 'the node is catching up with the others' : null);
}
