// The start-up decision with the server's files and flags. test/library/scenarios/lineage.long.test.ts has more situations.

import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runHere } from '../../cli/program.ts';
import { ask, b64, must } from '../../support/json-calls.ts';
import { removeDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF } from '../../support/proof.ts';

const LIMIT = { timeout: 120_000 };
const key = b64('owner');

/** One member whose backups are made every second. */
async function single(sharedDir?: string) {
  const cluster = await ProcessCluster.create({ size: 1 });
  const member = cluster.member(0);
  const dir = sharedDir ?? join(cluster.directory, 'backups');
  mkdirSync(dir, { recursive: true });
  const door = { way: 'gRPC', endpoint: member.endpoint } as const;
  const start = async (...flags: string[]) => {
    await member.terminate();
    member.spawn([`--backup-dir=${dir}`, '--backup-schedule=1s', ...flags]);
  };
  return {
    member,
    dir,
    door,
    start,
    [Symbol.asyncDispose]: () => cluster.stop(),
    async owner() {
      await cluster.ready();
      return atob((await must(door, 'kv/range', { key })).kvs?.[0].value ?? '');
    },
    async putAndBackUp(value: string) {
      await cluster.ready();
      const { header } = await must(door, 'kv/put', { key, value: b64(value) });
      const end = `${BigInt(header.cluster_id).toString(16)}-${header.revision}.db`;
      await until('a backup', () => readdirSync(dir).some(name => name.endsWith(end)), 30_000);
      await member.terminate();
    },
    logged: (pattern: RegExp) =>
      until(`${pattern}`, () => pattern.exec(member.output())?.[0], 30_000),
  };
}

test(
  'replaced data answers no read and is not recovered, until the printed setting keeps it',
  LIMIT,
  async () => {
    await using server = await single();
    const { dataDir } = server.member;
    await server.start();
    await server.putAndBackUp('first');
    const old = /Z-(\w+)-/.exec(readdirSync(server.dir).join())![1];
    renameSync(dataDir, `${dataDir}.old`);
    await server.start();
    expect(await server.owner()).toBe('first');
    await server.putAndBackUp('second');
    removeDirectory(dataDir);
    renameSync(`${dataDir}.old`, dataDir);

    await server.start(`--recover-from=n1:${old}`);
    await server.logged(
      /--recover-from has no effect, because --backup-dir records[\s\S]*serving clients/,
    );
    expect(await ask(server.door, 'kv/range', { key, serializable: true })).toHaveProperty('code');
    await server.start(await server.logged(/--backup-ignore-clusters=\w+/));
    expect(await server.owner()).toBe('first');
  },
);

if (IS_PROOF)
  test('a server contests the record of a copy, and restarts', LIMIT, async () => {
    await using server = await single();
    const { dataDir } = server.member;
    await server.start();
    await server.putAndBackUp('original');
    // Both have one address, so the copy runs first, and its files arrive later.
    const later = `${server.dir}.later`;
    cpSync(server.dir, later, { recursive: true });
    renameSync(dataDir, `${dataDir}.old`);
    await server.start(`--backup-dir=${later}`);
    await until(
      'the record',
      () => readdirSync(later).some(name => name.endsWith('.json')),
      30_000,
    );
    await server.member.terminate();
    removeDirectory(dataDir);
    renameSync(`${dataDir}.old`, dataDir);
    await server.start();
    await server.owner();
    cpSync(later, server.dir, { recursive: true, force: false });
    await server.logged(/a copy of this cluster.*--backup-ignore-clusters/);
    await server.start();
    expect(await server.owner()).toBe('original');
  });

