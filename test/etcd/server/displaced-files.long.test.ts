// A running server whose files are replaced by a copy.

import { cpSync, globSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { ProcessCluster } from '../../support/processes.ts';

test.each(['log', 'data.mdb'])('a server stops once its %s is replaced', async name => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const member = cluster.member(0);
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  onTestFinished(() => client.close());
  await client.put('a', 'before');
  const path = join(member.dataDir, globSync(`**/${name}`, { cwd: member.dataDir })[0]!);
  renameSync(path, `${path}.old`);
  cpSync(`${path}.old`, path, { recursive: true });
  const put = () =>
    client.put('a', 'after', { deadlineMs: 3000 }).then(
      () => 'acknowledged',
      () => 'failed',
    );
  // The database is written a little later, and until then the log has the writes.
  if (name === 'log') expect(await put()).toBe('failed');
  else await expect.poll(put).toBe('failed');
  await member.waitForOutput('was deleted, moved or replaced while in use');
  await expect.poll(() => member.isRunning).toBe(false);
});
