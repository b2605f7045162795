// A restore at an empty start between real processes: its advice, kills and peer security.

import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { systemHost } from '../../../src/core/base/system-host.ts';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { backupFileName, listBackups } from '../../../src/etcd/server/backup/backup-dir.ts';
import { importingDir } from '../../../src/etcd/server/files/data-dir.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { backupDirOf, loseAllVolumes, restoreFlags, saveBackup } from './restoring.ts';

vi.setConfig({ testTimeout: 240_000 });

async function put(cluster: ProcessCluster, key: string, value: string): Promise<void> {
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  await client.put(key, value);
}

/** Waits for the members, checks that they are one cluster with this value for `k`, and returns the cluster's id. */
async function expectValue(cluster: ProcessCluster, value: string): Promise<bigint> {
  await cluster.explain(() => cluster.ready(90_000));
  const ids = new Set<bigint>();
  for (const [number, { endpoint }] of cluster.members.entries()) {
    await using client = new EtcdClient({ endpoints: [endpoint] });
    expect(await client.getText('k')).toBe(value);
    ids.add((await cluster.status(number, 10_000)).header!.clusterId);
  }
  expect(ids.size).toBe(1);
  return [...ids][0]!;
}

test('a scheduled backup is restored with --peer-auto-tls and --wal-dir', async () => {
  await using cluster = await ProcessCluster.create({
    peerScheme: 'https',
    flags: ['--peer-auto-tls'],
  });
  const dir = backupDirOf(cluster);
  const start = () => {
    for (const one of cluster.members)
      one.spawn([`--backup-dir=${dir}`, '--backup-schedule=1s', `--wal-dir=${one.dataDir}.wal`]);
  };
  start();
  await cluster.member(0).waitForOutput('create it if this is a new cluster');
  mkdirSync(dir);
  await cluster.ready();
  await put(cluster, 'k', 'saved');
  const old = await expectValue(cluster, 'saved');
  await until(
    'the key is backed up',
    async () => (await listBackups(systemHost, dir)).at(-1)?.revision === 2,
  );
  await loseAllVolumes(cluster);
  start();
  expect(await expectValue(cluster, 'saved')).not.toBe(old);
  await until(
    'backups go on',
    async () => (await listBackups(systemHost, dir)).at(-1)!.revision > 1e9,
  );
});

test('the advice for a refused, misnamed and damaged backup leads to a restored cluster', async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const dir = backupDirOf(cluster);
  const member = cluster.member(0);
  await put(cluster, 'k', 'saved');
  const aside = join(cluster.directory, 'backup.db');
  renameSync(await saveBackup(cluster), aside);
  const waitFor = async (text: string) => {
    await member.kill();
    member.spawn([...restoreFlags(cluster), '--refuse-empty-cluster']);
    await member.waitForOutput(text);
  };
  await loseAllVolumes(cluster);
  await waitFor('put a backup into the backup location');
  renameSync(aside, join(dir, 'backup.db'));
  await waitFor('rename it to');
  const name = /rename it to ([\w-]+\.db)/.exec(member.output())![1]!;
  await member.kill();
  renameSync(join(dir, 'backup.db'), join(dir, name));
  const damaged = join(dir, backupFileName({ time: Date.now() + 5000, cluster: 'a', revision: 9 }));
  writeFileSync(damaged, randomBytes(10_000));
  await waitFor('remove it to restore the backup before it');
  rmSync(damaged);
  await expectValue(cluster, 'saved');
});

test('kills during a restore end in one cluster, which a wiped member later rejoins', async () => {
  await using cluster = await ProcessCluster.start();
  for (let i = 0; i < 60; i++) await put(cluster, `fill/${i}`, 'x'.repeat(1_000_000));
  await put(cluster, 'k', 'saved');
  await saveBackup(cluster);
  await loseAllVolumes(cluster);
  for (const member of cluster.members) member.spawn(restoreFlags(cluster));
  const loader = await until(
    'a member restores',
    () => cluster.members.find(one => one.output().includes('are empty: restoring')),
    60_000,
  );
  const other = cluster.members.find(one => one !== loader)!;
  const snapshots = ({ dataDir } = loader) =>
    readdirSync(join(dataDir, 'member', 'snapshots')).join();
  const moments = [
    [loader, () => existsSync(importingDir(loader.dataDir))],
    [loader, () => snapshots().includes('.snap')],
    [other, () => snapshots(other).includes('.snap')],
    [loader, () => snapshots().endsWith('.snap')],
  ] as const;
  for (const [member, isReached] of moments) {
    await cluster.explain(() => until(`${isReached}`, isReached, 60_000));
    await member.kill();
    member.spawn(restoreFlags(cluster));
  }
  const id = await expectValue(cluster, 'saved');
  expect(existsSync(importingDir(loader.dataDir))).toBe(false);

  await put(cluster, 'k', 'later');
  await loader.loseDisk();
  loader.spawn(restoreFlags(cluster));
  expect(await expectValue(cluster, 'later')).toBe(id);
});
