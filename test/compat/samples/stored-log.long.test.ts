// stored-log-1 has a compressed backup of 0.9, and segments of three leaderships.
// stored-log-2 is of 0.10: a deploy that overlapped, a backup by hand, and then a rollback of the disk.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  backupDirectory,
  createNode,
  fileStorage,
  MemoryNetwork,
  memoryTransport,
} from '../../../src/library/entry/index.ts';
import { database, exportDatabase, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { Sample } from '../../support/stored/samples.ts';

function kontiki(...args: string[]) {
  const command = ['dist/cli/main.js', 'backup', ...args, '--output=json'];
  return JSON.parse(String(execFileSync(process.execPath, command, { stdio: 'pipe' })));
}

test('a stored log is listed, searched and restored', async () => {
  using sample = new Sample('stored-log-1', 'library-backup');
  expect(kontiki('list', sample.directory).library).toMatchObject({
    backups: [{ state: 'ok' }],
    restore: {
      file: expect.stringMatching(/kbackup$/),
      notes: [expect.stringMatching(/its log up to/)],
    },
  });
  expect(kontiki('log', sample.directory, '--find=delete')).toMatchObject({
    ranges: [{ problem: null }],
    statements: [{ rows: 1, sql: 'DELETE FROM seats WHERE id = ?' }],
  });
  await using node = await createNode({
    id: 1,
    peers: { 1: 'localhost:7001' },
    machine: sqliteDatabase(),
    storage: fileStorage(join(sample.directory, 'empty')),
    transport: memoryTransport(new MemoryNetwork({ schedule: setImmediate })),
    backups: { store: backupDirectory(sample.directory) },
  });
  await node.ready;
  expect(await database(node).values('SELECT rowid, id FROM seats')).toEqual([[2, '2B']]);
  expect(await node.map('settings').get('currency')).toBe('EUR');
}, 60_000);

test('the two histories of a stored fork stay apart, and a stored stop ends its contest', async () => {
  using sample = new Sample('stored-log-2', 'library-backup');
  const earlier = '8140490750230007';
  const later = '8633593415224178';
  const store = backupDirectory(sample.directory);
  const seatsAt = async (at: string) => {
    const file = join(sample.directory, `${at}.sqlite`);
    await exportDatabase({ store, at }, file);
    const db = new (sqlite().DatabaseSync)(file);
    const seats = db.prepare('SELECT id FROM seats').all().flatMap(Object.values);
    db.close();
    return seats;
  };
  expect(await seatsAt(`${earlier}@1798984432539007`)).toEqual(['1A', '2B']);
  expect(await seatsAt(`${later}@1798984432539009`)).toEqual(['1A', '3C']);
  await expect(seatsAt('2743208062986402@1798984432539007')).rejects.toThrow('ambiguous');
  expect(() => kontiki('list', sample.directory)).toThrow();
  expect(
    kontiki('list', sample.directory, `--backup-ignore-clusters=${earlier}`).library,
  ).toMatchObject({
    backups: [
      { state: 'ok' },
      { state: 'ok', history: earlier },
      { state: 'ok', history: earlier },
      { state: 'ok', history: later },
    ],
    restore: { outcome: 'restores', file: '2027-01-03T13-53-58.218Z.kbackup' },
    present: later,
  });
}, 60_000);
