// Members whose logs nobody can take, and who may open few files: n1 writes its log to a full disk, the
// readers of the other logs go away after two lines, and strangers hold more connections open than a member
// has descriptors. No member ends, the leader stays, and nothing acknowledged is lost.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { serverCommand } from '../../support/process-program.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const DESCRIPTORS = 256;
const STRANGERS = 300;
const WRITES = 50;
const POOR = `
  ulimit -n ${DESCRIPTORS}
  case "$*" in
    *"--name n1 "*) exec "$@" >/dev/full 2>&1 ;;
    *) exec "$@" > >(head -n 2 >/dev/null) 2>&1 ;;
  esac`;

let cluster: ProcessCluster;
let client: EtcdClient;
const strangers: Socket[] = [];

const isLinux = process.platform === 'linux';

beforeAll(async () => {
  if (!isLinux) return; // Only Linux has /dev/full.
  const command = ['bash', '-c', POOR, 'bash', ...(await serverCommand())];
  cluster = await ProcessCluster.start({ command });
  client = new EtcdClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  for (const socket of strangers) socket.destroy();
  client?.close();
  await cluster?.stop();
});

async function write(prefix: string): Promise<void> {
  for (let i = 0; i < WRITES; i++) await client.put(`${prefix}/${i}`, 'v');
}

/** Resolves once the member has taken the connection or turned it away. */
async function connectTo(endpoint: string): Promise<void> {
  const [host, port] = endpoint.split(':') as [string, string];
  const socket = connect(Number(port), host);
  strangers.push(socket);
  socket.on('error', () => {});
  await Promise.race([once(socket, 'connect'), once(socket, 'close')]);
}

test.skipIf(!isLinux)(
  'no log and no descriptors left: the members serve on',
  { timeout: 60_000 },
  async () => {
    // Each change of the members' links is a line.
    const follower = await cluster.follower();
    await cluster.kill(follower);
    await write('lonely');
    await cluster.restart(follower);
    const leader = await cluster.leader();
    const { raftTerm } = await cluster.status(leader);
    for (const endpoint of cluster.endpoints) {
      await Promise.all(Array.from({ length: STRANGERS }, () => connectTo(endpoint)));
    }
    await write('crowded');
    expect(cluster.members.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
    for (const socket of strangers) socket.destroy();
    await until('the leader takes connections again', async () => {
      const newcomer = new EtcdClient({ endpoints: [cluster.endpoints[leader]!] });
      const found = await newcomer.getAll('').finally(() => newcomer.close());
      expect(found).toHaveLength(2 * WRITES);
      return true;
    });
    expect((await cluster.status(leader)).raftTerm).toBe(raftTerm);
    const metrics = await fetch(`${cluster.member(leader).clientUrl}/metrics`);
    expect(await metrics.text()).toMatch(/client_connections_refused_total [1-9]/);
  },
);
