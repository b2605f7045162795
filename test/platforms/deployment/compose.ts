// The example's compose.yaml through a release, and through `down` and `up`.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../lab/lab.ts';
import { checkEntry, writeEntry } from './entry.ts';
import { Journal } from './journal.ts';
import { step } from './steps.ts';

/** Compose replaces containers in the same way for a new variable as for a new image. */
const SECOND_RELEASE = 'services: { app: { environment: { RELEASE: "2" } } }\n';

export async function liveOnCompose(lab: Lab, example: string) {
  writeFileSync(join(example, '.env'), `SECRET=${randomBytes(32).toString('hex')}\n`);
  const override = join(lab.directory, 'release.yaml');
  writeFileSync(override, 'services: { app: {} }\n');
  const files = ['-f', join(example, 'compose.yaml'), '-f', override];
  const run = (command: readonly string[]) => lab.run(command);
  const compose = (...args: string[]) => run(['docker-compose', '-p', 'orders', ...files, ...args]);
  const journal = new Journal(join(lab.directory, 'podman/volumes/orders_checkpoint/_data'));
  const hostNames = async () => (await compose('ps', '-q')).split('\n').map(id => id.slice(0, 12));
  const up = async () => {
    await compose('up', '-d', '--pull', 'never');
    await journal.settled(3, hostNames);
    return `http://${await compose('port', 'app', '3000')}`;
  };

  await step('up', async () => writeEntry(run, await up()));
  await step('a release', async () => {
    const old = await hostNames();
    writeFileSync(override, SECOND_RELEASE);
    await checkEntry(run, await up());
    assert.ok((await hostNames()).every(name => !old.includes(name)));
  });
  await step('down and up', async () => {
    await compose('down');
    await checkEntry(run, await up());
  });
  await compose('down');
  return journal.judge();
}
