// Today's server restores a backup of 0.4, with a password that the worker thread of that release has hashed.

import { describe, expect, test } from 'vitest';
import { systemHost } from '../../../src/core/base/system-host.ts';
import { listBackups } from '../../../src/etcd/server/backup/backup-dir.ts';
import { testDirectory } from '../../support/directories.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { buildReleased, hasHistory } from '../../support/released.ts';

const ROOT = { name: 'root', password: 'secret' };

async function call({ endpoints }: ProcessCluster, path: string, body: object): Promise<void> {
  const request = { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`http://${endpoints[0]}/v3/auth/${path}`, request);
  expect(response.status, await response.text()).toBe(200);
}

describe.skipIf(!hasHistory())('de3bbbd', { timeout: 120_000 }, () => {
  test('hashes a password and verifies a backup, from which the user is restored', async () => {
    const backups = testDirectory();
    const flags = [`--backup-dir=${backups}`];
    const command = [process.execPath, await buildReleased('de3bbbd', 'cli/main'), 'serve'];
    await using before = await ProcessCluster.start({ size: 1, command });
    await call(before, 'user/add', ROOT);
    await call(before, 'role/add', { name: 'root' });
    await call(before, 'user/grant', { user: 'root', role: 'root' });
    await before.member(0).terminate();
    before.member(0).spawn(flags);
    await until(
      'a backup is made',
      async () => (await listBackups(systemHost, backups)).length > 0,
      60_000,
    );
    await using now = await ProcessCluster.start({ size: 1, flags });
    await call(now, 'enable', {});
    await call(now, 'authenticate', ROOT);
  });
});
