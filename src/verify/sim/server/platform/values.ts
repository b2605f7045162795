// The settings of a deployment, and the configuration that a pod gets from them. The chart's values are the most
// likely ones, with intervals shortened to the length of a run.

import {
  type BackupConfig,
  CONFIG_DEFAULTS,
  type JwtKeys,
  type ServerConfig,
} from '../../../../etcd/server/config/config.ts';
import type { Prng } from '../../time/prng.ts';
import type { Plan } from '../../types.ts';

export const DATA_MOUNT = '/data';
export const BACKUP_MOUNT = '/backups';
export const PASSWORD_FILE = '/root-password';
export const ROOT_PASSWORD = 'the root password';

export interface Values {
  /** The pods are named after it. */
  readonly release: string;
  readonly replicas: number;
  /** Once the cluster has started, the pods refuse to start an empty one. */
  readonly bootstrapOnce: boolean;
  /** The configuration of all members, apart from names and addresses. */
  readonly config: ServerConfig;
}

export function drawValues(random: Prng, plan: Plan, namespace: string): Values {
  const usually = () => random.chance(0.8);
  const config: ServerConfig = {
    ...CONFIG_DEFAULTS,
    dataDir: `${DATA_MOUNT}/kontiki`,
    walDir: usually() ? '' : `${DATA_MOUNT}/wal`,
    memberProof: { secret: `the secret of ${namespace}`, ...(usually() && { scope: namespace }) },
    autoRepair: usually(),
    autoMembers: usually() || plan.classes.includes('resize'),
    rootPasswordFile: random.chance(0.7) ? PASSWORD_FILE : null,
    tokens: { jwt: usually() ? null : jwtKeysOf(namespace), ttlMs: random.pick([20_000, 300_000]) },
    audit: usually()
      ? null
      : { path: `${DATA_MOUNT}/audit`, fileBytesMax: Infinity, olderFilesMax: 0 },
    backup: random.chance(0.9) ? drawBackups(random) : null,
    retention: random.pick([null, { kind: 'time', ms: 30_000 }, { kind: 'revisions', count: 100 }]),
    heartbeatIntervalMs: plan.tickMs * plan.heartbeatTicks,
    electionTimeoutMs: plan.tickMs * plan.electionTicks,
    snapshotCount: plan.snapshotCount,
    snapshotCatchupEntries: plan.trailingEntries,
    watchProgressNotifyIntervalMs: random.pick([5000, 600_000]),
  };
  const replicas = plan.nodes;
  return { release: 'kontiki', replicas, bootstrapOnce: random.chance(0.6), config };
}

function jwtKeysOf(namespace: string): JwtKeys {
  return { algorithm: 'HS256', signingKey: { namespace }, verifyingKey: { namespace } };
}

function drawBackups(random: Prng): BackupConfig {
  const ms = random.pick([5000, 10_000, 10_000, 20_000, 3_600_000]);
  return {
    dir: BACKUP_MOUNT,
    restores: random.chance(0.9),
    choices: {},
    schedule: random.chance(0.5)
      ? { kind: 'interval', ms }
      : { kind: 'cron', expression: `every ${ms}`, timeZone: 'UTC' },
    keep: random.pick([1, 2, 3, 5]),
    command: random.chance(0.2) ? 'upload' : null,
    commandTimeoutMs: 60_000,
  };
}

export function ordinals(replicas: number): number[] {
  return Array.from({ length: replicas }, (_, i) => i);
}

/** The ordinal of the pod at a peer address. */
export function ordinalAt(address: string): number {
  return Number(/-(\d+)\./.exec(address)?.[1]);
}

export function podConfig(values: Values, namespace: string, ordinal: number): ServerConfig {
  const nameOf = (i: number) => `${values.release}-${i}`;
  const urlOf = (i: number, port: number) => `http://${nameOf(i)}.${namespace}:${port}`;
  return {
    ...values.config,
    name: nameOf(ordinal),
    listenClientUrls: [urlOf(ordinal, 2379)],
    advertiseClientUrls: [urlOf(ordinal, 2379)],
    listenPeerUrls: [urlOf(ordinal, 2380)],
    initialAdvertisePeerUrls: [urlOf(ordinal, 2380)],
    initialCluster: ordinals(values.replicas)
      .map(i => `${nameOf(i)}=${urlOf(i, 2380)}`)
      .join(),
  };
}
