// Problems of real servers: each is named, and its command works as it is printed.

import { execFile } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test, vi } from 'vitest';
import { shellWord } from '../../src/base/shell-word.ts';
import type { Problem } from '../../src/console/api.ts';
import { problemTitle } from '../../src/health/problems.ts';
import { ConsoleClient } from '../support/console-client.ts';
import { ask, b64, type Door, must } from '../support/json-calls.ts';
import { hasEtcdctl } from '../support/process-etcdctl.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { serverCommand } from '../support/process-program.ts';
import { until } from '../support/process-wait.ts';
import { ProcessCluster } from '../support/processes.ts';

vi.setConfig({ testTimeout: 300_000 });

const WAIT_MS = 90_000;

const reportOn = (cluster: ProcessCluster, member: number) =>
  new ConsoleClient(`${cluster.member(member).clientUrl}/ui`).read('cluster');
const doorOf = ({ endpoints }: ProcessCluster): Door => ({
  way: 'gateway',
  endpoint: endpoints[0]!,
});

async function find(cluster: ProcessCluster, title: string, member: number) {
  return (await reportOn(cluster, member)).problems.find(one => problemTitle(one) === title);
}

function shown(cluster: ProcessCluster, title: string, member = 0): Promise<Problem> {
  return until(`${title} is shown`, () => find(cluster, title, member), WAIT_MS);
}

async function gone(cluster: ProcessCluster, title: string): Promise<void> {
  await until(`${title} is gone`, async () => !(await find(cluster, title, 0)), WAIT_MS);
}

/** Rejects if the command fails. */
async function run({ directory }: ProcessCluster, command: string | null): Promise<string> {
  const program = (await serverCommand()).slice(0, -1).map(shellWord).join(' ');
  const script = `kontiki() { ${program} "$@"; }; ${command}`;
  return (await promisify(execFile)('bash', ['-c', script], { cwd: directory })).stdout;
}

test('a lost member is shown and logged by the others, and can be removed; a survivor can be inspected', async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--ui'] });
  await cluster.kill(2);
  await shown(cluster, 'MEMBER_UNREACHABLE (n3)', 1);
  const { command, meaning } = await shown(cluster, 'MEMBER_UNREACHABLE (n3)');
  await cluster.member(1).waitForOutput(`problem MEMBER_UNREACHABLE (n3): ${meaning}`, WAIT_MS);
  expect(command).toMatch(/^nc -vz 127\.0\.0\.1 \d+$/);
  await run(cluster, `kontiki member remove n3 --endpoints ${cluster.endpoints[0]}`);
  await cluster.member(1).waitForOutput('problem MEMBER_UNREACHABLE (n3) is over', WAIT_MS);
  expect(await reportOn(cluster, 0)).toMatchObject({ state: 'fragile', voters: 2 });

  await cluster.kill(1);
  const noQuorum = await shown(cluster, 'NO_QUORUM');
  const status = `kontiki status -o json --timeout 5s --endpoints ${cluster.endpoints[0]} || true`;
  const listed = async () => JSON.parse((await run(cluster, status)) || '{}').problems?.[0];
  expect(await until('kontiki status answers', listed, WAIT_MS)).toEqual(noQuorum);
  await cluster.kill(0);
  const inspect = `${noQuorum.command!.replace('DIR', 'n1.etcd')} 2>&1 || true`;
  expect(await run(cluster, inspect)).toContain('--accept-data-loss');
});

test('a link that works in one direction is shown on every member, and by kontiki status', async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--ui'] });
  await cluster.kill(2);
  // Nothing listens at the address that the others dial.
  cluster.member(2).spawn([`--listen-peer-urls=http://127.0.0.1:${(await freePorts(1))[0]}`]);
  await cluster.ready(WAIT_MS);
  for (const member of [0, 1, 2]) await shown(cluster, 'LINK_ONE_WAY (n1 -> n3)', member);
  const { command } = await shown(cluster, 'LINK_ONE_WAY (n2 -> n3)');
  expect(command).toMatch(/^nc -vz 127\.0\.0\.1 \d+$/);
  const output = await run(
    cluster,
    `kontiki status -o table --endpoints ${cluster.endpoints[0]} || true`,
  );
  expect(output).toContain('LINK_ONE_WAY (n2 -> n3)');
  expect(output).toContain(`$ ${command}`);
});

test.runIf(hasEtcdctl())(
  'a full database is freed, and an alarm disarmed, by their commands',
  async () => {
    const flags = ['--ui', '--quota-backend-bytes=4000000'];
    await using cluster = await ProcessCluster.start({ size: 1, flags });
    const put = () =>
      ask(doorOf(cluster), 'kv/put', { key: b64('k'), value: b64('v'.repeat(100_000)) });
    await until('the database is full', async () => 'code' in (await put()), WAIT_MS);
    await run(cluster, (await shown(cluster, 'DATABASE_FULL (n1)')).command);
    await gone(cluster, 'DATABASE_FULL (n1)');
    expect(await put()).not.toHaveProperty('code');

    await must(doorOf(cluster), 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' });
    const { command } = await shown(cluster, 'ALARM');
    expect((await reportOn(cluster, 0)).state).toBe('impaired');
    await run(cluster, command);
    await gone(cluster, 'ALARM');
  },
);

test('failing backups are shown until one succeeds, and the command makes one by hand', async () => {
  const directory = temporaryDirectory();
  using _ = { [Symbol.dispose]: () => removeDirectory(directory) };
  const [dir, broken] = [join(directory, 'backups'), join(directory, 'broken')];
  mkdirSync(dir);
  writeFileSync(broken, '');
  const flags = ['--ui', `--backup-dir=${dir}`, `--backup-command=test ! -e ${shellWord(broken)}`];
  await using cluster = await ProcessCluster.start({ size: 1, flags });
  await run(cluster, (await shown(cluster, 'BACKUP_FAILING (n1)')).command);
  expect((await reportOn(cluster, 0)).lastBackupAt).toBeNull();
  rmSync(broken);
  await gone(cluster, 'BACKUP_FAILING (n1)');
  expect((await reportOn(cluster, 0)).lastBackupAt).toBeGreaterThan(0);
});
