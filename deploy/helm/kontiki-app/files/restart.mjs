// Brings a correction to pods of which none is ready. A rollout replaces the next pod only when the last one is ready, which needs
// the others, and a running pod never reads its Secrets again. So this ends all pods, and Helm starts them again.

import { setTimeout } from 'node:timers/promises';
import { isReady, isStaying, podsOf, revisionOf, startOf } from './pods.mjs';

const POLL_MS = 250;
const POLLS_MAX = 2400;

/**
 * Pods that run with the newest settings stay, because they may be importing or restoring.
 * @param change `isNew` is true for a new template. `sources` resolves to the Secrets and ConfigMaps that the variables come from.
 */
export async function restartIfDown(name, change, cluster, pause = setTimeout) {
  const readPods = () => Promise.all(podsOf(name, change.running).map(cluster.pod));
  const pods = await readPods();
  if (pods.some(isReady)) return;
  if (!change.isNew && (await runWithNewest(pods.filter(isStaying), change))) return;
  console.log('No pod is ready, so all of them restart at once.');
  await cluster.scale(0, 0);
  for (let polls = 0; polls < POLLS_MAX && (await readPods()).some(isStaying); polls++)
    await pause(POLL_MS);
}

async function runWithNewest(pods, { updateRevision, sources }) {
  const starts = pods.flatMap(pod => startOf(pod, 'app') ?? []).map(Date.parse);
  if (starts.length === 0 || pods.some(pod => revisionOf(pod) !== updateRevision)) return false;
  return (await sources()).flatMap(changeTimesOf).every(time => time < Math.min(...starts));
}

function changeTimesOf(object) {
  if (object === null) return [];
  const { creationTimestamp, managedFields = [] } = object.metadata;
  return [creationTimestamp, ...managedFields.flatMap(one => one.time ?? [])].map(Date.parse);
}
