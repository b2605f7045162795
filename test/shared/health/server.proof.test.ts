// Takes real servers through each problem, finds the same verdict in every place on every member, and runs each
// problem's command as it is printed.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { shellWord } from '../../../src/core/base/shell-word.ts';
import { selfSignedFiles } from '../../../src/core/tls/self-signed.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import type { ProblemName } from '../../../src/shared/health/report.ts';
import { ask, b64, type Door, must } from '../../support/json-calls.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { buildReleased, LAST_RELEASE } from '../../support/released.ts';
import { addStrayKey } from '../../support/stray-key.ts';
import { inConsole, inLog, inMetrics, inStatus, runCommand, statusOf, untested } from './places.ts';

vi.setConfig({ testTimeout: 400_000, maxConcurrency: 3 });

const WAIT = { timeout: 120_000, interval: 1000 };
const ALL = [0, 1, 2];
const FAULTS = ['--require', join(import.meta.dirname, '../../support/server-faults.cjs')];

const create = (flags: string[] = [], size = 3) =>
  ProcessCluster.create({
    size,
    flags: ['--ui', '--election-timeout=2500', ...flags],
    nodeFlags: () => FAULTS,
  });

async function start(flags: string[] = []): Promise<ProcessCluster> {
  const cluster = await create(flags);
  for (const member of ALL) cluster.spawn(member);
  await cluster.ready(WAIT.timeout);
  return cluster;
}

const doorOf = ({ endpoints }: ProcessCluster, member = 0): Door => ({
  way: 'gRPC',
  endpoint: endpoints[member]!,
});
const put = (cluster: ProcessCluster, member = 0, bytes = 1) =>
  ask(doorOf(cluster, member), 'kv/put', { key: b64('k'), value: b64('v'.repeat(bytes)) });

/** @param hasStatus False if the member cannot list the members yet, which `kontiki status --endpoints` needs. */
async function finds(
  cluster: ProcessCluster,
  members: number[],
  expected: string,
  hasStatus = true,
) {
  for (const member of members.map(number => cluster.member(number))) {
    const ui = `${member.clientUrl}/ui`;
    const places = {
      log: async () => inLog(member.output()),
      metric: async () => inMetrics(await (await fetch(`${member.clientUrl}/metrics`)).text()),
      console: () => inConsole(ui),
      'status --url': () => inStatus('--url', ui),
      ...(hasStatus && { status: () => inStatus('--endpoints', member.endpoint) }),
    };
    for (const [place, read] of Object.entries(places))
      await vi.waitFor(
        async () => expect(await read(), `${place} of ${member.name}`).toBe(expected),
        WAIT,
      );
  }
}

async function runs(cluster: ProcessCluster, name: ProblemName, member = 0): Promise<string> {
  const { problems } = await statusOf('--endpoints', cluster.endpoints[member]!);
  return runCommand(problems, name, cluster.directory);
}

async function leaderFirst(cluster: ProcessCluster) {
  const leader = await cluster.leader();
  return [leader, ...ALL.filter(one => one !== leader)] as [number, number, number];
}

test('every problem is raised here, except that a stopped server exits, a current one names its errors, and all have one clock', () => {
  const source = readFileSync(import.meta.filename, 'utf8');
  expect(untested('server', source)).toEqual(['MEMBER_STOPPED', 'MEMBER_ERROR', 'CLOCK_SKEW']);
});

test.concurrent('members that have not started, or are lost', async () => {
  await using cluster = await create();
  cluster.spawn(0);
  await finds(cluster, [0], 'unavailable NOT_JOINED', false);
  await Promise.all([cluster.restart(1), cluster.restart(2)]);
  await finds(cluster, ALL, 'healthy');
  await cluster.kill(2);
  await finds(cluster, [0, 1], 'degraded MEMBER_UNREACHABLE');
  expect(await runs(cluster, 'MEMBER_UNREACHABLE')).toMatch(/^unreachable$/m);
  await cluster.kill(1);
  await finds(cluster, [0], 'unavailable MEMBER_UNREACHABLE NO_QUORUM');
  const { problems } = await statusOf('--endpoints', cluster.endpoints[0]!);
  await cluster.kill(0);
  expect(await runCommand(problems, 'NO_QUORUM')).toContain('--accept-data-loss');
});

