import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Listing } from '../../src/cli/backup/listing.ts';
import {
  backupDirectory,
  createNode,
  MemoryNetwork,
  memoryStorage,
  memoryTransport,
} from '../../src/library/entry/index.ts';
import { testDirectory } from '../support/directories.ts';
import { LocalServer } from '../support/local-server.ts';
import { until } from '../support/process-wait.ts';
import { Operator } from './operator.ts';
import { runHere } from './program.ts';

const run = (...args: string[]) => runHere(['backup', 'list', ...args]);

async function list(...args: string[]): Promise<Listing & { code: number }> {
  const { code, stdout } = await run(...args, '-o', 'json');
  const { server, library } = JSON.parse(stdout);
  return { code, ...(server ?? library) };
}

/** Starts an empty node, which restores what it finds, and saves a backup after each value. Returns the restored value. */
async function runNode(
  dir: string,
  values: string[],
  backups: { restoreFrom?: string } = {},
): Promise<unknown> {
  const store = backupDirectory(dir);
  await using node = await createNode({
    id: 1,
    peers: { 1: 'one:7001' },
    storage: memoryStorage(),
    transport: memoryTransport(new MemoryNetwork({ schedule: setImmediate })),
    backups: { store, ...backups },
    logger: { error() {} },
  });
  await node.ready;
  const restored = await node.map('m').get('k');
  for (const value of values) {
    await node.map('m').set('k', value);
    await store.save(await node.backup());
  }
  return restored;
}

test("a server's backups show their lineage, and the server restores the chosen one", async () => {
  const dir = testDirectory();
  const backedUp = (count: number) =>
    until(
      'a backup is made',
      () => readdirSync(dir).filter(name => /^kontiki.*db$/.test(name)).length === count,
    );
  await using server = await LocalServer.start([
    `--backup-dir=${dir}`,
    '--backup-schedule=8000h',
    '--initial-cluster-token=t',
  ]);
  const cli = new Operator(server.url);
  const { clusterId: cluster } = await cli.json('member list');
  await backedUp(1);
  await cli.ok(['snapshot', 'save', join(dir, 'by\nhand.db')]);
  await server.loseDisk();
  const before = await list(
    dir,
    `--initial-cluster=default=${server.peerUrl}`,
    '--initial-cluster-token=t',
  );
  expect(before).toMatchObject({
    code: 0,
    restore: { outcome: 'restores', isAssumed: false, notes: [] },
  });
  const file = before.restore.file!;
  await server.start();
  await backedUp(2);
  const { size: bytes } = statSync(join(dir, file));
  const { backups, restore } = await list(dir);
  expect(backups).toMatchObject([
    { file: 'by\nhand.db', isCandidate: false, state: 'ok' },
    { file, cluster, bytes, position: 1, predecessors: [], state: 'ok' },
    { file: restore.file, predecessors: [{ cluster, backup: file }] },
  ]);
  truncateSync(join(dir, file), 5000);
  const { code, stdout } = await run(
    dir,
    '-o',
    'table',
    `--initial-cluster=default=${server.peerUrl}`,
  );
  expect(stdout).toMatch(/by\\nhand\.db.*\n.* UTC .* unusable\n/);
  expect(stdout).toContain('they wait');
  expect(code).toBe(1);
}, 60_000);

test('the choice among the backups of the library follows the settings, as a restore does', async () => {
  const dir = testDirectory();
  await runNode(dir, ['first', 'second']);
  const [first, second] = (await list(dir)).backups;
  const restoreOf = async (...flags: string[]) => (await list(dir, ...flags)).restore;
  const restoreFrom = first!.file;
  expect(await restoreOf('--peers=1=one:7001')).toMatchObject({ file: second!.file, notes: [] });
  for (const flag of ['--peers=2=two:7001', '--cluster-id=2', '--restore-from=missing'])
    expect(await list(dir, flag)).toMatchObject({ code: 1, restore: { outcome: 'waits' } });
  expect((await restoreOf(`--backup-ignore-clusters=${first!.cluster}`)).outcome).toBe(
    'startsEmpty',
  );
  expect((await restoreOf('--restore-from', restoreFrom)).file).toBe(restoreFrom);
  expect(await runNode(dir, ['third'], { restoreFrom })).toBe('first');

  const { backups, restore } = await list(dir, '--restore-from', restoreFrom);
  expect(backups[2]).toMatchObject({
    file: restore.file,
    predecessors: [{ cluster: first!.cluster }],
  });
  expect(restore.notes.join()).toContain('no effect');
  expect(await runNode(dir, [], { restoreFrom })).toBe('third');
  expect((await restoreOf('--restore-from', restoreFrom, '--rehearsal')).file).toBe(restoreFrom);
});

test('a damaged newest backup makes the members wait, and a checkpoint outranks it', async () => {
  const dir = testDirectory();
  await runNode(dir, ['first', 'second']);
  const [good, bad] = (await list(dir)).backups;
  truncateSync(join(dir, bad!.file), bad!.bytes! - 1);
  const { code, stdout, stderr } = await run(dir, '--quick');
  expect(stdout).toMatch(/\tunchecked\n.*\tunusable,chosen\n$/);
  expect(stderr).toMatch(/cut short.*they wait/s);
  expect(code).toBe(1);
  const file = 'checkpoint-000000000001.kbackup';
  copyFileSync(join(dir, good!.file), join(dir, file));
  expect(await list(dir)).toMatchObject({
    backups: [{ isCandidate: false }, { isCandidate: false }, { ...good, file }],
    restore: { outcome: 'restores', file },
  });
});

test('a missing or empty directory, foreign files and malformed flags are explained', async () => {
  const dir = testDirectory();
  const says = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
  expect(await run(join(dir, 'missing'))).toMatchObject(says(1, 'does not exist'));
  const urls = ['s3://', 's3://a/b?endpoint=c', 's3://a/b#c', 's3://a/b ', 's3:/a/b', 'gs://a/b'];
  for (const url of urls) expect(await run(url)).toMatchObject(says(64, 's3://BUCKET/PREFIX'));
  expect(await run(dir)).toMatchObject(says(0, 'holds no backups'));
  writeFileSync(join(dir, 'empty.db'), '');
  mkdirSync(join(dir, 'folder.kbackup'));
  for (const text of ['rename it to kontiki-', 'not a regular file'])
    expect(await run(dir)).toMatchObject(says(1, text));
  for (const flag of ['--initial-cluster', '--peers', '--backup-ignore-clusters'])
    expect(await run(dir, flag, 'x')).toMatchObject(says(64, `✗ ${flag}:`));
});
