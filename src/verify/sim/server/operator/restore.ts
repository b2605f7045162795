// Restores a backup as docs/operate/backup.md describes: at an empty start, or with `kontiki snapshot restore`.

import { adviceIn } from '../../../../core/base/advice/advice.ts';
import { join } from '../../../../core/base/path.ts';
import { restoreSnapshot } from '../../../../etcd/server/backup/restore.ts';
import { REVISION_BUMP } from '../../../../etcd/server/backup/restored-revision.ts';
import { withSnapshot } from '../../../../etcd/server/backup/snapshot-file.ts';
import { initialCluster } from '../../../../etcd/server/config/config.ts';
import type { Pod } from '../platform/pod.ts';
import { BACKUP_MOUNT } from '../platform/values.ts';
import { announceLoss, moveDataAway, onVolume, restart, runCommand } from './maintenance.ts';
import { ownBackups } from './observations.ts';
import type { Task } from './task.ts';

/**
 * Restores the cluster from a backup, at the start or by hand. Without a backup, the members start empty, and say what else
 * they need.
 */
export function restoreBackup(task: Task): Promise<boolean> {
  const { deployment, random } = task;
  const isAutomatic = deployment.values.config.backup?.restores && random.chance(0.5);
  return isAutomatic || ownBackups(deployment).length === 0
    ? restoreAtStart(task)
    : restoreByHand(task);
}

export function restoreAtStart({ deployment }: Pick<Task, 'deployment'>): Promise<boolean> {
  const { pods, values } = deployment;
  const { backup } = values.config;
  return restart(pods, () => {
    moveDataAway(pods);
    deployment.configure({ recoverFrom: null, backup: backup && { ...backup, restores: true } });
  });
}

function restoreByHand({ deployment, random }: Task): Promise<boolean> {
  const { pods } = deployment;
  return restart(pods, async () => {
    const { name } = ownBackups(deployment).at(-1)!;
    moveDataAway(pods);
    deployment.configure({ recoverFrom: null, initialClusterToken: `restore-${random.u32()}` });
    for (const pod of deployment.pods) {
      pod.values = deployment.values;
      await restoreMember(pod, name);
    }
    deployment.context.judge.mark('operator.snapshotRestore');
  });
}

export async function restoreMember(pod: Pod, name: string): Promise<void> {
  const { dataDir, walDir } = pod.config;
  const settings = {
    dataDir,
    walDir,
    cluster: initialCluster(pod.config),
    bumpRevision: REVISION_BUMP,
    skipHashCheck: false,
    dropPermissions: false,
  };
  const error = await runCommand(pod, host => {
    const pause = () => new Promise<void>(resolve => host.clock.endOfTurn(resolve));
    return withSnapshot(host, join(BACKUP_MOUNT, name), file =>
      restoreSnapshot(host, file, settings, pause),
    );
  });
  const unfinished = adviceIn(error).find(one => one.action === 'repeatRestore');
  if (unfinished === undefined)
    return announceLoss(pod, 'kontiki snapshot restore', `the writes after ${name}`);
  pod.volume.files.rmSync(onVolume(unfinished.directory));
  return restoreMember(pod, name);
}