test.concurrent('disks that stall, one after the other', async () => {
  await using cluster = await start();
  const [leader, b, c] = await leaderFirst(cluster);
  const fileOf = (member: number) => `${cluster.member(member).dataDir}.stall`;
  const stall = async (member: number) => {
    writeFileSync(fileOf(member), '');
    await put(cluster, leader).catch(() => {});
  };
  await stall(c);
  await finds(cluster, ALL, 'degraded DISK_STALLED');
  await using client = new EtcdClient({
    endpoints: [cluster.endpoints[leader]!],
    deadlineMs: 60_000,
  });
  for (let i = 0; i < 6; i++)
    await Promise.all(Array.from({ length: 1000 }, () => client.put('k', 'v')));
  await finds(cluster, ALL, 'degraded DISK_STALLED MEMBER_LAGGING');
  expect(await runs(cluster, 'MEMBER_LAGGING')).toMatch(/^degraded.*exit 1/s);
  await stall(b);
  await finds(cluster, ALL, 'degraded DISK_STALLED MEMBER_LAGGING WRITES_STALLED');
  expect(await runs(cluster, 'WRITES_STALLED')).toMatch(/^degraded.*exit 1/s);
  await stall(leader);
  await finds(cluster, ALL, 'unavailable DISK_STALLED MEMBER_LAGGING NO_LEADER');
  expect(await runs(cluster, 'NO_LEADER')).toMatch(/^unavailable.*exit 2/s);
  for (const member of ALL) rmSync(fileOf(member));
  await finds(cluster, ALL, 'healthy');
});

test.concurrent('a link that fails in one direction, and then in both', async () => {
  await using cluster = await start();
  const [, b, c] = await leaderFirst(cluster);
  const cut = async (from: number, to: number) => {
    writeFileSync(`${cluster.member(from).dataDir}.cut`, new URL(cluster.member(to).peerUrl).port);
    await cluster.kill(from);
    await cluster.restart(from);
  };
  await cut(b, c);
  await finds(cluster, ALL, 'healthy LINK_ONE_WAY');
  expect(await runs(cluster, 'LINK_ONE_WAY')).toMatch(/^open$/m);
  await cut(c, b);
  await finds(cluster, ALL, 'degraded LINK_DOWN');
  expect(await runs(cluster, 'LINK_DOWN')).toMatch(/^open$/m);
});

