// Reads the objects of pods. A pod that does not exist is null. Both charts have this file.

export function podsOf(name, count) {
  return Array.from({ length: count }, (_, i) => `${name}-${i}`);
}

export function isStaying(pod) {
  return pod !== null && pod.metadata.deletionTimestamp === undefined;
}

export function isReady(pod) {
  if (!isStaying(pod)) return false;
  return pod.status.conditions?.some(one => one.type === 'Ready' && one.status === 'True') === true;
}

export function revisionOf(pod) {
  return pod?.metadata.labels?.['controller-revision-hash'];
}

/** The time at which the container of that name has started; undefined unless it runs. */
export function startOf(pod, container) {
  return pod?.status.containerStatuses?.find(one => one.name === container)?.state.running
    ?.startedAt;
}

/** Resolves to the name of the first pod whose container runs; undefined if there is none. */
export async function firstRunning(name, count, container, cluster) {
  const names = podsOf(name, count);
  const pods = await Promise.all(names.map(cluster.pod));
  return names.find((_, i) => startOf(pods[i], container) !== undefined);
}
