import { spawn } from 'node:child_process';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { nameServer, SERVFAIL } from '../../support/name-server.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { serverCommand } from '../../support/process-program.ts';
import { RunningProgram } from '../../support/running-program.ts';

const PATIENT = { timeout: 60_000 };
const READY = 'ready to serve client requests';
const folder = temporaryDirectory();
const peers = await freePorts(4);
const clients = await freePorts(4);
let records = peers.slice(0, 3).map(port => `localhost:${port}`);
const HTTPS_NAME = '_etcd-server-ssl-blue._tcp.shop.test';
const hosts = new Map<string, string[]>([[HTTPS_NAME, [SERVFAIL]]]);
const dns = await nameServer(name =>
  name === '_etcd-server-blue._tcp.shop.test' ? records : (hosts.get(name) ?? []),
);
/** The system's look-up ignores setServers(), so the test's names are sent to its name server too. */
const PRELOAD = `import dns from 'node:dns';
  dns.setServers(['${dns.address}']);
  const { lookup } = dns;
  dns.lookup = (name, options, done) => name.endsWith('.test')
    ? dns.resolve4(name, (error, found) => done(error, found?.map(address => ({ address, family: 4 }))))
    : lookup(name, options, done);`;
const command = await serverCommand();

afterAll(() => {
  dns.close();
  removeDirectory(folder);
});

function serve(i: number, says: string): Promise<RunningProgram> {
  const flags = [
    ...[
      '--discovery-srv=shop',
      '--discovery-srv-name=blue',
      `--name=m${i}`,
      `--data-dir=${folder}/${i}`,
    ],
    `--listen-peer-urls=http://127.0.0.1:${peers[i]}`,
    `--listen-client-urls=http://127.0.0.1:${clients[i]}`,
  ];
  return start(flags, says);
}

async function start(flags: string[], says: string): Promise<RunningProgram> {
  const env = {
    ...COMPILE_CACHE,
    PATH: process.env.PATH,
    LOCALDOMAIN: 'test',
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(PRELOAD)}`,
  };
  const child = spawn(command[0]!, [...command.slice(1), ...flags], { env });
  const server = new RunningProgram(child);
  onTestFinished(async () => void (await server.kill('SIGKILL')));
  await expect.poll(() => server.log, PATIENT).toContain(says);
  return server;
}

test('servers find each other by SRV records, and need them no longer once they have data', async () => {
  const servers = await Promise.all([0, 1, 2].map(i => serve(i, READY)));
  await serve(3, 'is none of http://localhost');
  expect(servers[0]!.log).toContain('using the records of one name only');
  records = [];
  await serve(3, 'ESERVFAIL');
  hosts.delete(HTTPS_NAME);
  await serve(3, 'have no SRV records');
  await servers[0]!.kill('SIGTERM');
  await serve(0, READY);
  await using client = new EtcdClient({ endpoints: [`127.0.0.1:${clients[0]}`] });
  const members = async () =>
    (await client.members.list()).members.map(({ name, peerUrls }) => `${name} ${peerUrls}`).sort();
  await expect
    .poll(members, PATIENT)
    .toEqual([0, 1, 2].map(i => `m${i} http://localhost:${peers[i]}`));
}, 180_000);

test('members follow a name to its new address', async () => {
  const ports = await freePorts(6);
  const url = (i: number) => `http://m${i}.shop.test:${ports[i]}`;
  const serveAt = (i: number, address: string) => {
    hosts.set(`m${i}.shop.test`, [address]);
    const flags = [
      ...[`--name=m${i}`, `--data-dir=${folder}/named-${i}`, '--allow-insecure-peers'],
      `--initial-cluster=${[0, 1, 2].map(n => `m${n}=${url(n)}`)}`,
      `--initial-advertise-peer-urls=${url(i)}`,
      `--listen-peer-urls=http://${address}:${ports[i]}`,
      `--listen-client-urls=http://127.0.0.1:${ports[3 + i]}`,
    ];
    return start(flags, READY);
  };
  const servers = await Promise.all([0, 1, 2].map(i => serveAt(i, '127.0.0.1')));
  await Promise.all([1, 2].map(i => servers[i]!.kill('SIGKILL')));
  // The only majority now needs a link from m0, which has never stopped, to the new address.
  await serveAt(2, '127.0.0.2');
  await using client = new EtcdClient({ endpoints: [`127.0.0.1:${ports[5]}`] });
  await client.put('moved', 'yes', { deadlineMs: PATIENT.timeout });
  expect(await client.get('moved')).not.toBeNull();
}, 180_000);
