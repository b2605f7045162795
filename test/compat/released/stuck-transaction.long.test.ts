// Members of 0.9 never finish a transaction that writes and reads more than 64 MiB, also after a restart. Their data
// directories must start with today's build.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { op, prefixRange } from '../../../src/etcd/client/operations.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { buildReleased, hasHistory } from '../../support/released.ts';
import { MEMBERS } from './under-load.ts';

test.runIf(hasHistory())(
  'when all members are stuck on a transaction, they apply it after an update',
  { timeout: 180_000 },
  async () => {
    // In a session, every member collects the answer.
    const repeatWrites = true;
    const directory = temporaryDirectory();
    const options = { directory, ports: await freePorts(2 * MEMBERS.length) };
    const command = [process.execPath, await buildReleased('f36a7b3', 'cli/main'), 'serve'];
    const now = await ProcessCluster.create(options);
    const before = await ProcessCluster.start({ ...options, command });
    const clients = now.endpoints.map(
      endpoint => new EtcdClient({ endpoints: [endpoint], repeatWrites, deadlineMs: 30_000 }),
    );
    try {
      for (const key of ['files/a', 'files/b'])
        await clients[0]!.put(key, new Uint8Array(1_000_000));
      const reads = Array.from({ length: 100 }, () => op.get(prefixRange('files/')));
      const success = [op.put('exported', 'yes'), ...reads];
      // The call ends when its client is closed.
      const sender = new EtcdClient({
        endpoints: [now.endpoints[0]!],
        repeatWrites,
        deadlineMs: 60_000,
      });
      sender.txn({ success }).catch(() => {});
      await until(
        'the verdict of the member shows that it applies nothing',
        async () => {
          const status = [
            'dist/cli/main.js',
            'status',
            '-o',
            'json',
            '--endpoints',
            before.endpoints[0]!,
          ];
          const { stdout } = await promisify(execFile)(process.execPath, status).catch(
            error => error,
          );
          return stdout.includes('It does not apply the committed entries');
        },
        90_000,
      ).finally(() => sender.close());

      await before.killAll();
      await Promise.all(MEMBERS.map(member => now.restart(member, 60_000)));
      for (const member of MEMBERS) {
        expect(await clients[member]!.getText('exported')).toBe('yes');
        await clients[member]!.put('last', `${member}`);
      }
      const states = await Promise.all(clients.map(client => client.getAll('')));
      const summary = states.map(kvs => kvs.map(kv => [kv.key, kv.modRevision, kv.version]));
      expect(summary.slice(1)).toEqual([summary[0], summary[0]]);
      expect((await clients[2]!.get('exported'))?.version).toBe(1);
    } finally {
      for (const client of clients) client.close();
      await before.stop();
      await now.stop();
      removeDirectory(directory);
    }
  },
);
