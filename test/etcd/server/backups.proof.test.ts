// Scheduled backups of a large store under load, with members that are killed or cut off, and beside the last release.

import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { systemHost } from '../../../src/core/base/system-host.ts';
import { EtcdClient, op } from '../../../src/etcd/client/index.ts';
import { listBackups } from '../../../src/etcd/server/backup/backup-dir.ts';
import { runHere } from '../../cli/program.ts';
import { backupMetric } from '../../support/backups.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { freePorts } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

vi.setConfig({ testTimeout: 1_200_000 });
const LAST = 'last_success_timestamp_seconds';

async function fill({ endpoints }: ProcessCluster, megabytes: number): Promise<void> {
  await using client = new EtcdClient({ endpoints, deadlineMs: 60_000 });
  for (let mb = 0; mb < megabytes; mb++) {
    const success = Array.from({ length: 100 }, (_, i) =>
      op.put(`${mb}/${i}`, randomBytes(10_000)),
    );
    await client.txn({ success });
  }
}

/** A member that restarts with the large entries of fill() in its log takes 190 MB before any backup begins. */
async function compactLog({ endpoints }: ProcessCluster): Promise<void> {
  await using client = new EtcdClient({ endpoints, deadlineMs: 60_000 });
  for (let round = 0; round < 100; round++)
    await Promise.all(Array.from({ length: 250 }, () => client.put('small', '')));
}

