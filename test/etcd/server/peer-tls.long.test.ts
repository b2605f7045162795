// Servers whose members are protected from strangers: a cluster is founded, loses its leader, and takes a
// member back whose disk is empty, with every one of these connections encrypted.

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { tcpTransport } from '../../../src/library/entry/index.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { testDirectory } from '../../support/directories.ts';
import { until } from '../../support/process-wait.ts';
import { type ClusterOptions, ProcessCluster } from '../../support/processes.ts';

let dir: string;
beforeEach(() => {
  dir = testDirectory();
});

function bySecret(): ClusterOptions {
  writeFileSync(join(dir, 'secret'), 'what all members know, and nobody else\n');
  return { flags: ['--peer-secret-file', join(dir, 'secret')] };
}

function byCertificates(): ClusterOptions {
  const authority = new Authority(dir);
  const { certFile, keyFile } = authority.issue('member', ['127.0.0.1']);
  const files = ['--peer-cert-file', certFile, '--peer-key-file', keyFile];
  const flags = [...files, '--peer-trusted-ca-file', authority.certFile, '--peer-client-cert-auth'];
  return { peerScheme: 'https', flags };
}

/** What somebody without a proof learns at the port for members. */
function askAsStranger(peerUrl: string): Promise<string | null> {
  const log = () => {};
  const identity = { clusterId: 0, nodeId: 99, address: '127.0.0.1:1', log };
  const transport = tcpTransport().create(identity);
  return new Promise(resolve => {
    transport.ask(new URL(peerUrl).host, ({ problem }) => {
      void transport.close().then(() => resolve(problem));
    });
  });
}

test.each([
  ['a secret', bySecret, true],
  ['certificates', byCertificates, hasOpenssl()],
] as const)('a cluster by %s lives through losses', { timeout: 90_000 }, async (_, how, canRun) => {
  if (!canRun) return;
  await using cluster = await ProcessCluster.start(how());
  await using client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 10_000 });
  await cluster.explain(async () => {
    await client.put('k', '1');
    const lost = await cluster.leader();
    await cluster.kill(lost);
    await until('there is another leader', async () => (await cluster.leader()) !== lost, 20_000);
    const { header } = await client.put('k', '2');
    rmSync(cluster.member(lost).dataDir, { recursive: true });
    await cluster.restart(lost);
    const back = new EtcdClient({ endpoints: [cluster.member(lost).endpoint] });
    expect((await back.get('k'))?.modRevision).toBe(header?.revision);
    back.close();
    expect(await askAsStranger(cluster.member(lost).peerUrl)).toMatch(/closed|reset/i);
    const { members } = await client.members.list();
    expect(members.flatMap(member => member.peerUrls).sort()).toEqual(
      cluster.members.map(member => member.peerUrl).sort(),
    );
  });
});
