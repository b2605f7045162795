// Scheduled backups between real processes. backups.proof.test.ts has large stores, kills and the last release.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { shellWord } from '../../../src/core/base/shell-word.ts';
import { systemHost } from '../../../src/core/base/system-host.ts';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { backupFileName, listBackups } from '../../../src/etcd/server/backup/backup-dir.ts';
import { runHere } from '../../cli/program.ts';
import { backupMetric } from '../../support/backups.ts';
import { b64, must } from '../../support/json-calls.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

vi.setConfig({ testTimeout: 90_000 });

test('one member makes a backup, a failed command is retried elsewhere, and a restart makes no second one', async () => {
  await using cluster = await ProcessCluster.create();
  const dir = join(cluster.directory, 'backups');
  const calls = join(cluster.directory, 'calls');
  mkdirSync(dir);
  const command = `echo "$BACKUP_FILE" >> ${calls}; test $(wc -l < ${calls}) -gt 1`;
  const flags = [`--backup-dir=${dir}`, '--backup-schedule=8000h', `--backup-command=${command}`];
  for (const member of cluster.members) member.spawn(flags);
  const times = () =>
    Promise.all(cluster.members.map(one => backupMetric(one, 'last_success_timestamp_seconds')));
  await until('all members know of the backup', async () => (await times()).every(Boolean), 60_000);
  const before = await times();
  expect(cluster.logs()).toContain('--backup-command exited with code 1');

  await cluster.killAll();
  for (const member of cluster.members) member.spawn(flags);
  await cluster.ready();
  await cluster.converged();
  expect(await times()).toEqual(before);
  const files = await listBackups(systemHost, dir);
  expect(files).toHaveLength(1);
  expect(readFileSync(calls, 'utf8')).toBe(`${files[0]!.path}\n`.repeat(2));
});

test('with authentication on, backups resume once their directory is usable, and old ones go', async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const dir = join(cluster.directory, 'backups');
  const member = cluster.member(0);
  await member.terminate();
  writeFileSync(dir, 'not a directory');
  member.spawn([
    `--backup-dir=${dir}`,
    '--backup-schedule=1s',
    '--backup-keep=1',
    '--bcrypt-cost=4',
  ]);
  await cluster.ready();
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  const door = { way: 'gRPC', endpoint: member.endpoint } as const;
  await must(door, 'kv/put', { key: b64('k') });
  await must(door, 'auth/user/add', { name: 'root', password: 'secret' });
  await must(door, 'auth/user/grant', { user: 'root', role: 'root' });
  await must(door, 'auth/enable', {});
  await expect(client.get('k')).rejects.toThrow();
  await member.waitForOutput('a backup failed');
  expect(await backupMetric(member, 'failures_total')).toBeGreaterThan(0);

  rmSync(dir);
  const first = await until('a backup exists', async () => (await listBackups(systemHost, dir))[0]);
  await until('the first backup is removed', () => !existsSync(first.path));
  expect(await member.terminate()).toBe(0);
  const [newest] = await listBackups(systemHost, dir);
  const { stdout } = await runHere(['snapshot', 'status', newest!.path, '-o', 'json']);
  expect(JSON.parse(stdout)).toMatchObject({ revision: 2, hasPermissions: true });
});

test('a member whose disk fails while it records a backup exits with the reason', async () => {
  await using cluster = await ProcessCluster.create({ size: 1 });
  const dir = join(cluster.directory, 'backups');
  const member = cluster.member(0);
  mkdirSync(dir);
  // Timers of the start must not keep the process alive.
  const command = `sleep 1; touch ${shellWord(`${member.dataDir}.fail`)}`;
  member.spawn(
    [`--backup-dir=${dir}`, `--backup-command=${command}`],
    ['--require', join(import.meta.dirname, '../../support/server-faults.cjs')],
  );
  await until('the member ends', () => !member.isRunning, 60_000);
  expect(member.output()).toContain('The server has failed.');
});

test("a future date and a lost revision do not outrank a new backup, and other clusters' files stay", async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const dir = join(cluster.directory, 'backups');
  const member = cluster.member(0);
  const { header } = await must({ way: 'gRPC', endpoint: member.endpoint }, 'kv/put', {
    key: b64('k'),
  });
  await member.terminate();
  const files = (cluster: string, time: number) => {
    const name = backupFileName({ time, cluster, revision: 99 });
    return [`.${name}.01234567.part`, name];
  };
  const own = files(BigInt(header.cluster_id).toString(16), Date.UTC(2199, 0));
  const kept = [...files('b', 1000), '.lineage-b.json', 'my.db'];
  mkdirSync(dir);
  for (const name of [...own, ...kept]) writeFileSync(join(dir, name), '');
  member.spawn([`--backup-dir=${dir}`, '--backup-schedule=8000h', '--backup-keep=1']);
  await member.waitForOutput('wrote a backup');
  expect(member.output()).toContain('the last backup has writes that this cluster lacks');
  const newest = (await listBackups(systemHost, dir)).at(-1)!;
  expect(newest.time).toBeLessThanOrEqual(Date.now());
  expect(readdirSync(dir).sort()).toEqual([...kept, backupFileName(newest)].sort());
});
