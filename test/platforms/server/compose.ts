// deploy/compose/compose.yaml, and the image by itself, while a client writes through the published ports.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { checkFiles } from './images.ts';
import { IMAGE } from './release.ts';
import { Writes } from './writes.ts';

const KILLED = '137';
const FILE = join(root, 'deploy/compose/compose.yaml');
const ENDPOINTS = 'ENDPOINTS=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';

export async function liveOnCompose(lab: Lab): Promise<void> {
  const compose = (...args: string[]) => lab.run(['docker-compose', '-f', FILE, ...args]);
  const kontiki = (...args: string[]) => compose('exec', '-T', 'a', 'kontiki', ...args);
  const up = async () => {
    // On podman, Compose would otherwise replace the running members too.
    await compose('up', '--no-recreate', '--wait', `--wait-timeout=${TIMEOUT_SECONDS}`);
    await eventually('three members are healthy', () => kontiki('status'));
  };

  await step('the image by itself', () => alone(lab));
  await step('up', up);

  const writer = lab.spawn([
    'env',
    ENDPOINTS,
    process.execPath,
    join(import.meta.dirname, 'writer.mjs'),
  ]);
  let output = '';
  writer.stdout!.on('data', chunk => (output += chunk));
  const stored = () => kontiki('get', 'w/', '--prefix', '--value-only', '--timeout=60s');
  const writes = new Writes(async () => output, stored);
  try {
    await writes.during('kill a member, and delete its volume', async () => {
      const others = async () => (await compose('ps', '--quiet', 'a', 'c')).split('\n').sort();
      const before = await others();
      await compose('kill', 'b');
      await compose('rm', '--force', '--stop', 'b');
      await podman(lab, 'volume', 'rm', 'kontiki_data-b');
      await up();
      assert.deepEqual(await others(), before, 'other members were replaced');
    });
    const downAndUp = () => compose('down').then(up);
    await writes.during('down and up', downAndUp, { losesMajority: true });
  } finally {
    writer.kill();
  }
  const backups = readdirSync(join(lab.directory, 'podman/volumes/kontiki_backups/_data'));
  assert.match(backups.join('\n'), /^kontiki-.*\.db$/m);
  await compose('down', '--volumes');
}

function podman(lab: Lab, ...args: string[]): Promise<string> {
  return lab.run(['podman', '--url', `unix://${lab.directory}/podman.sock`, ...args]);
}

/** The default command serves clients. It and a command without a signal handler both end on SIGTERM as process 1. */
async function alone(lab: Lab): Promise<void> {
  const inServer = (...args: string[]) => podman(lab, 'exec', 'server', ...args);
  const stop = async (name: string) => {
    await podman(lab, 'stop', '--time=60', name);
    return podman(lab, 'inspect', '--format={{.State.ExitCode}}', name);
  };
  await podman(lab, 'run', '-d', '--name=server', '--read-only', '--volume=alone:/data', IMAGE);
  await inServer('kontiki', 'put', 'greeting', 'hello', '--timeout=60s');
  assert.equal(await inServer('id', '-u'), '1000');
  checkFiles((await inServer('find', '/opt/kontiki', '-type', 'f')).split('\n'));
  await podman(
    lab,
    'run',
    '-d',
    '--name=watcher',
    '--network=container:server',
    IMAGE,
    'watch',
    'greeting',
    '--from=1',
  );
  await eventually('the watch runs', async () =>
    (await podman(lab, 'logs', 'watcher')).includes('hello'),
  );
  assert.notEqual(await stop('watcher'), KILLED);
  assert.equal(await stop('server'), '0');
}
