// The deployments of a run, and a record of the times at which the platform failed them.

import { REPLICAS_MAX } from '../../faults/server-plan.ts';
import type { Endpoint } from '../../host/calls/connection.ts';
import { Prng } from '../../time/prng.ts';
import type { RunContext } from '../context.ts';
import { BackupVolume } from './backup-volume.ts';
import { Deployment } from './deployment.ts';
import { drawValues, type Values } from './values.ts';

/** `network`: running members may be out of reach. `backups`: the location may be unreadable or unwritable. */
type Outage = 'network' | 'backups';

export class Platform {
  readonly context: RunContext;
  readonly backups: BackupVolume;
  readonly deployments: Deployment[] = [];
  /** The deployment that the faults strike, and that has to become healthy. */
  readonly main: Deployment;
  onOpened: (endpoint: Endpoint) => void = () => {};
  readonly #outages: { readonly kind: Outage; readonly fromMs: number; toMs: number }[] = [];

  constructor(context: RunContext) {
    this.context = context;
    this.backups = new BackupVolume(context);
    this.main = this.install(
      'prod',
      drawValues(Prng.stream(context.seed, 'values'), context.plan, 'prod'),
    );
  }

  install(namespace: string, values: Values): Deployment {
    const { context, backups } = this;
    const firstNode = 1 + REPLICAS_MAX * this.deployments.length;
    const onOpened = (endpoint: Endpoint) => this.onOpened(endpoint);
    const deployment = new Deployment({ context, backups, namespace, firstNode, onOpened }, values);
    this.deployments.push(deployment);
    return deployment;
  }

  /** Records an outage that lasts until the promise resolves. */
  async outage(kind: Outage, lasts: Promise<unknown>): Promise<void> {
    const { world } = this.context;
    const outage = { kind, fromMs: world.nowMs, toMs: Number.POSITIVE_INFINITY };
    this.#outages.push(outage);
    await lasts;
    outage.toMs = world.nowMs;
  }

  hadOutage(kind: Outage, fromMs: number, toMs: number = this.context.world.nowMs): boolean {
    return this.#outages.some(one => one.kind === kind && one.fromMs <= toMs && one.toMs >= fromMs);
  }
}
