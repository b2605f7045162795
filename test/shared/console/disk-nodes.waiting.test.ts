// joinCluster({ dataDir }) with real files and sockets, and the operator's commands through its console.

import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  backupDirectory,
  joinCluster,
  objectMachine,
  readiness,
  recoverCluster,
} from '../../../src/library/entry/index.ts';
import { database, sqliteDatabase, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import { runHere } from '../../cli/program.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { DiskService } from './disk-service.ts';

vi.setConfig({ testTimeout: 120_000 });

const PATIENT = { timeout: 60_000, interval: 100 };

const counter = () =>
  objectMachine({
    state: { count: 0 },
    commands: { add: state => ++state.count },
  });

const seats = () =>
  sqliteMachine({
    migrations: ['CREATE TABLE seats (id TEXT PRIMARY KEY, owner TEXT, code BLOB, price INTEGER)'],
    commands: {
      book: (db, { seat }: { seat: string }) =>
        void db.prepare("INSERT INTO seats VALUES (?, 'Ada', x'00ff', NULL)").run(seat),
    },
  });

function kontiki(url: string, role: string, ...args: string[]) {
  return runHere([...args, '--url', url, '--header', `x-role: ${role}`, '--timeout', '60s']);
}

test('the first line of the log names the file to import', async () => {
  const root = temporaryDirectory();
  onTestFinished(() => removeDirectory(root));
  const importFrom = join(root, 'old.sql');
  const address = `127.0.0.1:${await freePorts(1)}`;
  writeFileSync(importFrom, 'CREATE TABLE t (n);');
  const logger = { info: vi.fn() };
  await using node = await joinCluster({
    name: 'orders',
    machine: sqliteDatabase({ importFrom }),
    dataDir: join(root, 'data'),
    address,
    peers: [address],
    logger,
  });
  await node.ready;
  expect(logger.info.mock.calls[0]![0]).toContain(`imports ${importFrom}`);
});

test('on a laptop the node keeps its data, says that it has no peers, and refuses that of another service', async () => {
  const dataDir = temporaryDirectory();
  onTestFinished(() => removeDirectory(dataDir));
  const lines: string[] = [];
  const logger = { info: (text: string) => lines.push(text) };
  // The tests may run in a container.
  const options = () => ({ name: 'orders', machine: counter(), dataDir, oneMachine: true, logger });
  for (const count of [1, 2]) {
    await using node = await joinCluster(options());
    expect(await node.propose({ type: 'add' })).toBe(count);
    await expect(joinCluster({ ...options(), dataDir: 'other' })).rejects.toThrow('already joined');
  }
  expect(lines[0]).toBe(
    `joining "orders": no peers, so this node has the only copy; data in ${dataDir}; no backups`,
  );
  await expect(joinCluster({ ...options(), name: 'mail' })).rejects.toThrow('another `name`');
  const backups = { store: backupDirectory(join(dataDir, 'backups')) };
  await expect(joinCluster({ ...options(), backups })).rejects.toThrow('is inside dataDir');
  const unused = join(dataDir, 'unused');
  await using isolated = await joinCluster({ ...options(), dataDir: unused, isolated: true });
  expect([await isolated.propose({ type: 'add' }), existsSync(unused)]).toEqual([1, false]);
});

test.concurrent('SQLite grows from one node to three, and survives lost volumes', async ({
  expect,
}) => {
  await using service = new DiskService(seats);
  const { nodes, folder } = service;
  await service.up([0], 1);
  await nodes[0]!.propose({ type: 'book', seat: '7A' });
  await nodes[0]!.close();
  cpSync(join(folder, '0'), join(folder, '1'), { recursive: true });
  await expect(service.open(1)).rejects.toThrow(`holds the data of ${service.addresses[0]}`);
  removeDirectory(join(folder, '1'));
  await service.up([0, 1, 2]);
  await service.loseVolume(0);
  await service.up([0]);
  const count = (i: number) =>
    nodes[i]!.read(({ db }) => db.prepare('SELECT id FROM seats').all().length);
  expect(await count(0)).toBe(1);

  for (const i of [1, 2]) await service.loseVolume(i);
  await nodes[0]!.close();
  expect(await recoverCluster(service.options(0), () => true)).toBe(true);
  await service.up([0, 1, 2]);
  expect(await count(2)).toBe(1);
  const sql = await kontiki(service.urls[1]!, 'admin', 'sql', 'SELECT * FROM seats');
  expect(sql.stdout).toBe("7A\tAda\tx'00ff'\tNULL\n");
});

test.concurrent("the operator's commands need `admin`, are logged, and keep the quorum", async ({
  expect,
}) => {
  await using service = new DiskService(counter);
  const backups = join(service.folder, 'backups');
  mkdirSync(backups);
  service.more = { backups: { store: backupDirectory(backups), keep: 1 } };
  await service.open(0);
  const probe = readiness(service.nodes[0]!);
  await service.up([1, 2]);
  expect(await probe.whenReady).toBe(true);
  const { nodes, urls, addresses, log } = service;
  const [a, b, c] = addresses as [string, string, string];
  await nodes[0]!.propose({ type: 'add' });
  const admin = (...args: string[]) => kontiki(urls[0]!, 'admin', ...args);
  const commands = [
    ['backup', 'now'],
    ['repair', '--keep', a],
    ['member', 'remove', b],
    ['member', 'scale-down', '--keep', a],
  ];
  for (const command of commands) {
    const { code, stderr } = await kontiki(urls[0]!, 'actions', ...command);
    expect([code, stderr]).toEqual([1, expect.stringContaining('the option `admin`')]);
  }
  expect((await admin('sql', 'SELECT 1')).stderr).toContain('no SQLite database');
  log.length = 0;
  expect((await admin('schedules', 'pause', 'any')).stderr).toContain('read-only');
  const uses = () => log.filter(line => line.includes('an operator runs'));
  expect(uses()).toEqual([]);

  const list = await kontiki(urls[1]!, 'none', 'member', 'list');
  expect(
    list.stdout
      .trim()
      .split('\n')
      .map(line => line.split('\t')[1])
      .sort(),
  ).toEqual([a, b, c].sort());
  await expect
    .poll(async () => (await admin('status')).stdout, PATIENT)
    .toMatch(/^healthy\tcan-lose=1/);
  for (const _ of [1, 2]) {
    await nodes[0]!.propose({ type: 'add' });
    expect(await admin('backup', 'now')).toMatchObject({ code: 0, stdout: 'OK\n' });
  }
  expect(readdirSync(backups).filter(name => name.endsWith('.kbackup'))).toHaveLength(2);

  nodes[1]!.localRead(({ state }) => Object.assign(state, { count: 99 }));
  expect((await admin('repair', '--keep', 'nobody')).code).toBe(4);
  expect(await admin('repair', '--keep', a)).toMatchObject({ code: 0 });
  await expect.poll(() => nodes[1]!.read(({ state }) => state.count), PATIENT).toBe(3);

  await nodes[2]!.close();
  await expect
    .poll(async () => (await admin('member', 'list')).stdout, PATIENT)
    .toContain('no answer');
  const refused = await admin('member', 'remove', b);
  expect([refused.code, refused.stderr]).toEqual([
    2,
    expect.stringContaining(`${c} can't be reached`),
  ]);
  expect(await admin('member', 'remove', c)).toMatchObject({ code: 0 });
  const scaled = await admin('member', 'scale-down', '--keep', a, '-o', 'json');
  expect(JSON.parse(scaled.stdout)).toEqual({
    schema: 'kontiki.scale-down/1',
    kept: [a],
    removed: [b],
  });
  expect(await nodes[0]!.propose({ type: 'add' })).toBe(4);
  expect(uses()).toHaveLength(7);

  // A removed node waits to be declared again, until its process is told to stop.
  await nodes[1]!.closed.catch(() => {});
  const stopping = new AbortController();
  const waiting = service.open(1, 3, stopping.signal).then(() => service.nodes[1]!.closed);
  stopping.abort();
  await expect(waiting).rejects.toThrow('removed');
});

test.concurrent('`kontiki sql` only reads, is bounded, and is logged without its strings', async ({
  expect,
}) => {
  await using service = new DiskService(sqliteDatabase);
  await service.up([0], 1);
  const db = database(service.nodes[0]!);
  await db.exec(
    "CREATE TABLE users (id INTEGER, token TEXT); INSERT INTO users VALUES (9007199254740993, 'hunter2')",
  );
  const sql = (...args: string[]) => kontiki(service.urls[0]!, 'admin', 'sql', ...args);
  const forbidden = await kontiki(service.urls[0]!, 'actions', 'sql', 'SELECT * FROM users');
  expect([forbidden.code, forbidden.stdout]).toEqual([1, '']);
  const found = await sql(
    "SELECT id, 1.5 AS n FROM users WHERE token = 'hunter2'; -- one row",
    '-o',
    'json',
  );
  expect(JSON.parse(found.stdout)).toEqual({
    schema: 'kontiki.sql/1',
    columns: ['id', 'n'],
    rows: [[{ integer: '9007199254740993' }, 1.5]],
    isCutOff: false,
  });
  expect((await sql('SELECT 10 "2026", 20 "2025"')).stdout).toBe('10\t20\n');
  const endless = await sql(
    'WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) SELECT i FROM n',
  );
  expect([endless.stdout.split('\n').length, endless.stderr]).toEqual([
    1001,
    expect.stringContaining('first 1000 rows'),
  ]);
  // These rows have 100 GB, so they must be cut off before the service loads them.
  const large = await sql(
    'WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) SELECT zeroblob(iif(i < 3, 1, 1e8)) FROM n',
    '-o',
    'json',
  );
  expect(JSON.parse(large.stdout)).toMatchObject({
    rows: [[{ hex: '00' }], [{ hex: '00' }]],
    isCutOff: true,
  });
  for (const [statement, text] of [
    ['DELETE FROM users', 'only reads'],
    ['SELECT 1; DELETE FROM users', 'only reads'],
    ['', 'only reads'],
    ['PRAGMA writable_schema = ON', 'PRAGMA'],
    ['SELECT * FROM missing', 'no such table: missing'],
    ["SELECT 1 'hunter2' 'hunter2'", 'syntax error'],
  ] as const)
    expect(await sql(statement)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(text),
    });
  expect(await db.all('SELECT token FROM users')).toHaveLength(1);
  const log = service.log.join('\n');
  expect(log).toContain("an operator runs sql \"`SELECT id, ? AS n FROM users WHERE token = '...'");
  expect(log).not.toContain('hunter2');
});

test.concurrent('a member that has lost its list of peers refuses to start', async ({ expect }) => {
  await using service = new DiskService(counter);
  await service.up([0, 1], 2);
  await service.nodes[0]!.close();
  service.more = { peers: undefined, address: undefined, oneMachine: true } as never;
  await expect(service.open(0)).rejects.toThrow('belongs to a cluster of 2 members');
  service.more = {};
  await service.up([0], 2);
});

test.concurrent('a release without its SQLite machine is not told of damage', async ({
  expect,
}) => {
  await using service = new DiskService(sqliteDatabase);
  await service.up([0], 1);
  await database(service.nodes[0]!).exec('CREATE TABLE t (n)');
  await service.nodes[0]!.close();
  service.more = { machine: counter() };
  await expect(service.open(0, 1)).rejects.toMatchObject({ code: 'STORAGE_MISMATCH' });
  service.more = {};
  await service.up([0], 1);
  expect(await database(service.nodes[0]!).all('SELECT * FROM t')).toEqual([]);
});
