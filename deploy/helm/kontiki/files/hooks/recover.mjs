// Restarts the surviving member while the ConfigMap with its --recover-from exists.

import { call, configMap, fail, pod, waitFor } from './api.mjs';

const [from, setting, ...members] = process.argv.slice(2);
const [name] = from.split(':');
const isReady = ({ status }) =>
  status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
const container = ({ status }) => status.containerStatuses?.[0];

const problem = await restart();
// Helm may keep the ConfigMap after a failure, and a later start of the member would then act on it.
await call('DELETE', configMap(setting));
if (problem !== null) fail(problem);

async function restart() {
  const old = await call('GET', pod(name));
  if (old === null) return `There is no pod ${name}.`;
  // A member that is only cut off can't see that the others serve, and would start a second cluster.
  for (const member of members) {
    const other = await call('GET', pod(member));
    if (other === null || !isReady(other)) continue;
    console.log(`${member} is ready, so the cluster has a majority. Nothing was changed.`);
    return null;
  }
  await call('DELETE', pod(name));
  const hasFailed = next => container(next)?.restartCount > 0;
  const next = await waitFor(pod(name), next => {
    if (next === null || next.metadata.uid === old.metadata.uid) return false;
    return hasFailed(next) || container(next)?.started;
  });
  if (!hasFailed(next)) return null;
  return `${name} did not start with --recover-from=${from}:\n${container(next).lastState.terminated?.message}`;
}
