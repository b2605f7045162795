// The procedure for each action that the operator can take here. The others are done by the platform, which restarts
// servers and ends its faults, or concern mistakes that no fault makes.

import { join } from '../../../../core/base/path.ts';
import { memberDir } from '../../../../etcd/server/files/data-dir.ts';
import type { Pod } from '../platform/pod.ts';
import {
  addMember,
  disarmAlarms,
  keepDeclared,
  removeAndAdd,
  removeGoneMember,
  replaceWrongStore,
  shrinkStore,
} from './commands.ts';
import { choose, ignoredBy, moveDataAway, onVolume, restart, restartEmpty } from './maintenance.ts';
import { clusterOf, leaders, mayHaveData, ownBackups, podsOutside } from './observations.ts';
import { recoverByCommand, recoverFromAny } from './recovery.ts';
import { restoreBackup } from './restore.ts';
import type { Procedures, Task } from './task.ts';

const emptyThem = ({ pods }: Task) => restartEmpty(pods);
const emptyIfLed = ({ pod, deployment }: Task) =>
  deployment.leader !== undefined && restartEmpty([pod]);

/** These lose no acknowledged write. */
const REPAIRS: Procedures = {
  useSameList: finishRollout,
  shareBackups: finishRollout,
  restartPeer: ({ deployment }, { node }) =>
    restart(deployment.pods.filter(({ member }) => member?.id === node)),
  restartOtherId: ({ deployment }, { node }) =>
    restart(deployment.pods.filter(pod => pod.member?.id === node && !mayHaveData(pod))),
  autoRepair: ({ deployment, pods, pod }) =>
    !pod.config.autoRepair && restart(pods, () => deployment.configure({ autoRepair: true })),
  unsetRecoverFrom: ({ deployment, pods }) =>
    restart(pods, () => deployment.configure({ recoverFrom: null })),
  addMember,
  addMemberFirst: addMember,
  removeAndAdd,
  compareKeys: replaceWrongStore,
  replaceLostMember: removeGoneMember,
  keepAllMembers: keepDeclared,
  returnAfterRemoval: task => !task.pod.config.autoMembers && emptyThem(task),
  startEmpty: emptyIfLed,
  moveOutvotedData: emptyIfLed,
  removeState: ({ pod, deployment }) =>
    deployment.leader !== undefined && removeFolders(pod, /^db$/),
  deleteSetAside: ({ pod }) => removeFolders(pod, /^damaged-\d+$/),
  shrinkStore,
  disarmAlarm: disarmAlarms,
  async removeDamagedBackup({ deployment }, { file }) {
    deployment.backups.volume.files.rmSync(`/${file}`);
    return true;
  },
};

/** These choose between two clusters, histories or backups. */
const CHOICES: Procedures = {
  rejoinEmpty: emptyThem,
  moveReplacedData: ({ deployment, pod }) =>
    restartEmpty(deployment.pods.filter(one => clusterOf(one) === clusterOf(pod))),
  moveIgnoredData: emptyThem,
  moveDivergedData: emptyThem,
  moveUnlistedData: emptyThem,
  mergeClusters: keepOneCluster,
  chooseCluster: keepOneCluster,
  recoverFromThis: task => recoverByCommand(task, [task.pod]),
  recoverOldCluster: task => recoverByCommand(task, task.pods),
  stopNewCluster: task => keepThisCluster(task, () => {}),
  ignoreOriginals: (task, { clusters }) => keepThisCluster(task, () => ignore(task, clusters)),
  ignoreHistories: (task, { clusters }) => keepThisCluster(task, () => ignore(task, clusters)),
  ignoreSuccessors: (task, { clusters }) => keepThisCluster(task, () => ignore(task, clusters)),
  stopIgnoring(task) {
    const ignoredClusters = ignoredBy(task.deployment).filter(one => one !== clusterOf(task.pod));
    return keepThisCluster(task, () => choose(task.deployment, { ignoredClusters }));
  },
  ignoreForeign: (task, { clusters }) =>
    clusters.length > 0 &&
    restart(task.deployment.pods, () =>
      choose(task.deployment, { ignoredClusters: clusters, restoreFrom: undefined }),
    ),
  restoreFrom: (task, { backup }) => restoreFrom(task, backup),
  unsetRestoreFrom: task => restoreFrom(task, undefined),
  chooseBackup(task) {
    const backup = ownBackups(task.deployment).at(-1);
    return backup !== undefined && restoreFrom(task, backup.name);
  },
};

