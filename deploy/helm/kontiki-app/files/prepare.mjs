// Runs before each install, upgrade and rollback. It refuses a change that would harm the running cluster, and prepares the
// others. While no pod is ready only a shrink depends on the pods, because any other change may be the repair.

import { randomBytes } from 'node:crypto';
import * as api from './api.mjs';
import { checkChange } from './checks.mjs';
import { callConsole } from './console.mjs';
import { firstRunning } from './pods.mjs';
import { resize } from './resize.mjs';
import { restartUnready } from './restart.mjs';
import { guardRollout } from './rollout.mjs';
import { callsFor, releaseFields, rolloutOf, startsRollout } from './statefulset.mjs';

const AFTER_ROLLBACK =
  'If Helm now says that another operation is in progress, first run `helm rollback` with the revision that is running.';
const settings = JSON.parse(process.argv[2]);
const { name, replicas, secret } = settings;
const calls = callsFor(name);
const get = path => api.call('GET', path);

await prepare().catch(error => api.fail(`${error.message}\n${AFTER_ROLLBACK}`));
process.exit(0);

async function prepare() {
  const live = await get(api.statefulSet(name));
  await checkChange(
    settings,
    live,
    async () => (await get(api.configMap(settings.marker))) !== null,
  );
  if (secret !== undefined) await ensureSecret(live?.spec.replicas ?? 0);
  if (live === null) return;

  const { env } = live.spec.template.spec.containers.find(one => one.name === 'app');
  const variable = key => env.find(one => one.name === key).value;
  const port = variable('KONTIKI_ADMIN_PORT');
  const declared = variable('KONTIKI_PEERS').split(',').length;
  const cluster = {
    ...calls,
    console: (command, args) => callConsole(`${name}-0`, port, readSecret, command, args),
    url: `http://127.0.0.1:${port}`,
  };
  const sizes = { declared, running: live.spec.replicas, wanted: replicas };
  const rollout = rolloutOf(live);
  const isNew = startsRollout(live, settings);
  await releaseFields(name, live);
  // A shrink needs all pods that stay.
  if (replicas < declared) return resize(name, sizes, cluster);
  if (isNew) await guardRollout(name, { ...rollout, size: declared }, cluster);
  await resize(name, sizes, cluster);
  await restartUnready(name, { ...rollout, ...sizes, isNew, sources }, cluster);
}

async function readSecret() {
  const { data } = (await get(`${api.secrets}/${settings.peerSecret}`)) ?? {};
  return Buffer.from(data?.secret ?? '', 'base64').toString();
}

function sources() {
  const secrets = settings.secrets.map(one => `${api.secrets}/${one}`);
  return Promise.all([...secrets, ...settings.configMaps.map(api.configMap)].map(get));
}

/** The Secret belongs to no revision and has no labels, so it outlives `helm uninstall`, as the volumes do. */
async function ensureSecret(count) {
  if ((await get(`${api.secrets}/${secret}`)) !== null) return;
  const member = await firstRunning(name, count, 'app', calls);
  // Helm escapes quotes when it prints this log, so the command has none.
  if (member !== undefined)
    throw new Error(
      `The Secret ${secret} is missing, and pods with a new one could not reach the running pods. Restore it with \`value=$(kubectl exec ${member} -- printenv KONTIKI_SECRET) && kubectl create secret generic ${secret} --from-literal=secret=$value\`.`,
    );
  const stringData = { secret: randomBytes(32).toString('hex') };
  await api.call('POST', api.secrets, { metadata: { name: secret }, stringData });
}
