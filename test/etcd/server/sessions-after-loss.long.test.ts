// A client that keeps running while the log goes back must not share a session with a new client.

import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { runHere, succeeds } from '../../cli/program.ts';
import { LocalServer } from '../../support/local-server.ts';

const CLIENTS = 10;

/** Each function saves the data of a running server, and returns a function that puts it into the empty directory. */
const WAYS_BACK = {
  async restore({ url, peerUrl, dataDir }: LocalServer) {
    const file = `${dataDir}.db`;
    await succeeds(runHere(['snapshot', 'save', file, '--endpoints', url, '--timeout=60s']));
    const flags = [
      `--initial-cluster=default=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    return () => succeeds(runHere(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags]));
  },
  async recovery(server: LocalServer) {
    const putBack = await copyData(server);
    return async () => {
      await putBack();
      // Only damage makes a cluster of one lose its quorum.
      rmSync(join(server.dataDir, 'member/identity'));
      await succeeds(runHere(['recover', '--data-dir', server.dataDir, '--accept-data-loss']));
    };
  },
  'start from an old copy': copyData,
};

async function copyData(server: LocalServer): Promise<() => Promise<void>> {
  const { dataDir } = server;
  await server.kill();
  cpSync(dataDir, `${dataDir}.old`, { recursive: true });
  await server.start();
  return async () => cpSync(`${dataDir}.old`, dataDir, { recursive: true });
}

test.each(Object.entries(WAYS_BACK))(
  'the writes of old clients take effect after a %s',
  { timeout: 120_000 },
  async (_, save) => {
    await using server = await LocalServer.start();
    const putBack = await save(server);
    const connect = () => new EtcdClient({ endpoints: [server.url], deadlineMs: 60_000 });
    const old = Array.from({ length: CLIENTS }, connect);
    try {
      for (const client of old) await client.put('before', '');
      await server.loseDisk();
      await putBack();
      await server.start();
      // Old sessions were opened at every second index and these at every third, so some indexes are the same.
      for (let i = 0; i < CLIENTS; i++) {
        await using client = connect();
        await client.put('new', '1');
        await client.put('new', '2');
      }
      for (const [i, client] of old.entries()) {
        // The read replaces the broken connection, on which the outcome of a write would be unknown.
        expect(await client.get('before')).toBeNull();
        await client.put(`after/${i}`, '');
        expect(await client.get(`after/${i}`)).not.toBeNull();
      }
    } finally {
      await Promise.all(old.map(client => client.close()));
    }
  },
);
