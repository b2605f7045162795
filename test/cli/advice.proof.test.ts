// Messages about restores, backups and members that tell the operator what to do. Each test does that, and ends healthy.

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { LocalServer } from '../support/local-server.ts';
import { until } from '../support/process-wait.ts';
import { ProcessCluster } from '../support/processes.ts';
import { KEEP_REVISION, restoreArguments } from '../support/snapshots.ts';
import { Sample } from '../support/stored/samples.ts';
import { addStrayKey } from '../support/stray-key.ts';
import { type Finished, runHere, succeeds } from './program.ts';

vi.setConfig({ testTimeout: 120_000 });

function on({ endpoints }: ProcessCluster, ...args: string[]): Promise<Finished> {
  return runHere([...args, '--endpoints', endpoints.join(',')]);
}

async function healthy(cluster: ProcessCluster, ...flags: string[]): Promise<void> {
  await until(
    'it is healthy',
    async () => (await on(cluster, 'status', ...flags)).code === 0,
    60_000,
  );
}

test('members that were restored separately, and then a lost disk under another token', async () => {
  await using cluster = await ProcessCluster.create();
  const file = join(cluster.directory, 'backup.db');
  await using source = await LocalServer.start();
  await succeeds(runHere(['put', 'k', 'v', '--endpoints', source.url]));
  await succeeds(runHere(['snapshot', 'save', file, '--endpoints', source.url]));
  const separate = cluster.members.slice(0, 2);
  for (const member of separate) {
    await succeeds(runHere(['snapshot', 'restore', file, '--data-dir', member.dataDir]));
    member.spawn();
  }
  await cluster.ready();
  await cluster.member(0).waitForOutput('--initial-cluster lists n2, n3');
  expect(await on(cluster, 'status', '-o', 'table')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('different clusters'),
  });

  await cluster.killAll();
  for (const [number, member] of cluster.members.entries()) {
    rmSync(member.dataDir, { recursive: true, force: true });
    await succeeds(
      runHere([
        ...restoreArguments(file, cluster, number).slice(0, -1),
        'another-token',
        KEEP_REVISION,
      ]),
    );
    member.spawn();
  }
  await healthy(cluster);
  const lost = cluster.member(2);
  expect(lost.output()).toContain('--initial-cluster-token differs');
  expect(lost.output()).not.toContain('--initial-cluster lists');

  await lost.loseDisk();
  lost.spawn();
  await lost.waitForOutput('stop it, and start it with --initial-cluster-state existing');
  await lost.kill();
  lost.spawn(['--initial-cluster-state=existing']);
  await healthy(cluster);
  expect((await runHere(['get', 'k', '--endpoints', lost.endpoint])).stdout).toContain('v');
});

test('a backup without a quorum, and the replacement of a dead member', async () => {
  await using cluster = await ProcessCluster.start();
  const save = (...flags: string[]) =>
    on(cluster, 'snapshot', 'save', join(cluster.directory, 'backup.db'), ...flags);
  await Promise.all([cluster.kill(0), cluster.kill(1)]);
  expect(await save('--timeout=1s')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('may be old'),
  });
  await cluster.restart(1);
  expect((await save('--timeout=30s')).stderr).not.toContain('may be old');

  const added = await cluster.newcomer('d');
  const add = () => on(cluster, 'member', 'add', 'd', added.peerUrl, '--learner', '-o', 'json');
  expect(await add()).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('kontiki member remove'),
  });
  expect((await on(cluster, 'member', 'remove', 'n1')).code).toBe(0);
  const { id, initialCluster } = JSON.parse((await add()).stdout);

  const promote = () => on(cluster, 'member', 'promote', 'd');
  expect((await promote()).stderr).toMatch(new RegExp(`has not started.*${id}`, 's'));
  added.change({ initialCluster }).spawn(['--initial-cluster-state=existing']);
  await added.waitForOutput('ready to serve client requests', 60_000);
  await until('d votes', async () => (await promote()).code === 0, 60_000);
  await healthy(cluster);
});

test('an outvoted member, and only one other that is left', async () => {
  await using cluster = await ProcessCluster.start();
  const odd = cluster.member(0);
  const intact = cluster.member(1);
  const lost = cluster.member(2);
  const recover = () => runHere(['recover', `--data-dir=${intact.dataDir}`, '--accept-data-loss']);
  await odd.terminate();
  await addStrayKey(odd.dataDir);
  await succeeds(on(cluster, 'put', 'right', 'v', '--timeout=30s'));
  odd.spawn();
  await intact.waitForOutput(
    'stop all members, run `kontiki recover` on one of the others',
    90_000,
  );
  await lost.kill();
  await intact.terminate();
  expect((await recover()).stderr).toContain('the quorum is not lost');

  await odd.terminate();
  await succeeds(recover());
  for (const { dataDir } of [odd, lost]) rmSync(dataDir, { recursive: true });
  for (const member of cluster.members) member.spawn();
  await healthy(cluster);
  const { stdout } = await runHere(['get', '', '--prefix', '--endpoints', odd.endpoint]);
  expect(stdout).toContain('right');
  expect(stdout).not.toContain('stray');
});

test('--recover-from beside a running quorum', async () => {
  await using cluster = await ProcessCluster.start();
  const member = cluster.member(0);
  const { clusterId } = (await cluster.status(0)).header!;
  await member.terminate();
  member.spawn([`--recover-from=n1:${clusterId.toString(16)}`]);
  await until('it is refused', () => !member.isRunning, 60_000);
  expect(member.output()).toContain('Remove the setting');
  member.spawn();
  await healthy(cluster);
});

test('--root-password-file takes effect on data whose format had no authentication', async () => {
  using sample = new Sample('9cc92a9', 'server');
  await using cluster = await ProcessCluster.create(sample);
  const file = join(cluster.directory, 'password');
  writeFileSync(file, 'secret');
  for (const member of cluster.members)
    member.spawn(['--bcrypt-cost=4', `--root-password-file=${file}`]);
  await healthy(cluster, '--user=root:secret');
  expect((await on(cluster, 'put', 'k', 'v')).code).not.toBe(0);
  for (const member of cluster.members)
    expect(member.output()).not.toContain('could not be turned on');
});
