// The files of examples/seats, a service with disks, on the real platforms. Arguments choose parts:
//   npx tsx test/platforms/seats.ts kubernetes compose
// Needs root, minio and the programs that lab/lab.ts names. After a failure the logs stay.

import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/lib.mjs';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { replaced } from './deployment/example.ts';
import { step } from './deployment/steps.ts';
import { buildImage, Lab } from './lab/lab.ts';
import { liveOnCompose } from './seats/compose.ts';
import { liveOnKubernetes } from './seats/kubernetes.ts';

const PACKAGES = ['express', 'drizzle-orm', '@libsql/client', '@aws-sdk/client-s3', 'drizzle-kit'];

const PARTS: Record<string, (directory: string) => Promise<unknown>> = {
  async kubernetes(directory) {
    const options = { images, nodes: 3, dnsCacheSeconds: 0 };
    await using lab = await step('Kubernetes', () => Lab.kubernetes(directory, options));
    return await liveOnKubernetes(lab, example);
  },
  async compose(directory) {
    await using lab = await step('podman', () => Lab.compose(directory, images));
    return await liveOnCompose(lab, example);
  },
};

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
if (!chosen.every(name => Object.hasOwn(PARTS, name)))
  throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);

const folder = temporaryDirectory();
const example = join(folder, 'example');
const images = join(folder, 'images');
await step(`two releases of the example in ${folder}`, buildReleases);
for (const name of chosen) {
  try {
    console.log(name, await PARTS[name]!(join(folder, name)));
  } catch (error) {
    console.error(`${name} FAILED; the logs are in ${folder}`, error);
    process.exitCode = 1;
  }
}
if (process.exitCode === undefined) removeDirectory(folder);

function buildReleases(): void {
  cpSync(join(root, 'examples', 'seats'), example, { recursive: true });
  const npm = (...args: string[]) =>
    execFileSync('npm', [...args, '--silent', '--ignore-scripts'], { cwd: example }).toString();
  const tarball = npm('pack', root).trim().split('\n').at(-1);
  npm('install', '--prefix', '.', '--no-audit', ...PACKAGES, `./${tarball}`);
  buildImage(example, 'seats:1', images);
  const file = join(example, 'schema.mjs');
  writeFileSync(file, replaced(readFileSync(file, 'utf8'), 'owner:', 'price: integer(), owner:'));
  const generate = ['drizzle-kit', 'generate', '--dialect', 'sqlite', '--schema', 'schema.mjs'];
  execFileSync('npx', generate, { cwd: example });
  buildImage(example, 'seats:2', images);
}
