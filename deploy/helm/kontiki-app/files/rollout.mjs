// Keeps a rollout from taking the majority. Kubernetes restarts the pods from the last one on, and waits for each, but it does
// not look at the earlier pods. Both charts have this file.

import { setTimeout } from 'node:timers/promises';
import { isReady, podsOf, revisionOf } from './pods.mjs';

/** A pod may be down only for a moment. One that the hook has deleted gets the time for a whole start. */
const WAIT_SECONDS = { down: 40, deleted: 150 };
const sleep = ms => setTimeout(ms);

/**
 * Resolves once a new template may be rolled out, and rejects if a pod stays down that the rollout needs.
 * @param set `size` is the number of members, and the other fields are those of the StatefulSet.
 * @param cluster The calls to Kubernetes.
 */
export async function guardRollout(name, set, cluster, pause = sleep) {
  const names = podsOf(name, set.size);
  const readPods = () => Promise.all(names.map(cluster.pod));
  const isUpdated = pod => revisionOf(pod) === set.updateRevision;
  let pods = await readPods();
  let { partition } = set;
  const hold = async ordinal => {
    if (ordinal <= partition) return;
    partition = ordinal;
    await cluster.hold(partition);
  };
  const becomesSafe = async limit => {
    for (let seconds = 0; ; seconds++) {
      pods = await readPods();
      if (neededPods(pods).length === 0) return true;
      if (seconds === limit) return false;
      await pause(1000);
    }
  };
  // An unfinished rollout could otherwise end a pod between this check and Helm's change.
  await hold(pods.findLastIndex(pod => pod !== null && !isUpdated(pod)) + 1);
  if (await becomesSafe(WAIT_SECONDS.down)) return;

  // A pod that is not ready may vote, so it is deleted only if the ready ones are a majority.
  const mayGoBack =
    set.currentRevision !== set.updateRevision && 2 * pods.filter(isReady).length > set.size;
  const failed = mayGoBack ? neededPods(pods).filter(i => isUpdated(pods[i])) : [];
  for (const i of failed) {
    console.log(`${names[i]} is not ready after the last change, so it goes back first.`);
    await hold(i + 1);
    await cluster.deletePod(names[i]);
  }
  if (failed.length > 0 && (await becomesSafe(WAIT_SECONDS.deleted))) return;

  if (partition !== set.partition) await cluster.hold(set.partition);
  const down = neededPods(pods).map(i => names[i]);
  throw new Error(
    `The rollout is refused, because it would restart another pod while ${down.join(' and ')} ${down.length > 1 ? 'are' : 'is'} not ready, which stops the database. \`kubectl describe pod ${down[0]}\` and its log say what to repair. If only this change can repair it, accept the stop, and pass --no-hooks.`,
  );
}

/**
 * The ordinals of the pods that must become ready first. The worst moment is the restart of the last ready pod: the later pods are
 * ready by then, or the rollout has stopped. Without a ready pod there is no majority to lose.
 */
function neededPods(pods) {
  const last = pods.findLastIndex(isReady);
  const down = [...pods.keys()].filter(i => i < last && !isReady(pods[i]));
  return 2 * (pods.length - 1 - down.length) > pods.length ? [] : down;
}
