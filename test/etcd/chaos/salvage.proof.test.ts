// Servers whose last copy is damaged, recovered by `kontiki recover` and by --recover-from as the messages advise.

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { serverCommand } from '../../support/process-program.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const KEYS = 40;
const BUMP = 1_000_000_000;
const LIMIT = { timeout: 120_000 };
const [node, cli] = (await serverCommand()) as [string, string];

async function withClient<T>(cluster: ProcessCluster, use: (client: EtcdClient) => Promise<T>) {
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  return use(client).finally(() => client.close());
}

/** Writes the keys and stops all members. */
async function fill(cluster: ProcessCluster): Promise<void> {
  await withClient(cluster, async client => {
    for (let i = 0; i < KEYS; i++) await client.put(`key/${i}`, 'v');
  });
  await cluster.converged();
  for (const member of cluster.members) await member.terminate();
}

async function expectKeys(cluster: ProcessCluster): Promise<void> {
  await cluster.ready();
  await cluster.converged();
  await withClient(cluster, async client => {
    expect(await client.getAll('key/')).toHaveLength(KEYS);
    const hashes = await Promise.all(
      cluster.endpoints.map(endpoint => client.hashKV(0, { endpoint })),
    );
    expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1);
    expect(hashes[0]!.hashRevision).toBeGreaterThan(BUMP);
    await client.put('after', 'v');
  });
}

function recover({ dataDir }: MemberProcess, ...flags: string[]) {
  const args = [cli, 'recover', '--data-dir', dataDir, ...flags];
  const { status, stdout, stderr } = spawnSync(node, args, { encoding: 'utf8' });
  return { status, text: stdout + stderr };
}

const ended = (member: MemberProcess) => until('it ends', () => !member.isRunning, 30_000);
const segment = (dir: string) => join(dir, 'log', '0000000001.log');
const database = (dir: string) => join(dir, 'db', 'state-1', 'data.mdb');
const remove = (dir: string, ...names: string[]) => {
  for (const name of names) fs.rmSync(join(dir, name), { recursive: true });
};

function flip(file: string, near: string): void {
  const bytes = fs.readFileSync(file);
  for (let at = bytes.indexOf(near); at >= 0; at = bytes.indexOf(near, at + 1)) bytes[at]! ^= 1;
  fs.writeFileSync(file, bytes);
}

test.each<[string, boolean, (dir: string) => void]>([
  ['a flipped bit in the log', false, dir => flip(segment(dir), 'key/7')],
  ['a truncated log', true, dir => fs.truncateSync(segment(dir), 50_000)],
  ['a missing log', true, dir => remove(dir, 'log')],
  ['a flipped bit in the identity', false, dir => flip(join(dir, 'identity'), 'node')],
  ['a missing identity', false, dir => remove(dir, 'identity')],
  ['a missing identity and log', true, dir => remove(dir, 'identity', 'log')],
  ['a data-loss marker', true, dir => fs.writeFileSync(join(dir, 'condemned'), 'lost writes')],
])('the only member gets its keys back after %s', LIMIT, async (_, mayLose, damage) => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const member = cluster.member(0);
  await fill(cluster);
  damage(join(member.dataDir, 'member'));
  member.spawn();
  await ended(member);
  expect(member.output()).toContain('`kontiki recover --data-dir DIR`');
  const asked = recover(member);
  expect(asked.text).toContain('repeat the command with --accept-data-loss');
  expect(asked.text.includes('No entry that this member has stored would be lost')).toBe(!mayLose);
  expect(recover(member, '--accept-data-loss')).toMatchObject({ status: 0 });
  member.spawn();
  await expectKeys(cluster);
});

test.each<[string, (dir: string) => void]>([
  ['truncated', dir => fs.truncateSync(database(dir), 12_288)],
  ['damaged in one record', dir => flip(database(dir), 'key/7')],
])('a database that is %s is rebuilt from the log, and kept', LIMIT, async (_, damage) => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const member = cluster.member(0);
  const dir = join(member.dataDir, 'member');
  await fill(cluster);
  damage(dir);
  const damaged = fs.readFileSync(database(dir));
  expect(recover(member).text).toContain('continues from entries 1 to');
  expect(recover(member, '--accept-data-loss').status).toBe(0);
  expect(fs.readFileSync(database(join(dir, 'salvaged-1'))).equals(damaged)).toBe(true);
  member.spawn();
  await expectKeys(cluster);
});

test('with neither a database nor a log, the command advises a backup', LIMIT, async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const dir = join(cluster.member(0).dataDir, 'member');
  await fill(cluster);
  fs.truncateSync(database(dir), 12_288);
  remove(dir, 'log');
  const { status, text } = recover(cluster.member(0), '--accept-data-loss');
  expect([status, text]).toEqual([1, expect.stringContaining('restore a backup')]);
  expect(text).not.toMatch(/^\s+at /m);
});

