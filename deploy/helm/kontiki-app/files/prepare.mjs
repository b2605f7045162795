// Runs before each install, upgrade and rollback. Only a shrink depends on the running pods, because any other change may be
// the repair of a cluster that is down.

import { randomBytes } from 'node:crypto';
import { call, fail, pod, secrets, statefulSet } from './api.mjs';
import { callConsole } from './console.mjs';
import { resize, stopIfDown } from './resize.mjs';

const MANAGER = 'kontiki-prepare';
const { name, replicas, template, secret } = JSON.parse(process.argv[2]);
const AFTER_ROLLBACK =
  'If Helm now says that another operation is in progress, first run `helm rollback` with the revision that is running.';

// The Secret belongs to no revision and has no labels, so it outlives `helm uninstall`, as the volumes do.
if (secret !== undefined) {
  const stringData = { secret: randomBytes(32).toString('hex') };
  await call('POST', secrets, { metadata: { name: secret }, stringData });
}

const live = await call('GET', statefulSet(name));
if (live !== null) {
  const { env } = live.spec.template.spec.containers.find(one => one.name === 'app');
  const variable = key => env.find(one => one.name === key).value;
  const port = variable('KONTIKI_ADMIN_PORT');
  const declared = variable('KONTIKI_PEERS').split(',').length;
  const cluster = {
    pod: member => call('GET', pod(member)),
    console: (command, args) => callConsole(`${name}-0`, port, command, args),
    url: `http://127.0.0.1:${port}`,
    scale,
  };
  await releaseFields(live);
  const sizes = { declared, running: live.spec.replicas, wanted: replicas };
  await resize(name, sizes, cluster).catch(error => fail(`${error.message}\n${AFTER_ROLLBACK}`));
  if (template !== live.metadata.annotations?.['kontiki/template'] && replicas >= declared)
    await stopIfDown(name, sizes, cluster);
}
process.exit(0);

/** Pods below `partition` keep their template. */
async function scale(count, partition) {
  const spec = { replicas: count, updateStrategy: { rollingUpdate: { partition } } };
  await releaseFields(
    await call('PATCH', `${statefulSet(name)}?fieldManager=${MANAGER}`, { spec }),
  );
}

/** Helm 4 refuses to change a field that this Job or `kubectl scale` has set last. */
async function releaseFields({ metadata: { managedFields: all = [] } }) {
  const managedFields = all.filter(one => one.manager !== MANAGER && one.subresource !== 'scale');
  if (managedFields.length < all.length)
    await call('PATCH', statefulSet(name), { metadata: { managedFields } });
}
