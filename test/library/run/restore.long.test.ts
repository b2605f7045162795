// test/compat/samples/run.long.test.ts has the refusals of continuous backups, with real launchers.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { joinCluster } from '../../../src/library/entry/join/join-cluster.ts';
import { RunState, restoreRefusalOf } from '../../../src/library/run/state/run-state.ts';
import { PAGE_TABLES } from '../../../src/library/run-format/page-tables.ts';
import type { Database } from '../../../src/library/sqlite/database.ts';
import { guardedDatabase } from '../../../src/library/sqlite/machine/sqlite-database.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { backupDirectory } from '../../../src/library/stores/system-backup-directory.ts';

const NEVER = new AbortController().signal;

test('rule data-kind: a backup without a log is refused too, and the same data directory then restores it', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-restore-'));
  const location = join(folder.path, 'backups');
  fs.mkdirSync(location);
  const store = backupDirectory(location);
  const open = (dataDir: string, hasDir: boolean) =>
    joinCluster({
      name: 'app',
      isolated: false,
      oneMachine: true,
      handleSignals: false,
      logger: {},
      dataDir: join(folder.path, dataDir),
      machine: guardedDatabase(db => restoreRefusalOf(db, hasDir)),
      backups: { store },
    });
  {
    await using node = await open('first', false);
    await node.ready;
    const state = new RunState(node);
    await state.open(roster => roster, NEVER);
    await state.transaction(sql => sql.run('UPDATE kontiki_run_pointer SET batch = 5'), NEVER);
    await store.save(await node.backup(), { keep: 1, signal: NEVER });
  }
  const before = fs.readdirSync(location, { recursive: true });
  {
    await using refused = await open('second', true);
    await expect(refused.closed).rejects.toThrow('has the backups of a cluster with one file');
  }
  expect(fs.readdirSync(location, { recursive: true })).toEqual(before);
  await using restored = await open('second', false);
  await restored.ready;
  await restored.read(() => null);
  expect(new RunState(restored).pointer.batch).toBe(5);
});

test.each([
  ['a library', ['CREATE TABLE users (id)'], 'uses Kontiki as a library'],
  ['a newer release', [...PAGE_TABLES, 'UPDATE kontiki_run_pointer SET format = 3'], 'format 3'],
])('the backup of %s is refused before its restore', (_, statements, reason) => {
  const native = new (sqlite().DatabaseSync)(':memory:');
  const db = native as unknown as Database;
  expect(restoreRefusalOf(db, true)).toBe(null);
  for (const statement of statements) native.exec(statement);
  expect(restoreRefusalOf(db, true)).toContain(reason);
  native.close();
});
