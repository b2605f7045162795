// Creates the ConfigMap that makes the members refuse an empty cluster, once one of them has been ready. It belongs to
// no revision and has no labels, so neither Helm nor Argo CD resets or deletes it. Both charts have this file.

import { call, configMap, configMaps, statefulSet, waitFor } from './api.mjs';

const [name, marker] = process.argv.slice(2);
// A later upgrade must not wait for a ready member: it may be the repair of a cluster that is down.
if ((await call('GET', configMap(marker))) === null) {
  console.log(`Waiting for a ready member of ${name}. The members' logs say what they wait for.`);
  await waitFor(statefulSet(name), live => live?.status?.readyReplicas > 0);
  await call('POST', configMaps, { metadata: { name: marker }, data: { bootstrapped: 'true' } });
}
