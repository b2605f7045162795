// Refuses an upgrade or rollback that would take the majority, or give the new pods another peer secret than the running ones.

import { call, fail, secrets, statefulSet } from './api.mjs';
import { firstRunning } from './pods.mjs';
import { guardRollout } from './rollout.mjs';
import { callsFor, rolloutOf, startsRollout } from './statefulset.mjs';

const settings = JSON.parse(process.argv[2]);
const { name, replicas, restoreId, secret } = settings;
const live = await call('GET', statefulSet(name));
// A restore replaces all pods at once.
if (live !== null && (live.metadata.annotations?.['kontiki/restore-id'] ?? '') === restoreId) {
  const cluster = callsFor(name);
  if (secret !== undefined && (await call('GET', `${secrets}/${secret}`)) === null) {
    const member = await firstRunning(name, live.spec.replicas, 'kontiki', cluster);
    if (member !== undefined)
      fail(
        `The Secret ${secret} is missing, and pods with a new one could not reach the running pods. Restore it with \`value=$(kubectl exec ${member} -- cat /etc/kontiki/peer/secret) && kubectl create secret generic ${secret} --from-literal=secret=$value\`.`,
      );
  }
  const set = { ...rolloutOf(live), size: Math.min(replicas, live.spec.replicas) };
  if (startsRollout(live, settings))
    await guardRollout(name, set, cluster).catch(error => fail(error.message));
}
