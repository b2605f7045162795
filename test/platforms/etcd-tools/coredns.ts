// CoreDNS serves names out of Kontiki, whose leader is killed meanwhile:
//   npx tsx test/platforms/etcd-tools/coredns.ts
// Needs Go, and some minutes for the first build.

import { execFileSync, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const TTL_SECONDS = 3;
const directory = join(root, 'node_modules', '.cache', 'coredns');
const program = join(directory, 'coredns');
mkdirSync(directory, { recursive: true });
execFileSync('go', ['build', '-o', program, '.'], {
  cwd: join(root, 'test/platforms/etcd-tools/coredns'),
});

await using cluster = await ProcessCluster.start();
await using client = new EtcdClient({ endpoints: cluster.endpoints });
const [port] = await freePorts(1);
const endpoints = cluster.members.map(({ clientUrl }) => clientUrl).join(' ');
const settings = join(cluster.directory, 'Corefile');
writeFileSync(
  settings,
  `example.test:${port} {\n  bind 127.0.0.1\n  etcd {\n    endpoint ${endpoints}\n  }\n}\n`,
);
const server = spawn(program, ['-conf', settings], { stdio: 'inherit' });
const resolver = new Resolver({ timeout: 1000, tries: 1 });
resolver.setServers([`127.0.0.1:${port}`]);

/** Sorted; empty for a name that is not there; null while the server can't tell. */
async function addresses(name: string): Promise<string | null> {
  try {
    return (await resolver.resolve4(`${name}.example.test`)).sort().join();
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOTFOUND' ? 'none' : null;
  }
}

async function expectAddresses(name: string, wanted: string): Promise<void> {
  await until(`${name} is ${wanted}`, async () => (await addresses(name)) === wanted);
  console.log(`${name}.example.test: ${wanted}`);
}

const host = (address: string) => JSON.stringify({ host: address });
try {
  await client.put('/skydns/test/example/web/1', host('10.0.0.1'));
  await client.put('/skydns/test/example/web/2', host('10.0.0.2'));
  await expectAddresses('web', '10.0.0.1,10.0.0.2');
  await cluster.kill(await cluster.leader());
  await client.put('/skydns/test/example/web/3', host('10.0.0.3'));
  await client.delete('/skydns/test/example/web/1');
  await expectAddresses('web', '10.0.0.2,10.0.0.3');
  const lease = await client.leases.grant(TTL_SECONDS);
  await client.put('/skydns/test/example/job', host('10.0.0.9'), { lease: lease.id });
  await expectAddresses('job', '10.0.0.9');
  await expectAddresses('job', 'none');
} finally {
  server.kill();
}
