// A compressed backup of 0.9, and segments of three leaderships.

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
import { database, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { Sample } from '../../support/stored/samples.ts';

test.skipIf(!hasSqlite())(
  'a stored log is listed, searched and restored',
  async () => {
    using sample = new Sample('stored-log-1', 'library-backup');
    const kontiki = (...args: string[]) =>
      JSON.parse(
        String(
          execFileSync(process.execPath, ['dist/cli/main.js', 'backup', ...args, '--output=json']),
        ),
      );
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
  },
  60_000,
);