test(
  'in a shared directory each cluster restores its own backup, or the one that the operator names',
  LIMIT,
  async () => {
    await using production = await single();
    await using staging = await single(production.dir);
    await production.start();
    await production.putAndBackUp('production');
    await staging.start();
    await staging.logged(/only backups of other clusters/);
    await staging.start(`--restore-from=${await staging.logged(/kontiki-\d+T[\w-]+\.db/)}`);
    expect(await staging.owner()).toBe('production');
    await staging.putAndBackUp('staging');

    removeDirectory(production.member.dataDir);
    await production.start();
    removeDirectory(staging.member.dataDir);
    await staging.start('--auto-restore=false');
    expect([await production.owner(), await staging.owner()]).toEqual(['production', '']);
  },
);

test(
  'members that never joined start with corrected settings, and a recovery names a newer backup',
  LIMIT,
  async () => {
    await using cluster = await ProcessCluster.create({ size: 2 });
    const a = cluster.member(0);
    const b = cluster.member(1);
    a.spawn(['--initial-cluster-token=mistyped']);
    await a.waitForOutput('serving clients');
    await a.terminate();
    for (const member of [a, b]) member.spawn();
    await cluster.ready();
    await a.terminate();
    cpSync(a.dataDir, `${a.dataDir}.old`, { recursive: true });
    const dir = `--backup-dir=${join(cluster.directory, 'backups')}`;
    a.spawn([dir]);
    await a.waitForOutput('wrote a backup', 60_000);
    await cluster.killAll();
    const report = async (data: string) =>
      (await runHere(['recover', `--data-dir=${data}`, dir])).stdout;
    expect(await report(`${a.dataDir}.old`)).toMatch(/The backup kontiki-\S+ may have writes/);
    expect(await report(a.dataDir)).toContain('No backup in --backup-dir is newer');
  },
);

const EXISTING = ['--initial-cluster-state=existing'];

test(
  'a server that finds no cluster to join stops in order when it is told to',
  LIMIT,
  async () => {
    await using cluster = await ProcessCluster.create();
    const absent = cluster.member(0);
    const joining = cluster.member(2);
    await using peer = createServer(socket => socket.destroy());
    peer.listen(Number(new URL(absent.peerUrl).port), '127.0.0.1');
    joining.spawn(EXISTING);
    await once(peer, 'connection');
    expect(await joining.terminate()).toBe(0);
  },
);

if (IS_PROOF)
  test(
    'a member that has its id from a lost cluster is named, and its restart ends the wait',
    LIMIT,
    async () => {
      await using cluster = await ProcessCluster.start();
      const a = cluster.member(0);
      const b = cluster.member(1);
      const added = cluster.member(2);
      const door = { way: 'gRPC', endpoint: a.endpoint } as const;
      const ID = String((await cluster.status(2)).header!.memberId);
      await until('it is removed', () => must(door, 'cluster/member/remove', { ID }));
      await added.kill();
      await until('it is added', () =>
        must(door, 'cluster/member/add', { peerURLs: [added.peerUrl] }),
      );
      await b.kill();
      removeDirectory(added.dataDir);
      added.spawn(EXISTING);
      await added.waitForOutput('is expected by its cluster', 60_000);

      await a.kill();
      for (const member of [a, b]) removeDirectory(member.dataDir);
      for (const member of [a, b]) member.spawn();
      await a.waitForOutput('restart it, without --initial-cluster-state existing', 60_000);
      await added.terminate();
      added.spawn(EXISTING);
      await added.waitForOutput('there is no cluster yet that this node could join', 60_000);
      await added.terminate();
      added.spawn();
      await cluster.ready();
    },
  );

test("a copy of the volume removes none of the original's backups", LIMIT, async () => {
  await using original = await single();
  await using copy = await single(original.dir);
  await original.start();
  await original.putAndBackUp('original');
  const files = readdirSync(original.dir).filter(name => name.startsWith('kontiki'));
  cpSync(original.member.dataDir, copy.member.dataDir, { recursive: true });
  await copy.start('--backup-keep=1');
  await copy.logged(/wrote a backup[\s\S]*wrote a backup/);
  expect(readdirSync(original.dir)).toEqual(expect.arrayContaining(files));
  await copy.start('--rehearsal');
  await copy.logged(/makes no scheduled backups/);
});
