// One release of the chart: a StatefulSet with `podManagementPolicy: Parallel`, whose volumes are kept.

import type { ServerConfig } from '../../../../etcd/server/config/config.ts';
import { REPLICAS_MAX } from '../../faults/server-plan.ts';
import type { Endpoint } from '../../host/calls/connection.ts';
import type { RunContext } from '../context.ts';
import type { BackupVolume } from './backup-volume.ts';
import { type LogLine, Pod } from './pod.ts';
import { ordinals, type Values } from './values.ts';

const SYNC_MS = 250;

export interface DeploymentParts {
  readonly context: RunContext;
  readonly backups: BackupVolume;
  readonly namespace: string;
  /** The number of the first pod. */
  readonly firstNode: number;
  onOpened(endpoint: Endpoint): void;
}

export class Deployment {
  readonly context: RunContext;
  readonly backups: BackupVolume;
  readonly namespace: string;
  readonly onOpened: DeploymentParts['onOpened'];
  /** Every ordinal, also those that have only a volume. */
  readonly slots: readonly Pod[];
  /** Assigning new values starts a rolling update. */
  values: Values;
  /** A rolling update leaves the pods below this ordinal alone. */
  partition = 0;
  /** The hook of `bootstrapOnce` has run. */
  hasBootstrapped = false;
  /** The warnings in all logs, and the output of the operator's commands. A recovery's report is the field `loss`. */
  readonly warnings: LogLine[] = [];
  /** Lets an oracle observe a pod's process before it ends. */
  beforeKill: ((pod: Pod) => void) | null = null;

  constructor(parts: DeploymentParts, values: Values) {
    this.context = parts.context;
    this.backups = parts.backups;
    this.namespace = parts.namespace;
    this.onOpened = parts.onOpened;
    this.values = values;
    this.slots = ordinals(REPLICAS_MAX).map(i => new Pod(this, i, parts.firstNode + i));
    this.#syncLater();
  }

  /** The pods that exist or are about to. */
  get pods(): Pod[] {
    return this.slots.filter(pod => pod.values !== null || pod.ordinal < this.values.replicas);
  }

  get isRolledOut(): boolean {
    return this.pods.every(pod => pod.values === this.values && pod.isReady);
  }

  /** The pod that leads in the highest term. */
  get leader(): Pod | undefined {
    const leaders = this.slots.filter(({ member }) => member?.driver.isLeader);
    return leaders.sort((a, b) => b.member!.driver.term - a.member!.driver.term)[0];
  }

  /** Starts a rolling update. Deleted pods get the settings at once. */
  configure(changes: Partial<ServerConfig>): void {
    this.values = { ...this.values, config: { ...this.values.config, ...changes } };
  }

  resize(replicas: number): void {
    if (replicas !== this.values.replicas) this.values = { ...this.values, replicas };
  }

  #syncLater(): void {
    const { world, control } = this.context;
    world.after(SYNC_MS * 1000, 'check', control, () => {
      this.#sync();
      if (this.pods.length > 0) this.#syncLater();
    });
  }

  #sync(): void {
    const { values } = this;
    for (const pod of this.pods) {
      if (pod.ordinal < values.replicas) pod.values ??= values;
      else if (!pod.isTerminating) void pod.delete();
      pod.supervise();
    }
    this.hasBootstrapped ||= this.isRolledOut;
    for (const pod of this.slots.slice(this.partition, values.replicas).reverse()) {
      if (pod.values !== values && !pod.isTerminating && pod.holds === 0) void pod.delete();
      if (!pod.isReady) return;
    }
  }
}
