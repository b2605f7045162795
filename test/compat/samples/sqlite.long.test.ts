// The directory of a killed node with SQLite, and a backup of it. Its records of format 1 have an image and later changes.

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  backupDirectory,
  createNode,
  fileStorage,
  tcpTransport,
} from '../../../src/library/entry/index.ts';
import {
  type Database,
  database,
  sqliteDatabase,
  sqliteMachine,
} from '../../../src/library/sqlite/index.ts';
import { freePorts } from '../../support/process-ports.ts';
import { Sample } from '../../support/stored/samples.ts';

const migrations = [
  'CREATE TABLE deposits (cents INTEGER)',
  'ALTER TABLE deposits ADD COLUMN note TEXT',
];
const deposit = (db: Database, { cents }: { cents: number }) =>
  db.prepare('INSERT INTO deposits (cents) VALUES (?)').run(cents).lastInsertRowid;

test.each(['data', 'backups'])('the %s of a node with SQLite opens whole', async from => {
  using sample = new Sample('sqlite-1', 'library');
  const store = backupDirectory(join(sample.directory, 'backups'));
  const files = readdirSync(join(sample.directory, 'backups'));
  const name = files.find(file => !file.startsWith('.'))!;
  await using node = await createNode({
    id: 1,
    peers: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
    transport: tcpTransport(),
    storage: fileStorage(join(sample.directory, from === 'data' ? 'data' : 'empty')),
    machine: sqliteMachine({ migrations, commands: { deposit } }),
    ...(from === 'backups' && { backups: { store, restoreFrom: name } }),
  });
  await node.ready;
  expect(await node.propose({ type: 'deposit', cents: 5 }, { key: 'first' })).toBe(1);
  expect(await node.propose({ type: 'deposit', cents: 7 }, { key: 'second' })).toBe(3);
  const rows = await node.read(({ db }) => db.prepare('SELECT * FROM deposits').all());
  expect(rows).toEqual([5, 6, 7].map(cents => ({ cents, note: null })));
  expect(await node.map('settings').get('currency')).toBe('EUR');
  expect(await node.schedules.list()).toMatchObject([{ name: 'reminder', handler: 'mail' }]);
  expect(await node.locks.list()).toMatchObject(from === 'data' ? [{ name: 'held' }] : []);
});

// This node was killed within an announced hold of ten minutes. Its log has random numbers, a failed statement and a rebuild.
test.each(['data', 'log', 'backups'])(
  'the %s of a node with sqliteDatabase() opens whole',
  async from => {
    using sample = new Sample('sqlite-database-1', 'library');
    if (from === 'log') rmSync(join(sample.directory, 'data/db'), { recursive: true });
    const store = backupDirectory(join(sample.directory, 'backups'));
    const restoreFrom = readdirSync(join(sample.directory, 'backups'))[0]!;
    await using node = await createNode({
      id: 1,
      peers: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
      transport: tcpTransport(),
      storage: fileStorage(join(sample.directory, from === 'backups' ? 'empty' : 'data')),
      machine: sqliteDatabase(),
      ...(from === 'backups' && { backups: { store, restoreFrom } }),
    });
    await node.ready;
    const db = database(node);
    const row = {
      user: 1,
      cents: 2n ** 60n,
      receipt: 'F0CAFC2A3A1B83584FE201',
      at: '2027-01-01 02:44:56',
    };
    expect(await db.transaction(() => null, { key: 'first', request: { cents: 5 } })).toEqual(row);
    expect(await db.all('SELECT * FROM deposits')).toEqual([row]);
    expect(await db.all('SELECT * FROM users')).toEqual([{ id: 1, name: null }]);
  },
);

// Its log has a rebuild with deferred keys, and a statement that would pick another row in cluster format 8.
test('a log of sqliteDatabase() in cluster format 9 replays', async () => {
  using sample = new Sample('sqlite-database-2', 'library');
  await using node = await createNode({
    id: 1,
    peers: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
    transport: tcpTransport(),
    storage: fileStorage(join(sample.directory, 'data')),
    machine: sqliteDatabase(),
  });
  await node.ready;
  expect(await database(node).values('SELECT * FROM picks, teams, members')).toEqual([[7, 1, 1]]);
});
