// --auto-members with real processes, through the sizes and accidents of a StatefulSet.

import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { pause, until } from '../../support/process-wait.ts';
import { ordinals, StatefulSet } from '../../support/stateful-set.ts';

const TEST_MS = 600_000;
const ROOT = { username: 'root', password: 'open sesame' };

function withSecret(directory: string): string[] {
  const file = join(directory, 'secret');
  writeFileSync(file, 'a long secret that all the members share', { mode: 0o600 });
  return [`--peer-secret-file=${file}`, '--auto-repair', '--bcrypt-cost=4'];
}

function keep(set: StatefulSet, replicas: number, ...more: string[]) {
  const names = ordinals(replicas).map(n => `m${n}`);
  return set.cli('member', 'scale-down', `--keep=${names}`, '--timeout=30s', '-o=json', ...more);
}

async function voters(client: EtcdClient): Promise<string> {
  const { members } = await client.members.list();
  return members
    .map(({ name, isLearner }) => (isLearner ? `${name}?` : name))
    .sort()
    .join(' ');
}

function hasVoters(client: EtcdClient, names: string): Promise<unknown> {
  return until(`the voters are ${names}`, async () => (await voters(client)) === names, 60_000);
}

/** Writes five times a second. Stopping it checks that every acknowledged write is there, and that none has failed. */
function keepWriting(client: EtcdClient): () => Promise<void> {
  let isOver = false;
  const acknowledged: string[] = [];
  const writing = (async () => {
    while (!isOver) {
      const key = `w/${acknowledged.length}`;
      await until(`${key} is written`, () => client.put(key, 'x'), 60_000);
      acknowledged.push(key);
      await pause(200);
    }
  })();
  writing.catch(() => {});
  return async () => {
    isOver = true;
    await writing;
    expect(acknowledged.length).toBeGreaterThan(20);
    for (const key of acknowledged) expect(await client.get(key), key).not.toBeNull();
  };
}

test(
  '3, 5, 3, 1, 3 with kept volumes, a peer secret and authentication loses no write',
  async () => {
    await using set = await StatefulSet.create({ flags: withSecret });
    const user = `--user=${ROOT.username}:${ROOT.password}`;
    await set.apply(3);
    await using anybody = new EtcdClient({ endpoints: set.endpoints });
    await anybody.users.add(ROOT.username, ROOT.password);
    await anybody.roles.add('root');
    await anybody.users.grant(ROOT.username, 'root');
    await anybody.auth.enable();
    await using client = new EtcdClient({ endpoints: set.endpoints, auth: ROOT });
    const check = keepWriting(client);

    await set.apply(5);
    await hasVoters(client, 'm0 m1 m2 m3 m4');
    await set.apply(3);
    expect(await voters(client)).toBe('m0 m1 m2');

    expect((await keep(set, 1)).code).not.toBe(0);
    await set.cli('transfer-leader', 'm2', user);
    expect(JSON.parse((await keep(set, 1, user)).stdout).removed).toEqual(['m2', 'm1']);
    expect(JSON.parse((await keep(set, 1, user)).stdout).removed).toEqual([]);
    await set.pod(2).waitForOutput('waits to be declared again');
    await set.crash(2);
    await set
      .pod(2)
      .waitForOutput('the cluster has replaced the --initial-cluster of this node', 60_000);
    expect(await voters(client)).toBe('m0');
    await set.apply(1);

    await set.apply(3);
    await hasVoters(client, 'm0 m1 m2');
    await set.apply(5);
    await hasVoters(client, 'm0 m1 m2 m3 m4');
    for (const n of [1, 2, 3, 4])
      expect(readdirSync(join(set.pod(n).dataDir, 'member'))).toContain('removed-1');
    await check();
  },
  TEST_MS,
);

