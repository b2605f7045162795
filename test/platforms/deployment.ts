// The files of examples/instances on the real platforms. Arguments choose parts:
//   npx tsx test/platforms/deployment.ts kubernetes kubernetes-dns-cache compose pm2
//     --steps killed-pod,scale   only these steps on Kubernetes; deployment/kubernetes.ts lists them
// All parts but pm2 need root and the programs that lab/lab.ts names. After a failure the logs stay.

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { liveOnCompose } from './deployment/compose.ts';
import { copyExample } from './deployment/example.ts';
import { NODES } from './deployment/faults.ts';
import { liveOnKubernetes, STEPS } from './deployment/kubernetes.ts';
import { liveOnPm2 } from './deployment/pm2.ts';
import { step } from './deployment/steps.ts';
import { buildImage, Lab } from './lab/lab.ts';

const PARTS: Record<string, (directory: string) => Promise<unknown>> = {
  kubernetes: directory => onKubernetes(directory, 0),
  'kubernetes-dns-cache': directory => onKubernetes(directory, 30),
  compose: onCompose,
  pm2: directory => liveOnPm2(directory, example),
};

const { values, positionals } = parseArgs({
  options: { steps: { type: 'string' } },
  allowPositionals: true,
});
const steps: readonly string[] = values.steps?.split(',') ?? STEPS;
if (!steps.every(name => STEPS.some(known => known === name)))
  throw new Error(`the steps are ${STEPS.join(', ')}`);
const chosen = positionals.length > 0 ? positionals : Object.keys(PARTS);
if (!chosen.every(name => Object.hasOwn(PARTS, name)))
  throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);

const folder = temporaryDirectory();
const example = join(folder, 'example');
const images = join(folder, 'images');
await step(`the example in ${folder}`, () => copyExample(example));
if (chosen.some(name => name !== 'pm2'))
  await step('the image', () => buildImage(example, 'orders:1', images));
for (const name of chosen) {
  try {
    console.log(name, await PARTS[name]!(join(folder, name)));
  } catch (error) {
    console.error(`${name} FAILED; the logs are in ${folder}`, error);
    process.exitCode = 1;
  }
}
if (process.exitCode === undefined) removeDirectory(folder);

async function onKubernetes(directory: string, dnsCacheSeconds: number): Promise<unknown> {
  const options = { images, nodes: NODES.length, dnsCacheSeconds };
  await using lab = await step('Kubernetes', () => Lab.kubernetes(directory, options));
  return await liveOnKubernetes(lab, example, steps);
}

async function onCompose(directory: string): Promise<unknown> {
  await using lab = await step('podman', () => Lab.compose(directory, images));
  return await liveOnCompose(lab, example);
}
