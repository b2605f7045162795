// The files of deploy/ on the real platforms. Needs root and the programs that lab/lab.ts names. After a failure the
// logs stay; those of the members are the files named `log` in the volumes.
//   npx tsx test/platforms/server.ts [kubernetes] [kubernetes-dns-cache] [compose]
//     --steps pod,resize   only these steps on Kubernetes
//     --nodes 1            instead of three, without the steps that need several
//     --images DIR         keep the images there, and use those that it has
//     --pause              after a failure, leave the lab running until Ctrl-C

import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { step } from './deployment/steps.ts';
import { Lab } from './lab/lab.ts';
import { liveOnCompose } from './server/compose.ts';
import { FAULTS, NEEDS_NODES } from './server/faults.ts';
import { buildImages } from './server/images.ts';
import { INSTALLS } from './server/installs.ts';
import { Release } from './server/release.ts';

const PARTS: Record<string, (directory: string) => Promise<void>> = {
  kubernetes: directory => onKubernetes(directory, 0),
  'kubernetes-dns-cache': directory => onKubernetes(directory, 30),
  compose: onCompose,
};
const STEPS = [...Object.keys(FAULTS), ...Object.keys(INSTALLS)];

const { values, positionals } = parseArgs({
  options: {
    steps: { type: 'string', default: STEPS.join(',') },
    nodes: { type: 'string', default: '3' },
    images: { type: 'string' },
    pause: { type: 'boolean', default: false },
  },
  allowPositionals: true,
});
const parts = positionals.length > 0 ? positionals : Object.keys(PARTS);
const nodes = Number(values.nodes);
const steps = values.steps!.split(',').filter(name => nodes >= 3 || !NEEDS_NODES.includes(name));
if (!parts.every(name => Object.hasOwn(PARTS, name)))
  throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);
if (!steps.every(name => STEPS.includes(name)))
  throw new Error(`the steps are ${STEPS.join(', ')}`);

const folder = temporaryDirectory();
const images = resolve(values.images ?? join(folder, 'images'));
await buildImages(images, steps.includes('upgrade') && parts.some(name => name !== 'compose'));
for (const name of parts) {
  console.log(`${name}, in ${folder}`);
  await PARTS[name]!(join(folder, name));
}
if (process.exitCode === undefined) removeDirectory(folder);

async function onKubernetes(directory: string, dnsCacheSeconds: number): Promise<void> {
  const options = { images, nodes, dnsCacheSeconds };
  await using lab = await step('Kubernetes', () => Lab.kubernetes(directory, options));
  const faults = Object.keys(FAULTS).filter(name => steps.includes(name));
  if (faults.length > 0) await attempt(lab, () => throughFaults(lab, faults));
  for (const [name, install] of Object.entries(INSTALLS))
    if (steps.includes(name)) await attempt(lab, () => install(lab));
}

async function throughFaults(lab: Lab, faults: readonly string[]): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'faults');
  await step('install', async () => {
    await release.install('--set=backup.enabled=true,backup.schedule=20s');
    await release.healthy();
  });
  await step('helm test', () => release.helm('test'));
  const writes = await release.startWriter();
  for (const name of faults) await FAULTS[name]!(release, writes);
  console.log(`none of ${writes.count} writes was lost, other than by a restore`);
  await release.uninstall();
}

async function onCompose(directory: string): Promise<void> {
  await using lab = await step('podman', () => Lab.compose(directory, images));
  await attempt(lab, () => liveOnCompose(lab));
}

async function attempt(lab: Lab, work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (error) {
    console.error(`FAILED; the logs are in ${lab.directory}`, error);
    process.exitCode = 1;
    if (values.pause) await once(process, 'SIGINT');
  }
}
