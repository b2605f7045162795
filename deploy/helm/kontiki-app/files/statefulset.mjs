// The changes that a hook makes to the StatefulSet and its pods, ahead of Helm. Both charts have this file.

import { call, pod, statefulSet } from './api.mjs';

const MANAGER = 'kontiki-prepare';

/** Pods below `partition` keep their template. Helm sets both fields back. */
export function callsFor(name) {
  const change = async spec =>
    releaseFields(
      name,
      await call('PATCH', `${statefulSet(name)}?fieldManager=${MANAGER}`, { spec }),
    );
  const strategy = partition => ({ rollingUpdate: { partition } });
  return {
    pod: member => call('GET', pod(member)),
    deletePod: member => call('DELETE', pod(member)),
    hold: partition => change({ updateStrategy: strategy(partition) }),
    scale: (replicas, partition) => change({ replicas, updateStrategy: strategy(partition) }),
  };
}

export function rolloutOf({ spec, status }) {
  const { currentRevision, updateRevision } = status ?? {};
  const partition = spec.updateStrategy?.rollingUpdate?.partition ?? 0;
  return { currentRevision, updateRevision, partition };
}

/** Whether Helm's change starts or resumes a rollout. `kubectl set image` changes the template, but not its checksum. */
export function startsRollout(live, { template, image }) {
  const isSame =
    template === live.metadata.annotations?.['kontiki/template'] &&
    live.spec.template.spec.containers.some(one => one.image === image);
  return !isSame || rolloutOf(live).partition > 0;
}

/** Helm 4 refuses to change a field that a hook or `kubectl scale` has set last. */
export async function releaseFields(name, { metadata: { managedFields: all = [] } }) {
  const managedFields = all.filter(one => one.manager !== MANAGER && one.subresource !== 'scale');
  if (managedFields.length < all.length)
    await call('PATCH', statefulSet(name), { metadata: { managedFields } });
}
