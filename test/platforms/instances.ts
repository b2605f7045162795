// The life of a service on each platform, and the cost of an instance at rest. Arguments choose parts.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { liveOn } from '../library/instances/life-of-a-service.ts';
import { deployment, nodeCluster } from '../library/instances/platforms.ts';
import { pm2 } from '../library/instances/pm2.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

const PARTS: Record<string, () => Promise<unknown>> = {
  deployment: () => liveOn(deployment),
  cluster: () => liveOn(nodeCluster),
  pm2: () => liveOn(pm2),
  idle: () => idle('bare'),
  serving: () => idle('serving'),
};

for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS)) {
  if (!Object.hasOwn(PARTS, name))
    throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`);
  console.log(name, await PARTS[name]!());
}

/** A process without Kontiki, and seven instances. */
async function idle(kind: 'bare' | 'serving'): Promise<unknown[]> {
  const folder = temporaryDirectory();
  const runs = ['', ...Array<string>(7).fill(folder)].map(dir =>
    promisify(execFile)(process.execPath, ['test/library/instances/idle.mjs', dir, kind]),
  );
  const results = await Promise.all(runs).finally(() => removeDirectory(folder));
  return results.map(({ stdout }) => JSON.parse(stdout));
}
