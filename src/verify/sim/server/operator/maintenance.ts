// The operator's basic steps: restarts, settings, data directories and commands.

import { KontikiError } from '../../../../core/base/errors.ts';
import type { LineageChoices } from '../../../../core/members/lineage.ts';
import { ConfigError } from '../../../../etcd/server/config/config.ts';
import type { ServerHost } from '../../../../etcd/server/startup/host.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';
import { DATA_MOUNT } from '../platform/values.ts';

/** Stops the pods, does the work, and lets them start with the deployment's current values. False without pods. */
export async function restart(
  pods: readonly Pod[],
  work: () => unknown = () => {},
): Promise<boolean> {
  for (const pod of pods) pod.holds += 1;
  await Promise.all(pods.map(pod => pod.delete()));
  await work();
  for (const pod of pods) {
    pod.holds -= 1;
    pod.values = null;
    pod.failure = null;
  }
  return pods.length > 0;
}

/** The path on a pod's volume of a path in its container. */
export function onVolume(path: string): string {
  return path.slice(DATA_MOUNT.length);
}

export function moveDataAway(pods: readonly Pod[]): void {
  for (const { volume, config, deployment, name } of pods) {
    deployment.context.log('operator', `moves the data of ${name} away`);
    volume.files.rmSync(onVolume(config.dataDir));
  }
}

export function restartEmpty(pods: readonly Pod[]): Promise<boolean> {
  return restart(pods, () => moveDataAway(pods));
}

export function choose(deployment: Deployment, choices: LineageChoices): void {
  const backup = deployment.values.config.backup!;
  deployment.configure({ backup: { ...backup, choices: { ...backup.choices, ...choices } } });
}

export function ignoredBy({ values }: Deployment): readonly number[] {
  return values.config.backup?.choices.ignoredClusters ?? [];
}

/** Runs a command on a stopped pod, again if it is killed. Resolves to the error that it reports, or to null. */
export async function runCommand(
  pod: Pod,
  command: (host: ServerHost) => Promise<unknown>,
): Promise<Error | null> {
  try {
    while ((await pod.exec(host => command(host).then(() => true))) === undefined);
    return null;
  } catch (error) {
    const isReported =
      error instanceof ConfigError || (error instanceof KontikiError && error.code !== 'INTERNAL');
    if (!isReported) throw error;
    pod.deployment.context.log(pod.name, `the command fails: ${error.message}`);
    return error;
  }
}

/** Records the output of a command that announces a loss. */
export function announceLoss({ deployment, name }: Pod, message: string, loss: string): void {
  const { world, log } = deployment.context;
  deployment.warnings.push({ timeMs: world.nowMs, level: 'warn', message, fields: { loss } });
  log(name, `${message}: ${JSON.stringify(loss)}`);
}