test.each([false, true])('a log in --wal-dir is salvaged (disk lost: %s)', LIMIT, async isLost => {
  await using cluster = await ProcessCluster.create({ size: 1 });
  const member = cluster.member(0);
  const flags = ['--wal-dir', join(cluster.directory, 'wal')];
  member.spawn(flags);
  await cluster.ready();
  await fill(cluster);
  if (isLost) remove(cluster.directory, 'wal');
  else flip(segment(join(member.dataDir, 'member')), 'key/7');
  expect(recover(member, '--accept-data-loss')).toMatchObject({ status: 0 });
  member.spawn(flags);
  await expectKeys(cluster);
});

test.each([false, true])('--recover-from acts once (log damaged: %s)', LIMIT, async isDamaged => {
  await using cluster = await ProcessCluster.start();
  const [first, ...others] = cluster.members as [MemberProcess, ...MemberProcess[]];
  await fill(cluster);
  if (isDamaged) flip(segment(join(first.dataDir, 'member')), 'key/7');
  first.spawn(['--recover-from', first.name]);
  const shown = await until('the value is logged', () =>
    /"recover-from":"(.*?)"/.exec(first.output()),
  );
  await first.terminate();
  const flags = ['--recover-from', shown[1]!];

  for (const member of others) member.spawn(flags);
  await cluster.ready();
  first.spawn(flags);
  await ended(first);
  expect(first.output()).toContain('the quorum is not lost');

  await cluster.killAll();
  for (const member of others) remove(member.dataDir, 'member');
  for (const member of cluster.members) member.spawn(flags);
  await expectKeys(cluster);
  const recovered = (await cluster.status(0)).header!.clusterId;

  for (const member of cluster.members) await member.terminate();
  first.spawn(flags);
  await first.waitForOutput('--recover-from has no effect');
  for (const member of others) member.spawn(flags);
  await expectKeys(cluster);
  expect((await cluster.status(0)).header!.clusterId).toBe(recovered);
});

test('--recover-from logs that it names no member', LIMIT, async () => {
  await using cluster = await ProcessCluster.create({ size: 1 });
  cluster.member(0).spawn(['--recover-from', 'nobody']);
  await cluster.member(0).waitForOutput('names neither this member nor one in --initial-cluster');
});

test('the only member is salvaged after a start without identity and log', LIMIT, async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  const member = cluster.member(0);
  await fill(cluster);
  for (const name of ['identity', 'log']) remove(join(member.dataDir, 'member'), name);
  member.spawn(['--auto-repair']);
  await ended(member);
  expect(member.output()).toContain('kontiki recover --data-dir');
  member.spawn(['--recover-from', member.name]);
  const shown = await until('the value is logged', () =>
    /"recover-from":"(.*?)"/.exec(member.output()),
  );
  await ended(member);
  member.spawn(['--recover-from', shown[1]!]);
  await expectKeys(cluster);
});

test('a member without identity and log is salvaged under its --name', LIMIT, async () => {
  await using cluster = await ProcessCluster.start({ size: 2 });
  const member = cluster.member(1);
  await fill(cluster);
  remove(join(member.dataDir, 'member'), 'identity', 'log');
  remove(cluster.member(0).dataDir, 'member');
  expect(recover(member, '--accept-data-loss').text).toContain('Give --name, one of:');
  expect(recover(member, '--accept-data-loss', '--name', member.name)).toMatchObject({ status: 0 });
  await cluster.restart(1);
  cluster.spawn(0);
  await expectKeys(cluster);
});

test('a lost database is rebuilt from a received snapshot and the log', LIMIT, async () => {
  const flags = ['--snapshot-count', '20', '--snapshot-catchup-entries', '1'];
  await using cluster = await ProcessCluster.start({ flags });
  const member = cluster.member(0);
  const dir = join(member.dataDir, 'member');
  await member.terminate();
  await withClient(cluster, async client => {
    for (let i = 0; i < KEYS; i++) await client.put(`key/${i}`, 'v');
  });
  // A leader keeps compacted entries in memory for a member that is down. After a restart it has to send a snapshot.
  for (const number of [1, 2]) await cluster.member(number).terminate();
  for (const number of [1, 2]) cluster.spawn(number);
  for (const number of [1, 2]) await cluster.serving(number);
  // A compaction of its own would remove the snapshot file.
  member.spawn(['--snapshot-count', '10000']);
  await cluster.serving(0);
  await withClient(cluster, client => client.put('last', 'v'));
  await cluster.converged();
  await cluster.killAll();
  remove(dir, 'db');
  for (const other of cluster.members.slice(1)) remove(other.dataDir, 'member');
  expect(recover(member, '--accept-data-loss').text).toMatch(/from the snapshot .* and entries/);
  for (const number of cluster.members.keys()) cluster.spawn(number);
  await expectKeys(cluster);
  expect(await withClient(cluster, client => client.getText('last'))).toBe('v');
});
