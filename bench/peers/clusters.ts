// Clusters of Kontiki with default options, each node in a worker.

import { join } from 'node:path';
import { freePorts } from '../../test/support/process-ports.ts';
import { until } from '../../test/support/process-wait.ts';
import { startPostgres } from './servers.ts';
import type { Testbed } from './testbed.ts';
import type { Worker } from './worker.ts';

export const THIS_BUILD: string = join(import.meta.dirname, '../../dist/node/index.js');
export type Role = 'leader' | 'follower';

/** Three nodes with disks. */
export async function startNodes(testbed: Testbed, library: string): Promise<Worker[]> {
  const peers = Object.fromEntries((await addresses(3)).map((address, i) => [i + 1, address]));
  const start = (id: number) => {
    const directory = join(testbed.directory, `${id}`);
    return testbed.startWorker('./kontiki.mjs', { library, id, peers, directory });
  };
  return Promise.all([1, 2, 3].map(start));
}

/** Instances without a store, of which three vote. */
export async function startInstances(
  testbed: Testbed,
  library: string,
  count: number,
): Promise<Worker[]> {
  const instances = await addresses(count);
  const start = (address: string) =>
    testbed.startWorker('./kontiki.mjs', {
      library,
      instances,
      address,
      voters: 3,
    });
  return Promise.all(instances.map(start));
}

/** As most services run it: joinCluster() with a PostgreSQL server of its own. */
export async function startJoined(testbed: Testbed, library: string, count = 3): Promise<Worker[]> {
  const { user, password, host, port } = await startPostgres(testbed);
  const store = `postgres://${user}:${password}@${host}:${port}/postgres`;
  const peers = await addresses(count);
  const start = (address: string) =>
    testbed.startWorker('./kontiki.mjs', { library, store, peers, address });
  return Promise.all(peers.map(start));
}

export function workerWith(role: Role, workers: readonly Worker[]): Promise<Worker> {
  return until(`a node is a ${role}`, async () => {
    const roles = await Promise.all(workers.map(worker => worker.call<Role>('role')));
    return workers[roles.indexOf(role)];
  });
}

async function addresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map(port => `127.0.0.1:${port}`);
}
