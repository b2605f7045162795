// A SQLite state machine on real files: restarts, snapshots, backups, damage and recovery.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  backupDirectory,
  objectMachine,
  recoverCluster,
} from '../../../src/library/entry/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { FileExport } from '../../../src/library/sqlite/storage/file-export.ts';
import { until } from '../../support/process-wait.ts';
import { hasProgram } from '../../support/requirements.ts';
import { balances, FileCluster, TRANSFER } from './bank.ts';

const OFTEN = { snapshotCount: 20, trailingEntries: 2 };
const hasShell = hasProgram('sqlite3');

function overwrite(file: string, from: number, to = statSync(file).size): void {
  const descriptor = openSync(file, 'r+');
  writeSync(descriptor, Buffer.alloc(to - from, 0x5a), 0, to - from, from);
  closeSync(descriptor);
}

const snapshotsOf = (cluster: FileCluster, id: number) =>
  readdirSync(join(cluster.directory(id), 'snapshots'));

describe('SQLite on disk', { timeout: 180_000 }, () => {
  test.each(['log', 'db'])('a node stops once its folder %s is replaced by a copy', async name => {
    const cluster = new FileCluster({}, [1]);
    const [node] = await cluster.startAll();
    await cluster.fill(0);
    const path = join(cluster.directory(1), name);
    renameSync(path, `${path}.old`);
    cpSync(`${path}.old`, path, { recursive: true });
    const write = node!.propose(TRANSFER);
    // The database commits later, and the log still has the write.
    if (name === 'log') await expect(write).rejects.toThrow('STORAGE_FAILED');
    else await write.catch(() => {});
    await expect(node!.closed).rejects.toThrow('was deleted, moved or replaced while in use');
  });

  test('a restart keeps rows, keys, maps, locks and schedules, without a snapshot file', async () => {
    const cluster = new FileCluster(OFTEN, [1]);
    let [node] = await cluster.startAll();
    await cluster.fill(0);
    expect(await node!.propose(TRANSFER, { key: 'once' })).toBe(99);
    await node!.map('settings').set('colour', 'red');
    await node!.schedules.upsert('later', { handler: 'mail', at: Date.now() + 1e9 });
    const { token } = await node!.lock('held', { ttlMs: 600_000 });
    for (let restarts = 0; restarts < 3; restarts++) {
      for (let i = 0; i < 25; i++) await node!.propose(TRANSFER);
      await node!.kill();
      node = await cluster.start(1);
    }
    expect(await node!.propose(TRANSFER, { key: 'once' })).toBe(99);
    expect(await node!.read(balances)).toEqual({ a: 24, b: 176 });
    expect(await node!.map('settings').get('colour')).toBe('red');
    expect(await node!.schedules.list()).toMatchObject([{ name: 'later' }]);
    expect(await node!.locks.list()).toMatchObject([{ name: 'held', holder: { token } }]);
    expect(node!.report().raft.snapshotIndex).toBeGreaterThan(50);
    expect(snapshotsOf(cluster, 1)).toEqual([]);
  });

  test('a follower that has missed 15,000 commands needs no copy of the database', async () => {
    const cluster = new FileCluster();
    await cluster.startAll();
    await cluster.fill(0);
    const leader = await cluster.leader();
    const id = (leader.id % 3) + 1;
    await cluster.stop(id);
    const back = { ...TRANSFER, from: 'b', to: 'a' };
    await using session = leader.session();
    for (let round = 0; round < 150; round++) {
      const commands = Array.from({ length: 100 }, (_, i) => (i % 2 === 0 ? TRANSFER : back));
      await Promise.all(commands.map(command => session.propose(command)));
    }
    expect(leader.report().raft.snapshotIndex).toBeGreaterThan(6000);
    const follower = await cluster.start(id);
    const { appliedIndex } = leader.report().raft;
    await until('it catches up', () => follower.report().raft.appliedIndex >= appliedIndex);
    expect(cluster.log.filter(line => line.includes("the leader's snapshot"))).toEqual([]);
  });

  test("the node's records and the WAL stay bounded", async () => {
    const cluster = new FileCluster({}, [1]);
    const [node] = await cluster.startAll();
    await cluster.fill(0);
    const map = node!.map('large');
    for (let i = 0; i < 100; i++) {
      await map.set('value', `${i}`.padEnd(100_000));
      await node!.propose({ type: 'store', bytes: 600_000 });
    }
    await until('the WAL is small', () => statSync(`${cluster.file(1)}-wal`).size < 40e6);
    await cluster.stop();
    const db = new (sqlite().DatabaseSync)(cluster.file(1));
    expect(db.prepare('SELECT sum(length(value)) n FROM _kontiki').get()!['n']).toBeLessThan(2.5e6);
    expect(db.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
    db.close();
    const again = await cluster.start(1);
    expect(await again.map('large').get('value')).toBe('99'.padEnd(100_000));
  });

  test('a follower that is far behind, and a new member, get a copy while commands go on', async () => {
    const cluster = new FileCluster(OFTEN);
    await cluster.startAll();
    await cluster.stop(3);
    await cluster.fill(40);
    const leader = await cluster.leader();
    await leader.propose({ type: 'store', bytes: 30e6 });
    await leader.propose(TRANSFER, { key: 'once' });
    await using session = leader.session();
    await cluster.start(3);
    await cluster.start(4, { join: true });
    const adding = leader.members.add(4, { address: cluster.options(4).peers[4]! });
    for (let i = 0; i < 30; i++) await session.propose(TRANSFER);
    await adding;
    for (const id of [3, 4]) {
      const node = await cluster.restart(id);
      expect(await node.propose(TRANSFER, { key: 'once' })).toBe(59);
      expect(await node.read(balances)).toEqual({ a: 29, b: 171 });
    }
    for (const id of cluster.nodes.keys())
      expect(readdirSync(dirname(cluster.file(id))).join()).not.toMatch(/temporary/);
  });

  test('a large copy for a follower does not make the log grow as large', async () => {
    const cluster = new FileCluster({ trailingEntries: 1 }, [1]);
    const [leader] = await cluster.startAll();
    const map = leader!.map('large');
    const compaction = async () => {
      const before = leader!.report().raft.snapshotIndex;
      for (let i = 0; i < 40; i++) await map.set('value', `${i}`.padEnd(500_000));
      await until('the log is compacted', () => leader!.report().raft.snapshotIndex > before);
    };
    await leader!.propose({ type: 'store', bytes: 50e6 });
    await compaction();
    await cluster.start(2, { join: true });
    await leader!.members.add(2, { address: cluster.options(2).peers[2]! });
    await compaction();
  });

  test('a backup has the state of its moment, and restores a cluster that has lost all disks', async () => {
    const cluster = new FileCluster();
    await cluster.startAll();
    await cluster.fill(5);
    const store = backupDirectory(join(cluster.root, 'backups'));
    await cluster.node(1).backup();
    const backup = await cluster.node(2).backup();
    await cluster.node(2).propose(TRANSFER);
    await store.save(backup);
    await cluster.stop();
    for (const id of [1, 2, 3]) rmSync(cluster.directory(id), { recursive: true });
    const nodes = await Promise.all([1, 2, 3].map(id => cluster.start(id, { backups: { store } })));
    for (const node of nodes) {
      await node.ready;
      expect(await node.read(balances)).toEqual({ a: 95, b: 105 });
    }
    expect(await (await cluster.restart(3)).propose(TRANSFER)).toBe(94);
  });

  test('a backup that is still being copied fails with STOPPED when its node closes', async () => {
    const cluster = new FileCluster();
    await cluster.startAll();
    const node = cluster.node(1);
    await node.propose({ type: 'store', bytes: 20e6 });
    // The copy waits for a sync until the storage closes.
    const handle = await open(import.meta.filename);
    const closing = vi.spyOn(FileExport.prototype, 'discard');
    const sync = vi.spyOn(Object.getPrototypeOf(handle), 'datasync');
    await handle.close();
    sync.mockImplementation(() => vi.waitUntil(() => closing.mock.calls.length > 0, 30_000));
    const saving = backupDirectory(join(cluster.root, 'backups')).save(await node.backup());
    await Promise.all([expect(saving).rejects.toMatchObject({ code: 'STOPPED' }), node.close()]);
  });

  test('damage stops its node only, which fetches the state again without the folder', async () => {
    const cluster = new FileCluster(OFTEN);
    await cluster.startAll();
    await cluster.fill(40);
    // Otherwise the start may replay a transfer, and meet the damage already.
    await cluster.node(3).read(balances);
    await cluster.stop(3);
    // The third page is the index of the records, and the fourth the table of accounts.
    overwrite(cluster.file(3), 3 * 4096, 4 * 4096);
    const damaged = await cluster.start(3);
    await using session = cluster.node(1).session();
    expect(await session.propose(TRANSFER)).toBe(59);
    await expect(damaged.closed).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    await expect(cluster.start(3)).rejects.toThrow(/STORAGE_CORRUPT.* move its directory away/);
    rmSync(dirname(cluster.file(3)), { recursive: true });
    const node = await cluster.start(3);
    await node.ready;
    expect(await until('it reads', () => node.read(balances))).toEqual({ a: 59, b: 141 });
  });

  test('a database that was reported as damaged opens again if it is intact', async () => {
    const cluster = new FileCluster(OFTEN, [1]);
    await cluster.startAll();
    await cluster.fill(30);
    writeFileSync(join(dirname(cluster.file(1)), 'DAMAGED'), '');
    expect(await (await cluster.restart(1)).read(balances)).toEqual({ a: 70, b: 130 });
  });

  test('autoRepair replaces a node whose database is damaged', async () => {
    const cluster = new FileCluster(OFTEN);
    await cluster.startAll();
    await cluster.fill(30);
    await cluster.stop(3);
    overwrite(cluster.file(3), 0);
    const node = await cluster.start(3, { autoRepair: true });
    await node.ready;
    expect(await node.read(balances)).toEqual({ a: 70, b: 130 });
    expect(readdirSync(join(cluster.directory(3), 'damaged-1/db'))).toContain('state.sqlite');
  });

  test.skipIf(!hasShell)(
    'sqlite3 reads the file, and stops the node by writing to it',
    async () => {
      const cluster = new FileCluster();
      await cluster.startAll();
      await cluster.fill(3);
      const query = [
        '-readonly',
        cluster.file(3),
        'SELECT balance FROM accounts; PRAGMA user_version',
      ];
      const printed = () => execFileSync('sqlite3', query, { encoding: 'utf8', stdio: 'pipe' });
      await until('the file has the transfers', () => printed() === '97\n103\n1\n');
      const shell = spawn('sqlite3', ['-cmd', '.timeout 5000', cluster.file(3)]);
      onTestFinished(() => void shell.kill());
      shell.stdin.write("BEGIN IMMEDIATE; SELECT 'locked';\n");
      await once(shell.stdout, 'data');
      await using session = cluster.node(1).session();
      expect(await session.propose(TRANSFER)).toBe(96);
      await expect(cluster.node(3).closed).rejects.toThrow(/STORAGE_LOCKED.*sqlite3 -readonly/);
      shell.stdin.end();
      await once(shell, 'close');
      expect(await (await cluster.restart(3)).read(balances)).toEqual({ a: 96, b: 104 });
    },
  );

  test.each([
    ['intact data', OFTEN, null, undefined],
    ['a lost log', OFTEN, 'log', 'database'],
    ['a damaged database', {}, 'database', 'log'],
  ])('recoverCluster() continues from %s', async (_, options, damage, source) => {
    const cluster = new FileCluster(options);
    await cluster.startAll();
    await cluster.fill(50);
    await cluster.node(1).read(balances);
    await cluster.stop();
    if (damage === 'database') overwrite(cluster.file(1), 0);
    if (damage === 'log') rmSync(join(cluster.directory(1), 'log'), { recursive: true });
    const { machine, ...without } = cluster.options(1);
    await expect(recoverCluster(without, () => true)).rejects.toThrow(/Pass the same `machine`/);
    await recoverCluster({ ...without, machine }, ({ salvage }) => salvage?.source === source);
    const node = await cluster.start(1);
    expect(await node.propose(TRANSFER)).toBe(49);
    const second = await cluster.start(2, { storage: cluster.options(5).storage });
    await second.ready;
    expect(await second.read(balances)).toEqual({ a: 49, b: 151 });
  });

  test('the snapshot of another kind of state machine is refused', async () => {
    const cluster = new FileCluster(OFTEN, [1]);
    const { machine } = cluster;
    cluster.machine = () => objectMachine({ state: {}, commands: { open() {}, transfer() {} } });
    await cluster.startAll();
    await cluster.fill(30);
    await until('it has a snapshot', () => cluster.node(1).report().raft.snapshotIndex > 0);
    await cluster.stop();
    cluster.machine = machine;
    await expect(cluster.start(1)).rejects.toThrow(/state was kept in memory, but this node/);
  });
});