/** These apply to many situations, so more specific advice comes first. */
const LAST_RESORTS: Procedures = {
  rollOutList: async task => (await finishRollout(task)) || keepDeclared(task),
  joinExisting: ({ pod, deployment }) =>
    deployment.leader !== undefined &&
    restart([pod], () => (pod.overrides = { ...pod.overrides, initialClusterState: 'existing' })),
  recoverFromSurvivor: recoverFromAny,
  rebuildFromLogs: recoverFromAny,
  recoverFromLogs: recoverFromAny,
  recoverFromOther: recoverFromAny,
  inspectSurvivor: recoverFromAny,
  salvageLastCopy: recoverFromAny,
  salvageWithoutLog: recoverFromAny,
  startAsInitial({ pods }) {
    for (const pod of pods) pod.overrides = { ...pod.overrides, initialClusterState: 'new' };
    return restartEmpty(pods);
  },
  supplyData: task => ownBackups(task.deployment).length > 0 && restoreBackup(task),
  allowEmptyOnce: ({ deployment }) =>
    restart(deployment.pods, () => (deployment.hasBootstrapped = false)),
};

/** The operator's procedures, in the order in which it considers them. */
export const PROCEDURES: readonly Procedures[] = [REPAIRS, CHOICES, LAST_RESORTS];

/**
 * Restarts the pods that still have old settings. Kubernetes does not replace the other pods while one is not ready
 * (docs/reference/helm.md).
 */
export function finishRollout({ deployment }: Pick<Task, 'deployment'>): Promise<boolean> {
  return restart(deployment.pods.filter(pod => pod.values !== deployment.values));
}

function removeFolders(pod: Pod, pattern: RegExp): Promise<boolean> | false {
  const { files } = pod.volume;
  const dir = onVolume(memberDir(pod.config.dataDir));
  const names = files.existsSync(dir)
    ? files.readdirSync(dir).filter(name => pattern.test(name))
    : [];
  if (names.length === 0) return false;
  return restart([pod], () => {
    for (const name of names) files.rmSync(join(dir, name));
  });
}

/** Prefers a cluster that works. */
function keepOneCluster({ deployment, random, pod, pods }: Task): Promise<boolean> | false {
  const kept = random.pick(leaders(deployment)) ?? pod;
  // The sides of a fork have one cluster id, and different leaders. One that raises the alarm may have none.
  const forked = deployment.pods.filter(
    one =>
      one.member !== null &&
      (one.member.driver.leader !== 0 || pods.includes(one)) &&
      one.member.driver.leader !== kept.member?.driver.leader,
  );
  return (
    clusterOf(kept) !== 0 &&
    restartEmpty([...new Set([...podsOutside(deployment, clusterOf(kept)), ...forked])])
  );
}

function keepThisCluster({ deployment, pod }: Task, configure: () => void): Promise<boolean> {
  const others = podsOutside(deployment, clusterOf(pod));
  return restart(deployment.pods, () => {
    moveDataAway(others);
    configure();
  });
}

function ignore({ deployment }: Task, clusters: readonly number[]): void {
  choose(deployment, { ignoredClusters: [...ignoredBy(deployment), ...clusters] });
}

function restoreFrom({ deployment }: Task, backup: string | undefined): Promise<boolean> {
  return restart(deployment.pods, () => choose(deployment, { restoreFrom: backup }));
}