test.runIf(hasOpenssl())(
  'under peer certificates a cluster grows, and an aborted scale-down is undone',
  async () => {
    const flags = (directory: string) => {
      const ca = new Authority(directory);
      const { certFile, keyFile } = ca.issue('member', ['127.0.0.1']);
      mkdirSync(join(directory, 'backups'));
      return [
        `--peer-cert-file=${certFile}`,
        `--peer-key-file=${keyFile}`,
        `--peer-trusted-ca-file=${ca.certFile}`,
        `--backup-dir=${directory}/backups`,
      ];
    };
    await using set = await StatefulSet.create({ flags, peerScheme: 'https' });
    await using client = new EtcdClient({ endpoints: set.endpoints.slice(0, 1) });
    await set.apply(1);
    expect((await keep(set, 3)).code).toBe(0);
    await set.apply(3);
    await hasVoters(client, 'm0 m1 m2');
    expect((await keep(set, 1)).code).toBe(0);
    expect(await voters(client)).toBe('m0');
    expect((await keep(set, 3)).code).toBe(0);
    await hasVoters(client, 'm0 m1 m2');
  },
  TEST_MS,
);

test(
  'after kubectl scale the status, a metric and the log report the mismatch, and scale-down keeps the quorum',
  async () => {
    await using set = await StatefulSet.create();
    await set.apply(3);
    await set.delete(2);
    // For two minutes the member may only be restarting.
    await set.pod(0).waitForOutput('kontiki member scale-down', 180_000);
    await until(
      'the status names the remedy',
      async () => (await set.cli('status', '-o=table')).stdout.includes('scale-down'),
      60_000,
    );
    const metrics = await (await fetch(`${set.pod(0).clientUrl}/metrics`)).text();
    expect(metrics).toMatch(/^kontiki_members_absent 1$.*^kontiki_members_mismatch 1$/ms);
    const refused = await set.cli('member', 'scale-down', '--keep=m0,m2');
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('no quorum') });

    await set.delete(1);
    await set.pod(0).waitForOutput('"leader":"none"');
    expect((await set.cli('member', 'scale-down', '--keep=m0,m1,m2')).code).toBe(0);
    expect((await set.cli('member', 'scale-down', '--keep=m0')).code).not.toBe(0);
  },
  TEST_MS + 120_000,
);

test(
  'a kept volume that is damaged joins again, also where an empty cluster is refused',
  async () => {
    await using set = await StatefulSet.create({ flags: () => ['--auto-repair'] });
    await using client = new EtcdClient({ endpoints: set.endpoints.slice(0, 1) });
    await set.apply(3);
    const { dataDir } = set.pod(2);
    await set.apply(2);
    rmSync(join(dataDir, 'member', 'log'), { recursive: true });
    set.flags.push('--refuse-empty-cluster');
    await set.apply(4);
    await hasVoters(client, 'm0 m1 m2 m3');
  },
  TEST_MS,
);

test(
  'a cluster is resized after 5 to 2, after a recovery, and after a restore',
  async () => {
    let backups = '';
    const flags = (directory: string) => {
      backups = join(directory, 'backups');
      mkdirSync(backups);
      return [`--backup-dir=${backups}`, '--backup-schedule=2s'];
    };
    await using set = await StatefulSet.create({ flags });
    await using client = new EtcdClient({
      endpoints: set.endpoints.slice(0, 1),
      deadlineMs: 30_000,
    });
    const loseVolume = async (n: number) => {
      const { dataDir } = set.pod(n);
      await set.delete(n);
      rmSync(dataDir, { recursive: true });
    };
    await set.apply(5);
    await client.put('a', '1');
    expect(JSON.parse((await keep(set, 2)).stdout).removed).toEqual(['m4', 'm3', 'm2']);
    // A volume that does not know of its removal would stay with the old cluster.
    for (const n of [2, 3, 4]) await set.pod(n).waitForOutput('waits to be declared again', 60_000);
    await set.apply(2);

    const { header } = await client.members.list();
    await loseVolume(1);
    await set.delete(0);
    set.flags.push(`--recover-from=m0:${header!.clusterId.toString(16)}`);
    await set.apply(2);
    await set.apply(3);
    await hasVoters(client, 'm0 m1 m2');

    const earlier = readdirSync(backups);
    await until(
      'there is a new backup',
      () => readdirSync(backups).some(name => name.endsWith('.db') && !earlier.includes(name)),
      60_000,
    );
    await Promise.all(ordinals(3).map(loseVolume));
    await set.apply(3);
    await set.apply(4);
    await hasVoters(client, 'm0 m1 m2 m3');
    expect(await client.get('a')).not.toBeNull();
  },
  TEST_MS,
);
