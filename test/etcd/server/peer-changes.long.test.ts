// How members know each other when keys, certificates and URLs change.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { runHere, succeeds } from '../../cli/program.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF, sampledInCi } from '../../support/proof.ts';

vi.setConfig({ testTimeout: 120_000 });

const clientOf = (endpoints: string[]) => new EtcdClient({ endpoints, deadlineMs: 30_000 });

function certificateFlags(authority: Authority, name: string, host: string): string[] {
  const { certFile, keyFile } = authority.issue(name, [host]);
  const own = ['--peer-cert-file', certFile, '--peer-key-file', keyFile];
  return [...own, '--peer-trusted-ca-file', authority.certFile];
}

test('with --peer-auto-tls a member keeps its key, and a new key gets in only by remove and add', async () => {
  await using cluster = await ProcessCluster.start({
    peerScheme: 'https',
    flags: ['--peer-auto-tls'],
  });
  const first = cluster.member(0);
  const lost = cluster.member(2);
  await using client = clientOf([first.endpoint]);
  await cluster.explain(async () => {
    await lost.waitForOutput('ready to serve');
    const { memberId, clusterId } = (await cluster.status(2, 30_000)).header!;
    expect([memberId, clusterId].map(id => id.toString(16).length)).toEqual([16, 16]);
    await client.put('k', 'v');
    await first.terminate();
    const recovery = await runHere(['recover', '--data-dir', first.dataDir, '--peer-auto-tls']);
    expect(recovery.stderr).toContain('the quorum is not lost');
    // The replicated state names the keys too.
    rmSync(join(first.dataDir, 'member', 'known-peers'));
    await lost.terminate();
    rmSync(lost.dataDir, { recursive: true });
    lost.spawn();
    await cluster.restart(0);
    await first.waitForOutput('differs from the recorded key of n3');
    await lost.waitForOutput('serving clients');
    await lost.waitForOutput('Its key for --peer-auto-tls is gone too: `member remove`', 30_000);
    await lost.waitForOutput('empty its --data-dir');
    expect((await cluster.status(2, 30_000)).raftIndex).toBe(0);

    await lost.loseDisk();
    lost.spawn(['--initial-cluster-token', 'another']);
    await first.waitForOutput('is not a member and has not been added');
    await lost.kill();

    await client.members.remove(memberId);
    await client.members.add([lost.peerUrl]);
    rmSync(lost.dataDir, { recursive: true });
    lost.spawn(['--initial-cluster-state', 'existing']);
    await cluster.serving(2);
    await using back = clientOf([lost.endpoint]);
    expect(await back.get('k')).not.toBeNull();
  });
});

if (IS_PROOF)
  test('with --peer-auto-tls a member that is expected after a recovery says that its key is new', async () => {
    await using cluster = await ProcessCluster.start({
      size: 2,
      peerScheme: 'https',
      flags: ['--peer-auto-tls'],
    });
    const first = cluster.member(0);
    const lost = cluster.member(1);
    await lost.waitForOutput('ready to serve');
    await cluster.killAll();
    await succeeds(
      runHere(['recover', '--data-dir', first.dataDir, '--peer-auto-tls', '--accept-data-loss']),
    );
    rmSync(lost.dataDir, { recursive: true });
    await cluster.restart(0);
    lost.spawn();
    await lost.waitForOutput('is expected by its cluster', 30_000);
    await lost.waitForOutput('If it was a member before, its key');
  });

test('a first contact is remembered across a restart, and a damaged list stops the start', async () => {
  await using cluster = await ProcessCluster.create({
    peerScheme: 'https',
    flags: ['--peer-auto-tls'],
  });
  const first = cluster.member(0);
  const second = cluster.member(1);
  const known = join(first.dataDir, 'member', 'known-peers');
  for (const member of [first, second]) member.spawn();
  await until('they have met', () => readFileSync(known), 30_000);
  await cluster.killAll();
  rmSync(second.dataDir, { recursive: true });
  for (const member of [first, second]) member.spawn();
  await first.waitForOutput('differs from the recorded key of n2');
  await cluster.killAll();
  writeFileSync(known, '');
  first.spawn();
  await first.waitForOutput('line 1 is damaged');
});

test.runIf(hasOpenssl()).each(
  sampledInCi(
    [
      ['member by member', [[0], [1], [2]]],
      ['at once', [[0, 1, 2]]],
    ],
    (_, i) => i === 0,
  ),
)('certificates and URLs change from addresses to names, %s', async (_, rounds) => {
  await using cluster = await ProcessCluster.create({ peerScheme: 'https' });
  await using client = clientOf(cluster.endpoints);
  const authority = new Authority(cluster.directory);
  const startAt = (host: string, number: number): Promise<void> => {
    const urls = cluster.members.map(({ peerUrl }) => peerUrl.replace('127.0.0.1', host));
    cluster
      .member(number)
      .spawn([
        ...certificateFlags(authority, `${host}-${number}`, host),
        ...['--initial-advertise-peer-urls', urls[number]!],
        ...['--initial-cluster', urls.map((url, i) => `n${i + 1}=${url}`).join(',')],
      ]);
    return cluster.member(number).waitForOutput('ready to serve', 30_000);
  };
  await cluster.explain(async () => {
    await Promise.all([0, 1, 2].map(number => startAt('127.0.0.1', number)));
    for (const round of rounds) {
      await Promise.all(round.map(number => cluster.member(number).terminate()));
      if (round.length === 1) await client.put('k', 'while one is down');
      await Promise.all(round.map(number => startAt('localhost', number)));
    }
    await client.put('k', 'by names');
    const { members } = await client.members.list();
    expect(members.map(({ peerUrls }) => new URL(peerUrls[0]!).hostname)).toEqual(
      Array(3).fill('localhost'),
    );
  });
});

test.runIf(hasOpenssl())(
  'a member with a new certificate moves to the URL that member update has named',
  async () => {
    await using cluster = await ProcessCluster.create({ size: 2, peerScheme: 'https' });
    await using client = clientOf(cluster.endpoints);
    const authority = new Authority(cluster.directory);
    const flags = certificateFlags(authority, 'old', '127.0.0.1');
    for (const member of cluster.members) member.spawn(flags);
    for (const member of cluster.members) await member.waitForOutput('ready to serve', 30_000);
    const url = `https://localhost:${await freePorts(1)}`;
    await client.members.update((await cluster.status(1, 30_000)).header!.memberId, [url]);
    await cluster.converged();
    await cluster.member(1).terminate();
    const urls = ['--listen-peer-urls', url, '--initial-advertise-peer-urls', url];
    cluster.member(1).spawn([...certificateFlags(authority, 'new', 'localhost'), ...urls]);
    await cluster.explain(() => cluster.ready());
    expect((await client.put('k', 'v')).header?.revision).toBe(2);
  },
);
