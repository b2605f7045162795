// The directory of a killed node with SQLite, and a backup of it. Its records of format 1 have an image and later changes.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { backupDirectory, createNode, fileStorage, tcpTransport } from '../../src/entry/index.ts';
import { type Database, sqliteMachine } from '../../src/sqlite/index.ts';
import { freePorts } from '../support/process-ports.ts';
import { hasSqlite } from '../support/requirements.ts';
import { Sample } from '../support/stored/samples.ts';

const migrations = [
  'CREATE TABLE deposits (cents INTEGER)',
  'ALTER TABLE deposits ADD COLUMN note TEXT',
];
const deposit = (db: Database, { cents }: { cents: number }) =>
  db.prepare('INSERT INTO deposits (cents) VALUES (?)').run(cents).lastInsertRowid;

test.skipIf(!hasSqlite()).each(['data', 'backups'])(
  'the %s of a node with SQLite opens whole',
  async from => {
    using sample = new Sample('sqlite-1', 'library');
    const store = backupDirectory(join(sample.directory, 'backups'));
    const files = readdirSync(join(sample.directory, 'backups'));
    const name = files.find(file => !file.startsWith('.'))!;
    await using node = await createNode({
      ...{ id: 1, peers: { 1: `127.0.0.1:${(await freePorts(1))[0]}` }, transport: tcpTransport() },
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
  },
);
