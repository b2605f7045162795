// deploy/compose/compose.yaml, and the image by itself, while a client writes through the published ports.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../lib.mjs';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { checkFiles } from './images.ts';
import { Writes } from './writes.ts';

const FILE = join(root, 'deploy/compose/compose.yaml');
const ENDPOINTS = 'ENDPOINTS=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';

export async function liveOnCompose(lab: Lab): Promise<void> {
  const compose = (...args: string[]) => lab.run(['docker-compose', '-f', FILE, ...args]);
  const kontiki = (...args: string[]) => compose('exec', '-T', 'a', 'kontiki', ...args);
  const up = async () => {
    await compose('up', '--wait', `--wait-timeout=${TIMEOUT_SECONDS}`);
    await eventually('three members are healthy', () => kontiki('status'));
  };
  const removeVolume = (name: string) =>
    lab.run([
      'podman',
      '--url',
      `unix://${lab.directory}/podman.sock`,
      'volume',
      'rm',
      `kontiki_${name}`,
    ]);

  await step('up', up);
  await step('the image', async () => {
    assert.equal(await compose('exec', '-T', 'a', 'id', '-u'), '1000');
    checkFiles(
      (await compose('exec', '-T', 'a', 'find', '/opt/kontiki', '-type', 'f')).split('\n'),
    );
    await compose('stop', 'c');
    assert.equal(await compose('ps', '--all', '--format={{.ExitCode}}', 'c'), '0');
    await up();
  });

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
      await compose('kill', 'b');
      await compose('rm', '--force', '--stop', 'b');
      await removeVolume('b');
      await up();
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
