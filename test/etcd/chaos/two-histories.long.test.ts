// Real servers go through docs/operate/divergence.md, with the commands that stand there.

import { execFile } from 'node:child_process';
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { serverCommand } from '../../support/process-program.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const PAGE = readFileSync('docs/operate/divergence.md', 'utf8');
const COMMANDS = [...PAGE.matchAll(/```sh\n(.*?)```/gs)].map(match => match[1]!);

/** Runs a command of the page for the first member, and gives its output. */
async function shell(cluster: ProcessCluster, command: string): Promise<string> {
  const program = (await serverCommand()).slice(0, -1);
  const where = { DATA_DIR: cluster.member(0).dataDir, KONTIKI_ENDPOINTS: cluster.endpoints[1]! };
  // Without a terminal the reasons are in the JSON only.
  const line = command.replace('kontiki', '"$@"').replace(' status', ' status -o json');
  const options = { env: { ...process.env, ...where } };
  return new Promise(resolve => {
    execFile('sh', ['-c', line, 'sh', ...program], options, (_, out, err) => resolve(out + err));
  });
}

async function start(cluster: ProcessCluster, ...members: number[]): Promise<void> {
  for (const member of members) cluster.spawn(member);
  for (const member of members) await cluster.serving(member);
}

/** Writes the key if a value is given, and reads it. */
async function day(cluster: ProcessCluster, member: number, value?: string): Promise<string> {
  const client = new EtcdClient({ endpoints: [cluster.endpoints[member]!], deadlineMs: 30_000 });
  try {
    if (value !== undefined) await client.put('day', value);
    return new TextDecoder().decode((await client.get('day'))?.value);
  } finally {
    client.close();
  }
}

function replace(directory: string, by: string): void {
  rmSync(directory, { recursive: true });
  renameSync(by, directory);
}

/** The second and third member run without today's write, which the first one has. */
async function fork(cluster: ProcessCluster): Promise<void> {
  const { dataDir } = cluster.member(2);
  await day(cluster, 2, 'yesterday');
  await cluster.killAll();
  cpSync(dataDir, `${dataDir}.old`, { recursive: true });
  await start(cluster, 0, 2);
  await day(cluster, 0, 'today');
  await cluster.member(0).terminate();
  await cluster.killAll();
  replace(dataDir, `${dataDir}.old`);
  await start(cluster, 1, 2);
}

test('a server with another history stops, and both ways out work', async () => {
  expect(COMMANDS).toHaveLength(3);
  const [status, moveAway, recover] = COMMANDS as [string, string, string];
  await using cluster = await ProcessCluster.start();
  const first = cluster.member(0);
  await cluster.explain(async () => {
    await fork(cluster);
    cluster.spawn(0);
    await until('the member that returns has ended', () => !first.isRunning, 60_000);
    expect(first.output()).toMatch(/HISTORY_DIVERGED: .*missing acknowledged writes/);
    const { reasons } = JSON.parse(await shell(cluster, status));
    expect(reasons.filter((text: string) => text.includes('its history differs'))).toHaveLength(1);

    await shell(cluster, moveAway);
    await start(cluster, 0);
    expect(await day(cluster, 0)).toBe('yesterday');

    await cluster.killAll();
    replace(first.dataDir, `${first.dataDir}.diverged`);
    await shell(cluster, recover);
    for (const other of [1, 2]) rmSync(cluster.member(other).dataDir, { recursive: true });
    await start(cluster, 0, 1, 2);
    expect(await day(cluster, 2)).toBe('today');
  });
}, 240_000);