test.concurrent('a database that fills up, an alarm, and a leader that changes often', async () => {
  await using cluster = await start(['--quota-backend-bytes=8000000']);
  // 91 % of the quota. A loop that waits for that size can exceed the quota, because the reported size lags behind.
  for (let i = 0; i < 71; i++) expect(await put(cluster, 0, 100_000)).not.toHaveProperty('code');
  await finds(cluster, ALL, 'healthy DATABASE_NEARLY_FULL');
  expect(await runs(cluster, 'DATABASE_NEARLY_FULL')).toMatch(/exit 0/);
  await finds(cluster, ALL, 'healthy');
  await until('a put fails', async () => 'code' in (await put(cluster, 0, 100_000)), WAIT.timeout);
  await finds(cluster, ALL, 'degraded DATABASE_FULL');
  expect(await runs(cluster, 'DATABASE_FULL')).toMatch(/exit 0/);
  await finds(cluster, ALL, 'healthy');
  expect(await put(cluster, 0, 100_000)).not.toHaveProperty('code');

  await must(doorOf(cluster), 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' });
  await finds(cluster, ALL, 'degraded ALARM');
  expect(await runs(cluster, 'ALARM')).toMatch(/exit 0/);
  for (let i = 0; i < 9; i++) {
    const [from, to] = await leaderFirst(cluster);
    const targetID = String((await cluster.status(to)).header!.memberId);
    await must(doorOf(cluster, from), 'maintenance/transfer-leadership', { targetID });
  }
  await finds(cluster, ALL, 'healthy LEADER_FLAPPING');
});

test.concurrent('failing backups, a certificate that expires, and a volume that fills up', async () => {
  await using cluster = await create();
  const path = (name: string) => join(cluster.directory, name);
  const { dataDir, clientUrl } = cluster.member(0);
  for (const dir of [path('backups'), dataDir]) mkdirSync(dir);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1500m', 'tmpfs', dataDir]);
  using _ = { [Symbol.dispose]: () => void execFileSync('umount', ['--lazy', dataDir]) };
  const { certFile, keyFile } = selfSignedFiles(path('tls'), ['localhost'], 0);
  const tls = [
    `--cert-file=${certFile}`,
    `--key-file=${keyFile}`,
    `--listen-client-urls=${clientUrl},https://127.0.0.1:${(await freePorts(1))[0]}`,
  ];
  const backups = [
    `--backup-dir=${path('backups')}`,
    `--backup-command=test -e ${shellWord(path('repaired'))}`,
  ];
  for (const member of ALL)
    cluster.member(member).spawn([...backups, ...(member === 0 ? tls : [])]);
  await finds(cluster, ALL, 'healthy BACKUP_FAILING CERTIFICATE_EXPIRING');
  expect(await runs(cluster, 'BACKUP_FAILING')).toMatch(/exit 0/);
  writeFileSync(path('repaired'), '');
  const { bavail, bsize } = statfsSync(dataDir);
  execFileSync('fallocate', ['-l', String(bavail * bsize - 145e6), join(dataDir, 'other')]);
  await finds(cluster, ALL, 'healthy CERTIFICATE_EXPIRING DISK_NEARLY_FULL');
  expect(await runs(cluster, 'DISK_NEARLY_FULL')).toContain(dataDir);
});

test.concurrent('a member that was repaired although its log could not be read', async () => {
  await using cluster = await start(['--auto-repair']);
  await cluster.member(2).terminate();
  const path = (...names: string[]) => join(cluster.member(2).dataDir, 'member', ...names);
  for (const name of readdirSync(path('log'))) writeFileSync(path('log', name), 'Z'.repeat(8192));
  cluster.spawn(2);
  await finds(cluster, ALL, 'healthy SET_ASIDE_UNVERIFIED');
  rmSync(path('damaged-1', 'UNVERIFIED'));
  await finds(cluster, ALL, 'healthy');
});

test.concurrent('a backup that is to be restored while the data is in place', async () => {
  await using cluster = await start();
  await cluster.member(2).terminate();
  const backups = [`--backup-dir=${cluster.directory}`, '--backup-schedule=off'];
  cluster.member(2).spawn([...backups, '--restore-from=tuesday.db']);
  await finds(cluster, ALL, 'healthy RESTORE_IGNORED');
});

test.concurrent('a member whose store differs', async () => {
  await using cluster = await start();
  await cluster.member(2).terminate();
  await addStrayKey(cluster.member(2).dataDir);
  await until('a write succeeds', () => must(doorOf(cluster), 'kv/put', { key: b64('right') }));
  cluster.spawn(2);
  await finds(cluster, ALL, 'degraded DATA_DIVERGED');
});

test.concurrent('a member that starts a cluster of its own, and so is missing from the declared list', async () => {
  await using cluster = await start(['--auto-members']);
  const { dataDir, name, peerUrl } = cluster.member(2);
  await cluster.kill(2);
  await finds(cluster, [0, 1], 'degraded MEMBER_UNREACHABLE');
  // A member that is only down counts as missing after two minutes.
  await pause(120_000);
  await finds(cluster, [0, 1], 'degraded MEMBER_UNREACHABLE SIZE_MISMATCH');
  expect(await runs(cluster, 'SIZE_MISMATCH')).toMatch(/n3.*exit 0/s);
  rmSync(dataDir, { recursive: true });
  // While the others run, the member would rejoin them.
  for (const member of [0, 1]) cluster.member(member).pause();
  cluster.member(2).spawn([`--initial-cluster=${name}=${peerUrl}`]);
  await cluster.serving(2);
  for (const member of [0, 1]) cluster.member(member).resume();
  await finds(cluster, [0, 1], 'degraded MEMBER_UNREACHABLE SIZE_MISMATCH TWO_CLUSTERS');
}, 700_000);

test.concurrent('a member of the previous release, which also answers the current command', async () => {
  const ports = await freePorts(6);
  const command = [process.execPath, await buildReleased(LAST_RELEASE, 'cli/main'), 'serve'];
  await using old = await ProcessCluster.start({ command, ports, flags: ['--ui'] });
  await using cluster = await ProcessCluster.create({
    ports,
    directory: old.directory,
    flags: ['--ui'],
  });
  await old.kill(0);
  await cluster.restart(0);
  await finds(cluster, [0], 'healthy VERSIONS_MIXED');
  expect(await runs(cluster, 'VERSIONS_MIXED')).toBe('open\nexit 0\n');
  await old.kill(2);
  const expected = 'degraded MEMBER_UNREACHABLE VERSIONS_MIXED';
  await finds(cluster, [0], expected);
  expect(await inStatus('--url', `${old.member(1).clientUrl}/ui`)).toBe(expected);
});
