// The part of a node that reports its health, from the problems of the other parts.

import type { LocalProblem, ServiceStatus } from '../../../core/base/member-status.ts';
import type { NodeId, Term } from '../../../core/engine/raft/types.ts';
import type { ClusterReport } from '../../../shared/health/report.ts';
import { type HealthWithVerdict, healthOf, RolloutGate, withVerdict } from '../observed/health.ts';
import { LeaderListeners } from '../observed/leader-listeners.ts';
import type { Meter } from '../observed/meter.ts';
import { NodeMonitor } from '../observed/node-monitor.ts';
import type { Backups } from './backups.ts';
import type { Coordination } from './coordination.ts';
import type { NodePart, PartInputs } from './part.ts';

interface Inputs extends PartInputs {
  readonly meter: Meter;
  readonly backups: Pick<Backups, 'timed' | 'accessCheck'>;
  readonly coordination: Pick<Coordination, 'schedules' | 'applicationPort'>;
  readonly sources: readonly ({ readonly problems: readonly LocalProblem[] } | null | undefined)[];
  /** The reason why the node serves no calls, if there is one. */
  refusal(): string | null | undefined;
}

export class Monitoring implements NodePart {
  readonly leaderListeners: LeaderListeners;
  readonly #monitor: NodeMonitor;
  readonly #rollout = new RolloutGate();
  readonly #inputs: Inputs;

  constructor(inputs: Inputs) {
    this.#inputs = inputs;
    const { schedules, applicationPort } = inputs.coordination;
    this.leaderListeners = new LeaderListeners(inputs.clock, inputs.log);
    this.#monitor = new NodeMonitor({
      ...inputs,
      jobProblems: () => schedules.problems.all(),
      application: () => applicationPort.application?.reporter,
      serviceStatus: () => this.serviceStatus(),
    });
  }

  begin(): void {
    this.#monitor.cluster.start();
  }

  leaderChanged(leader: NodeId, term: Term): void {
    this.#inputs.meter.leaderChanged(leader, term);
    this.#monitor.leaderChanged(leader);
    this.leaderListeners.notify(leader, term);
  }

  stop(): void {
    this.#monitor.cluster.stop();
  }

  kill(): void {
    this.stop();
  }

  clusterReport(): ClusterReport {
    return this.#monitor.cluster.report();
  }

  health(): HealthWithVerdict {
    const { replica, coordination, backups, refusal } = this.#inputs;
    const alarms = this.serviceStatus().problems.map(({ detail }) => detail);
    const instances = () => replica.membership.instances ?? [];
    const own = healthOf(
      replica.report(),
      [...coordination.schedules.alarms, ...alarms],
      instances,
      refusal(),
    );
    const bucketWait = backups.accessCheck?.rolloutWait ?? null;
    const gated = this.#rollout.apply(own, replica.membership, bucketWait);
    return withVerdict(gated, () => this.#monitor.cluster.report('none'));
  }

  serviceStatus(): ServiceStatus {
    const { machine, sources, backups, coordination } = this.#inputs;
    const { application } = coordination.applicationPort;
    // The statements of `kontiki run` are not the application's.
    const statements = application === null && machine.state.description.sqlUsage?.statements();
    return {
      problems: [...sources, application].flatMap(one => one?.problems ?? []),
      lastBackupAt: backups.timed?.status.lastBackupAt ?? null,
      ...(statements && { statements }),
    };
  }
}
