// Snapshots between real processes: from etcd and back, into a cluster of three, and as docs/operate/backup.md says.

import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EtcdClient, prefixRange } from '../../../src/etcd/client/index.ts';
import { runHere } from '../../cli/program.ts';
import { samplesOf } from '../../compat/docs/pages.ts';
import { hasEtcd } from '../../support/differential/has-etcd.ts';
import { Etcdctl, hasEtcdctl } from '../../support/process-etcdctl.ts';
import { freePorts } from '../../support/process-ports.ts';
import { serverCommand } from '../../support/process-program.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { fillStore, KEEP_REVISION, restoreArguments } from '../../support/snapshots.ts';
import { storeDigest } from '../../support/store-digest.ts';

vi.setConfig({ testTimeout: 90_000, hookTimeout: 90_000 });
const hasTools = hasEtcd() && hasEtcdctl();
const SIZE = { keys: 2000, valueBytes: 500 };
const BUMP = ['--bump-revision', '1000', '--mark-compacted'];

let source: ProcessCluster;
let compacted: number;
beforeAll(async () => {
  source = await ProcessCluster.start({ size: 1 });
  compacted = await fillStore(source.endpoints, SIZE);
});
afterAll(() => source.stop());

async function kontiki(...args: string[]): Promise<{ revision: number }> {
  const { code, stdout, stderr } = await runHere([...args, '-o', 'json']);
  expect(code, stderr).toBe(0);
  return JSON.parse(stdout);
}

async function saved(cluster: ProcessCluster, number = 0): Promise<string> {
  const file = join(cluster.directory, 'saved.db');
  await kontiki('snapshot', 'save', file, '--endpoints', cluster.member(number).endpoint);
  return file;
}

test.runIf(hasTools)(
  'a store of etcd is the same in Kontiki, and back in etcd, which can compact it',
  async () => {
    const etcd = {
      size: 1,
      command: ['etcd'],
      flags: ['--heartbeat-interval=10', '--election-timeout=100'],
    };
    await using first = await ProcessCluster.start(etcd);
    const at = await fillStore(first.endpoints, SIZE);
    const expected = await storeDigest(first.endpoints[0]!, at);
    expect(expected).toMatchObject({ isCompacted: true, leases: { length: 2 } });
    await using ours = await ProcessCluster.create({ size: 1 });
    await kontiki(...restoreArguments(await saved(first), ours), KEEP_REVISION);
    await ours.restart(0);
    expect(await storeDigest(ours.endpoints[0]!, at)).toEqual(expected);

    await using last = await ProcessCluster.create(etcd);
    const etcdctl = new Etcdctl(...ours.endpoints);
    const file = join(ours.directory, 'out.db');
    await etcdctl.ok(['snapshot', 'save', file]);
    expect((await etcdctl.json(['snapshot', 'status', file])).revision).toBe(expected.revision);
    await etcdctl.ok(restoreArguments(file, last));
    await last.restart(0);
    expect(await storeDigest(last.endpoints[0]!, at)).toEqual(expected);
    await using client = new EtcdClient({ endpoints: last.endpoints, deadlineMs: 30_000 });
    const { header } = await client.delete(prefixRange('key/'));
    await client.compact(header!.revision, { physical: true });
    expect(await client.get('greeting')).not.toBeNull();
  },
);

test('restored members are a cluster ahead of the old revision, and send their data to an empty one', async () => {
  const file = await saved(source);
  const before = await storeDigest(source.endpoints[0]!, compacted);
  const revision = before.revision + 1000;
  await using cluster = await ProcessCluster.create();
  for (const number of [0, 1]) await kontiki(...restoreArguments(file, cluster, number), ...BUMP);
  await Promise.all([0, 1, 2].map(number => cluster.restart(number)));
  const digests = await Promise.all(
    cluster.endpoints.map(endpoint => storeDigest(endpoint, revision)),
  );
  expect(digests).toEqual(Array(3).fill({ ...before, revision, hash: digests[0]!.hash }));
  await using client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 30_000 });
  const watch = client.watch('greeting', { startRevision: before.revision + 5 });
  await expect(watch[Symbol.asyncIterator]().next()).rejects.toThrow(/compacted/);
  await client.put('new', 'write');
  await cluster.converged();
  // A backup is needed most when the majority is gone.
  await Promise.all([cluster.kill(1), cluster.kill(2)]);
  await vi.waitFor(async () => expect((await cluster.status(0)).leader).toBe(0n), 30_000);
  const backup = readFileSync(file);
  const save = ['snapshot', 'save', file, '--endpoints', cluster.endpoints[0]!];
  expect(await runHere(save)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`${file}.unconfirmed`),
  });
  expect(readFileSync(file).equals(backup)).toBe(true);
  expect((await kontiki('snapshot', 'status', `${file}.unconfirmed`)).revision).toBe(revision + 1);
});