/** Eight clients write until the returned function is called. It resolves to the latencies of their writes. */
function startLoad({ endpoints }: ProcessCluster): () => Promise<number[]> {
  const client = new EtcdClient({ endpoints, deadlineMs: 30_000 });
  const latencies: number[] = [];
  let isOver = false;
  const writers = Array.from({ length: 8 }, async (_, i) => {
    while (!isOver) {
      const startedAt = performance.now();
      await client.put(`load/${i}`, 'x'.repeat(100));
      latencies.push(performance.now() - startedAt);
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(writers).finally(() => client.close());
    return latencies.sort((a, b) => a - b);
  };
}

function anonymousMegabytes({ pid }: MemberProcess): number {
  const kibibytes = /RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1];
  return Math.round((Number(kibibytes) * 1024) / 1e6);
}

async function expectIntact(dir: string): Promise<number> {
  const files = await listBackups(systemHost, dir);
  for (const { path } of files) expect((await runHere(['snapshot', 'status', path])).code).toBe(0);
  return files.length;
}

test('a backup of 1 GB by the leader, under load, stays below 300 MB and causes no election', async () => {
  await using cluster = await ProcessCluster.start();
  await fill(cluster, 1000);
  await compactLog(cluster);
  await cluster.converged(120_000);
  const dir = join(cluster.directory, 'backups');
  const member = cluster.member(0);
  await member.terminate();
  // A file in place of the directory holds the backup back until this member leads.
  writeFileSync(dir, '');
  member.spawn([`--backup-dir=${dir}`, '--backup-schedule=8000h']);
  await cluster.ready();
  const endpoints = ['--endpoints', cluster.endpoints.join(',')];
  expect((await runHere(['transfer-leader', member.name, ...endpoints])).code).toBe(0);
  const stopLoad = startLoad(cluster);
  const { raftTerm } = await cluster.status(0, 10_000);
  rmSync(dir);
  const before = anonymousMegabytes(member);
  let peak = before;
  const isDone = (): boolean => {
    peak = Math.max(peak, anonymousMegabytes(member));
    return member.output().includes('wrote a backup');
  };
  await until('the backup is written', isDone, 600_000);
  const latencies = await stopLoad();
  const { size } = statSync((await listBackups(systemHost, dir))[0]!.path);
  const [p99, max] = [0.99, 1].map(q => latencies[Math.floor(q * (latencies.length - 1))]);
  const took = /wrote a backup.*"took":"(\w+)"/.exec(member.output())![1];
  console.log({ size, took, before, peak, writes: latencies.length, p99, max });
  expect(size).toBeGreaterThan(1e9);

  for (const number of [0, 1, 2])
    expect((await cluster.status(number, 10_000)).raftTerm).toBe(raftTerm);
  expect(peak).toBeLessThan(300);
});

test('a kill at any moment leaves the earlier backups intact', async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  await fill(cluster, 20);
  const dir = join(cluster.directory, 'backups');
  const member = cluster.member(0);
  const flags = [`--backup-dir=${dir}`, '--backup-schedule=1s', '--backup-keep=2'];
  const parts = (): string[] => readdirSync(dir).filter(name => name.endsWith('.part'));
  await member.kill();
  member.spawn(flags);
  await until(
    'two backups exist',
    async () => (await listBackups(systemHost, dir)).length >= 2,
    60_000,
  );
  const tookMs = Number(/wrote a backup.*"took":"(\d+)/.exec(member.output())![1]);
  const KILLS = 20;
  let interrupted = 0;
  let leftOver = [''];
  for (let kill = 0; kill < KILLS; kill++) {
    await until('a backup begins', () => parts().some(name => !leftOver.includes(name)), 60_000);
    await pause((1.3 * tookMs * kill) / KILLS);
    await member.kill();
    leftOver = parts();
    interrupted += leftOver.length;
    expect(leftOver.length).toBeLessThanOrEqual(1);
    expect(await expectIntact(dir)).toBeGreaterThanOrEqual(2);
    member.spawn(flags);
  }
  console.log({ kills: KILLS, interrupted });
  expect(interrupted).toBeGreaterThan(0);
});

test('with a directory for each member, no time has two backups, and a minority makes none', async () => {
  await using cluster = await ProcessCluster.create();
  const dirOf = ({ dataDir }: MemberProcess): string => `${dataDir}.backups`;
  for (const one of cluster.members) mkdirSync(dirOf(one));
  const start = (one: MemberProcess) =>
    one.spawn([`--backup-dir=${dirOf(one)}`, '--backup-schedule=3s']);
  const slots = async (): Promise<number[]> => {
    const lists = await Promise.all(
      cluster.members.map(one => listBackups(systemHost, dirOf(one)).catch(() => [])),
    );
    return lists.flat().map(({ time }) => Math.floor(time / 3000));
  };
  /** Waits for the record of a further backup, so that no member is stopped in the middle of one. */
  const nextBackup = async (member: MemberProcess): Promise<void> => {
    await until('it serves', async () => (await backupMetric(member, LAST)) >= 0, 60_000);
    const since = Date.now() / 1000;
    await until('a backup is made', async () => (await backupMetric(member, LAST)) > since, 60_000);
  };
  cluster.members.forEach(start);
  await nextBackup(cluster.member(0));
  for (let round = 0; round < 4; round++) {
    const leader = cluster.member(await cluster.leader());
    await (round % 2 === 0 ? leader.kill() : leader.terminate());
    start(leader);
    await nextBackup(leader);
  }
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  // A backup that began before the kills may still be completed.
  const lastSlot = Math.floor(Date.now() / 3000);
  await pause(10_000);
  const made = await slots();
  console.log({ backups: made.length, scheduled: Math.max(...made) - Math.min(...made) + 1 });
  expect(new Set(made).size).toBe(made.length);
  expect(Math.max(...made)).toBeLessThanOrEqual(lastSlot);
});

test('another member takes over from one that dies during a backup', async () => {
  await using cluster = await ProcessCluster.create();
  const dir = join(cluster.directory, 'backups');
  mkdirSync(dir);
  // The first command kills its server.
  const command = `if mkdir ${dir}/first; then kill -9 $PPID; fi`;
  for (const member of cluster.members)
    member.spawn([`--backup-dir=${dir}`, '--backup-schedule=8000h', `--backup-command=${command}`]);
  await until('a member dies', () => cluster.members.some(one => !one.isRunning), 60_000);
  const survivor = cluster.members.find(one => one.isRunning)!;
  await until(
    'the backup is complete',
    async () => (await backupMetric(survivor, LAST)) > 0,
    60_000,
  );
  expect(await expectIntact(dir)).toBe(1);
});

test.runIf(hasHistory())(
  'a member backs up beside members of the last release, which can then open its data',
  async () => {
    const ports = await freePorts(6);
    await using now = await ProcessCluster.create({ ports });
    const command = [process.execPath, await buildReleased(LAST_RELEASE, 'cli/main'), 'serve'];
    await using old = await ProcessCluster.create({ ports, directory: now.directory, command });
    for (const number of [0, 1, 2]) old.spawn(number);
    await old.ready();
    await old.member(0).terminate();
    const dir = join(now.directory, 'backups');
    now.member(0).spawn([`--backup-dir=${dir}`, '--backup-schedule=1s']);
    await until(
      'three backups exist',
      async () => (await listBackups(systemHost, dir)).length >= 3,
      60_000,
    );
    await now.member(0).terminate();
    await old.restart(0);
    await fill(old, 1);
    await old.converged();
    expect((await runHere(['status', '--endpoints', old.endpoints.join(',')])).code).toBe(0);
    await expectIntact(dir);
  },
);
