import { spawn } from 'node:child_process';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../src/client/index.ts';
import { RunningProgram } from '../programs/sandbox.ts';
import { nameServer } from '../support/name-server.ts';
import { endWithThisProcess } from '../support/process-children.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { serverCommand } from '../support/process-program.ts';

const PATIENT = { timeout: 60_000 };
const folder = temporaryDirectory();
const [peers, clients] = [await freePorts(4), await freePorts(4)];
let records = peers.slice(0, 3).map(port => `localhost:${port}`);
const dns = await nameServer(name => (name === '_etcd-server-blue._tcp.shop.test' ? records : []));
const command = await serverCommand();

afterAll(() => {
  dns.close();
  removeDirectory(folder);
});

async function serve(i: number, says: string): Promise<RunningProgram> {
  const preload = `import dns from 'node:dns'; dns.setServers(['${dns.address}'])`;
  const env = {
    PATH: process.env.PATH,
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}`,
  };
  const flags = [
    ...[
      '--discovery-srv=shop.test',
      '--discovery-srv-name=blue',
      `--name=m${i}`,
      `--data-dir=${folder}/${i}`,
    ],
    `--listen-peer-urls=http://127.0.0.1:${peers[i]}`,
    `--listen-client-urls=http://127.0.0.1:${clients[i]}`,
  ];
  const child = spawn(command[0]!, [...command.slice(1), ...flags], { env });
  endWithThisProcess(child);
  const server = new RunningProgram(child);
  onTestFinished(async () => void (await server.kill('SIGKILL')));
  await expect.poll(() => server.log, PATIENT).toContain(says);
  return server;
}

test('servers find each other by SRV records, and need them no longer once they have data', async () => {
  const ready = 'ready to serve client requests';
  const servers = await Promise.all([0, 1, 2].map(i => serve(i, ready)));
  await serve(3, 'is none of http://localhost');
  records = [];
  await serve(3, 'have no SRV records');
  await servers[0]!.kill('SIGTERM');
  await serve(0, ready);
  await using client = new EtcdClient({ endpoints: [`127.0.0.1:${clients[0]}`] });
  const members = async () =>
    (await client.members.list()).members.map(({ name, peerUrls }) => `${name} ${peerUrls}`).sort();
  await expect
    .poll(members, PATIENT)
    .toEqual([0, 1, 2].map(i => `m${i} http://localhost:${peers[i]}`));
}, 180_000);