test('each restore of one file moves past the last, and several members are given one number', async () => {
  const file = await saved(source);
  await using cluster = await ProcessCluster.create();
  const alone = async (name: string) =>
    (await kontiki('snapshot', 'restore', file, '--data-dir', join(cluster.directory, name)))
      .revision;
  const first = await alone('first');
  const second = await alone('second');
  expect(first).toBeGreaterThan(1e9);
  expect(second).toBeGreaterThan(first);

  const { code, stderr } = await runHere(restoreArguments(file, cluster));
  expect(code).toBe(64);
  const flags = /--bump-revision \d+ --mark-compacted/.exec(stderr)![0].split(' ');
  const a = await kontiki(...restoreArguments(file, cluster, 0), ...flags);
  const b = await kontiki(...restoreArguments(file, cluster, 1), ...flags);
  expect(a.revision).toBeGreaterThan(second);
  expect(b.revision).toBe(a.revision);
});

test('members of different content refuse each other, and an empty one gives no backup', async () => {
  const file = await saved(source);
  await using cluster = await ProcessCluster.create();
  await kontiki(...restoreArguments(file, cluster, 0), KEEP_REVISION);
  await kontiki(...restoreArguments(file, cluster, 1), ...BUMP);
  for (const number of [0, 1, 2]) cluster.spawn(number);
  await cluster.member(0).waitForOutput('belongs to cluster');
  await cluster.member(2).waitForOutput('serving clients');
  const backup = readFileSync(file);
  const { code, stderr } = await runHere([
    'snapshot',
    'save',
    file,
    '--endpoints',
    cluster.endpoints[2]!,
  ]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('does not have the data')]);
  expect(readFileSync(file).equals(backup)).toBe(true);
  expect(readdirSync(source.directory).filter(name => name.endsWith('.part'))).toEqual([]);
});

test.runIf(hasTools)('the commands of backup.md and from-etcd.md work', async () => {
  const [clientPort, peerPort] = await freePorts(2);
  const ports: Record<string, unknown> = {
    2379: new URL(source.member(0).clientUrl).port,
    12379: clientPort,
    12380: peerPort,
  };
  // test/compat/docs/commands.long.test.ts restores a scheduled backup.
  const blocks = ['backup', 'from-etcd']
    .flatMap(page => samplesOf(`docs/operate/${page}.md`, 'sh').map(({ text }) => text))
    .filter(text => text.includes(' snapshot '));
  const script = blocks
    .join('')
    .replace(/(?<=:)\d+/g, port => String(ports[port] ?? port))
    .replace('etcdutl', 'etcdctl');
  const [node, main] = await serverCommand();
  const cwd = source.directory;
  writeFileSync(join(cwd, 'kontiki'), `#!/bin/sh\nexec '${node}' '${main}' "$@"\n`, {
    mode: 0o755,
  });
  const env = { BUMP: '1000', PATH: `${cwd}:${process.env['PATH']}` };
  const cleanUp = `trap 'for job in $(jobs -p); do kill $job; done' EXIT\n`;
  const { stdout } = await promisify(execFile)('bash', ['-ec', cleanUp + script], { cwd, env });
  expect(stdout).toContain('hello');
  for (const name of ['c.etcd', 'from-etcd', 'to-etcd'])
    expect(existsSync(join(cwd, name, 'member'))).toBe(true);
});

test.runIf(hasTools)('a client that is set up with a user is served', async () => {
  const lines = await new Etcdctl(...source.endpoints).lines([
    '--user',
    'root:secret',
    'get',
    'greeting',
  ]);
  expect(lines).toEqual(['greeting', 'hello']);
});
