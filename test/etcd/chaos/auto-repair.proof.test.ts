// --auto-repair with real processes, together with the server's other features.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { type ClusterOptions, ProcessCluster } from '../../support/processes.ts';
import { buildReleased, LAST_RELEASE } from '../../support/released.ts';

const KEYS = 30;
const TIMEOUT = { timeout: 120_000 };

async function fill({ endpoints }: ProcessCluster): Promise<void> {
  await using client = new EtcdClient({ endpoints });
  for (let i = 0; i < KEYS; i++) await client.put(`key/${i}`, `value-${i}-end`);
}

function flipBitInLog(memberDir: string): void {
  const files = readdirSync(join(memberDir, 'log')).map(name => join(memberDir, 'log', name));
  const file = files.find(
    path => path.endsWith('.log') && readFileSync(path).includes('value-10-end'),
  )!;
  const bytes = readFileSync(file);
  bytes[bytes.indexOf('value-10-end')]! ^= 1;
  writeFileSync(file, bytes);
}

async function expectRepaired(cluster: ProcessCluster, number: number): Promise<void> {
  const member = cluster.member(number);
  await cluster.restart(number);
  await using client = new EtcdClient({ endpoints: [member.endpoint] });
  expect(await client.getAll('key/')).toHaveLength(KEYS);
  await until('all three members vote', async () => {
    const { members } = await client.members.list();
    return members.filter(({ isLearner, name }) => !isLearner && name !== '').length === 3;
  });
  expect(readdirSync(join(member.dataDir, 'member/damaged-1'))).toEqual(
    expect.arrayContaining(['README', 'db', 'log']),
  );
}

const SETUPS: Record<string, () => ClusterOptions> = {
  '--peer-auto-tls': () => ({ flags: ['--peer-auto-tls'], peerScheme: 'https' }),
  '--wal-dir': () => ({ flags: ['--wal-dir', testDirectory()] }),
  'a peer secret': () => {
    const file = join(testDirectory(), 'secret');
    writeFileSync(file, 'a'.repeat(64));
    return { flags: ['--peer-secret-file', file] };
  },
};

test.each(Object.keys(SETUPS))('a damaged log is repaired with %s', TIMEOUT, async name => {
  const setup = SETUPS[name]!();
  await using cluster = await ProcessCluster.start({
    ...setup,
    flags: [...setup.flags!, '--auto-repair'],
  });
  await cluster.explain(async () => {
    await fill(cluster);
    for (const number of [0, 1]) {
      await cluster.member(number).terminate();
      flipBitInLog(join(cluster.member(number).dataDir, 'member'));
      await expectRepaired(cluster, number);
    }
  });
});

test('a deleted identity file is repaired', TIMEOUT, async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--auto-repair'] });
  await fill(cluster);
  await cluster.kill(1);
  rmSync(join(cluster.member(1).dataDir, 'member/identity'));
  await cluster.explain(() => expectRepaired(cluster, 1));
});

test('a database without its log and identity file is repaired', TIMEOUT, async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--auto-repair'] });
  await fill(cluster);
  await cluster.converged();
  await cluster.member(1).terminate();
  for (const name of ['identity', 'log'])
    rmSync(join(cluster.member(1).dataDir, 'member', name), { recursive: true });
  await cluster.explain(() => expectRepaired(cluster, 1));
});

test('a member is repaired by peers of the last release, and can go back', TIMEOUT, async () => {
  const shared = { directory: testDirectory(), ports: await freePorts(6) };
  const command = [process.execPath, await buildReleased(LAST_RELEASE, 'cli/main'), 'serve'];
  await using now = await ProcessCluster.create({ ...shared, flags: ['--auto-repair'] });
  await using before = await ProcessCluster.start({ ...shared, command });
  await fill(before);
  await before.member(2).terminate();
  flipBitInLog(join(before.member(2).dataDir, 'member'));
  await now.explain(() => expectRepaired(now, 2));
  await now.member(2).terminate();
  await before.restart(2);
});

test('SIGTERM ends the wait for a repair, and the files stay in place', TIMEOUT, async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--auto-repair'] });
  await fill(cluster);
  await cluster.converged();
  for (const member of cluster.members) await member.terminate();
  const member = cluster.member(0);
  flipBitInLog(join(member.dataDir, 'member'));
  cluster.spawn(0);
  await member.waitForOutput('asks its cluster to replace it');
  expect(await member.terminate()).not.toBe(0);
  expect(member.output()).toMatch(/told\s+to\s+stop/);
  expect(readdirSync(join(member.dataDir, 'member'))).not.toContain('damaged-1');
});
