// Checks at the start of an instance for set-ups that would lose state or run jobs twice without any error.

import { existsSync } from 'node:fs';
import { checkBoolean, invalid } from '../../../core/base/check-options.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { plainValue, switchValue } from '../../../core/base/variables.ts';
import { TimeLimit } from '../../node/backups/time-limit.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { probeHardLinks } from '../../stores/system-backup-directory.ts';
import { NoHardLinksError } from '../../stores/system-hard-links.ts';
import type { InstanceOptions } from '../base/options.ts';
import { LOCAL_SOURCES } from './system-local-instances.ts';

const PROBE_MS_MAX = 5000;
/** Hosted platforms, by a variable that each sets. */
const PLATFORMS = {
  DYNO: 'Heroku',
  K_SERVICE: 'Cloud Run or Knative',
  GAE_INSTANCE: 'App Engine',
  ECS_CONTAINER_METADATA_URI_V4: 'Amazon ECS',
  AWS_LAMBDA_FUNCTION_NAME: 'AWS Lambda',
  CONTAINER_APP_NAME: 'Azure Container Apps',
  WEBSITE_INSTANCE_ID: 'Azure App Service',
  FLY_MACHINE_ID: 'Fly.io',
  RENDER_INSTANCE_ID: 'Render',
  RAILWAY_REPLICA_ID: 'Railway',
  CF_INSTANCE_GUID: 'Cloud Foundry',
  NOMAD_ALLOC_ID: 'Nomad',
  KUBERNETES_SERVICE_HOST: 'Kubernetes',
};

/** Throws INVALID_OPTION for a store that can never work. One that is down or hangs does not prevent the start. */
export async function checkStoreCanWork(
  store: CheckpointStore,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const limit = new TimeLimit(systemClock, PROBE_MS_MAX, signal);
  try {
    await limit.race(probeHardLinks(store));
  } catch (error) {
    if (error instanceof NoHardLinksError) throw invalid(`checkpoint.store: ${error.message}.`);
  } finally {
    limit.end();
  }
}

/** Throws INVALID_OPTION for localInstances() without a store where other replicas may run. */
export function checkLocalSource(
  { instances, checkpoint }: Pick<InstanceOptions<AnyStateMachine>, 'instances' | 'checkpoint'>,
  env: NodeJS.ProcessEnv = process.env,
  isContainer: () => boolean = hasContainerFile,
): void {
  if (checkpoint !== undefined || !LOCAL_SOURCES.has(instances)) return;
  const place = deployedPlace(env, isContainer);
  const needed = hostedPlatform(env) === null ? true : 'force';
  if (place === null || [needed, 'force'].includes(oneMachineValue(env) ?? false)) return;
  throw invalid(
    `localInstances() finds only the processes of one machine or container, and this process runs ${place}. With several replicas, also during a release, each would run every job and grant every lock. Use dnsInstances(), or a shared checkpoint store (docs/guide/stores.md). If all processes run right here, set KONTIKI_ONE_MACHINE=${needed}.`,
  );
}

/** The value of KONTIKI_ONE_MACHINE. A hosted platform needs `force`, because `true` is often left over from a laptop. */
export function oneMachineValue(
  env: Readonly<Record<string, string | undefined>>,
): boolean | 'force' | undefined {
  const value = env['KONTIKI_ONE_MACHINE'];
  if (plainValue(value ?? '').toLowerCase() === 'force') return 'force';
  return switchValue('KONTIKI_ONE_MACHINE', value);
}

/** The warning for `anyReplicaCount` without a store. Null for any other set-up. */
export function setUpWarning({
  checkpoint,
  anyReplicaCount,
}: Pick<InstanceOptions<AnyStateMachine>, 'checkpoint' | 'anyReplicaCount'>): string | null {
  if (checkpoint !== undefined || anyReplicaCount !== true) return null;
  return 'anyReplicaCount without a store takes a refused connection for a crash. A firewall or service mesh that refuses connections then causes a split brain: jobs run twice, and a lock has two holders. Use a checkpoint store: docs/guide/stores.md';
}

/** Development and CI often run in containers or on Kubernetes too, and are no reason to refuse. */
function deployedPlace(env: NodeJS.ProcessEnv, isContainer: () => boolean): string | null {
  const { NODE_ENV = '', CI } = env;
  const isProduction = NODE_ENV === 'production';
  if (!isProduction && (CI || ['test', 'development'].includes(NODE_ENV))) return null;
  const platform = hostedPlatform(env);
  if (platform !== null) return `on ${platform}`;
  return isProduction && isContainer() ? 'in a container' : null;
}

export function hostedPlatform(env: Readonly<Record<string, string | undefined>>): string | null {
  return Object.entries(PLATFORMS).find(([variable]) => env[variable])?.[1] ?? null;
}

/**
 * Whether NODE_ENV begins with `dev`, `test` or `local`. Any other NODE_ENV is a deployment: `staging`, and none at all, as
 * on a plain virtual machine.
 */
export function isDevelopment(env: Readonly<Record<string, string | undefined>>): boolean {
  return /^(dev|test|local)/i.test(plainValue(env['NODE_ENV'] ?? ''));
}

/** Whether a deployment would lose its state with its last process, although nobody has chosen that. */
export function forgetsUnasked(
  {
    checkpoint,
    role,
    inMemory,
  }: Pick<InstanceOptions<AnyStateMachine>, 'checkpoint' | 'role'> & {
    readonly inMemory?: boolean | undefined;
  },
  env: NodeJS.ProcessEnv = process.env,
): boolean {
  checkBoolean('inMemory', inMemory);
  // A client can't see whether its cluster has a store.
  if (checkpoint !== undefined || role === 'client') return false;
  const isChosen = inMemory ?? switchValue('KONTIKI_IN_MEMORY', env['KONTIKI_IN_MEMORY']);
  return !(isChosen ?? (isDevelopment(env) && hostedPlatform(env) === null));
}

/**
 * The error for state that a node with neither a store nor a disk would lose.
 * @param what The state that would be lost, such as `a map`.
 */
export function forgottenStateError(what: string): Error {
  return invalid(
    `${what} would be lost when the last process stops, because this node has neither a store nor a disk. Set KONTIKI_STORE to a postgres:// URL or a directory that all replicas share (with createNode(): the option \`checkpoint\`). Beside running processes without peers, also set KONTIKI_PEERS to the directory that they have logged. To accept the loss, as in development, set KONTIKI_IN_MEMORY=true. See docs/guide/join.md#in-production`,
  );
}

export function hasContainerFile(): boolean {
  try {
    return ['/.dockerenv', '/run/.containerenv'].some(existsSync);
  } catch {
    // The runtime's permission model forbids the check.
    return false;
  }
}
