// Brings a correction to pods that are not ready. A running pod never reads its Secrets again, and a rollout replaces the next pod
// only when the last one is ready, which needs the others.

import { setTimeout } from 'node:timers/promises';
import { isReady, isStaying, podsOf, revisionOf, startOf } from './pods.mjs';

const POLL_MS = 250;
const POLLS_MAX = 2400;

/**
 * Pods that run with the newest settings stay, because they may be importing or restoring.
 * @param change `declared` is the number of members, and `running` that of the pods. `isNew` is true for a new template.
 *   `sources` resolves to the Secrets and ConfigMaps that the variables come from.
 */
export async function restartUnready(name, change, cluster, pause = setTimeout) {
  const names = podsOf(name, change.running);
  const readPods = () => Promise.all(names.map(cluster.pod));
  const pods = await readPods();
  const hasOldVariables = async pod => {
    const start = startOf(pod, 'app');
    if (start === undefined) return false;
    return (await change.sources()).flatMap(changeTimesOf).some(time => time >= Date.parse(start));
  };

  if (pods.some(isReady)) {
    // A pod that is not ready may vote, so it is deleted only if the ready ones are a majority.
    if (change.isNew || 2 * pods.filter(isReady).length <= change.declared) return;
    for (const [i, pod] of pods.entries()) {
      if (!isStaying(pod) || isReady(pod) || !(await hasOldVariables(pod))) continue;
      console.log(`${names[i]} is not ready, and restarts with its changed variables.`);
      await cluster.deletePod(names[i]);
    }
    return;
  }

  const staying = pods.filter(isStaying);
  const isCurrent =
    !change.isNew &&
    staying.some(pod => startOf(pod, 'app') !== undefined) &&
    staying.every(pod => revisionOf(pod) === change.updateRevision) &&
    !(await Promise.all(staying.map(hasOldVariables))).includes(true);
  if (isCurrent) return;
  console.log('No pod is ready, so all of them restart at once.');
  // Helm starts them again.
  await cluster.scale(0, 0);
  for (let polls = 0; polls < POLLS_MAX && (await readPods()).some(isStaying); polls++)
    await pause(POLL_MS);
}

function changeTimesOf(object) {
  if (object === null) return [];
  const { creationTimestamp, managedFields = [] } = object.metadata;
  return [creationTimestamp, ...managedFields.flatMap(one => one.time ?? [])].map(Date.parse);
}
