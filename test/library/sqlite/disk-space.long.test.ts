// A node gives back the disk space of drafts that it has dropped, and of snapshots that it has used.

import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { joinCluster } from '../../../src/library/entry/index.ts';
import { database, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { OpenDatabase } from '../../../src/library/sqlite/machine/open-database.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { HAS_SQLITE } from './bank.ts';

const CONTEXT = { now: 0, random: () => 0 };
const FILL =
  'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 600) INSERT INTO t SELECT zeroblob(100000) FROM n';

function scratch(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  return directory;
}

async function start(dataDir: string, machine = sqliteDatabase()) {
  const node = await joinCluster({
    name: 'shop',
    dataDir,
    machine,
    oneMachine: true,
    handleSignals: false,
    logger: {},
  });
  onTestFinished(() => node.close());
  await node.ready;
  return node;
}

function open(directory = scratch()) {
  const db = new OpenDatabase(directory, {
    hasDrafts: true,
    explain: () => null,
    failed() {},
    warn() {},
  });
  onTestFinished(() => db.close());
  return {
    db,
    walBytes: () => statSync(`${db.storage.name}-wal`).size,
    rows: () => db.readOnly.prepare('SELECT a FROM t').all(),
    /** Applies one row, and then writes 60 MB in a draft. */
    fill(mode: 'shared' | 'exclusive', sql = FILL) {
      db.command(CONTEXT, () =>
        db.writable.exec('CREATE TABLE t (a NOT NULL); INSERT INTO t VALUES (1)'),
      );
      db.endBatch(new Map());
      db.writes.openDraft(mode);
      db.statement(CONTEXT, writer => writer.native.exec(sql));
    },
    /** A copy of the files, as a crash leaves them. */
    crashed() {
      const copy = scratch();
      cpSync(directory, copy, { recursive: true });
      return copy;
    },
  };
}

describe.skipIf(!HAS_SQLITE)('disk space', { timeout: 60_000 }, () => {
  test.each(['shared', 'exclusive'] as const)('the WAL shrinks after a large %s draft', mode => {
    const { db, fill, walBytes, crashed } = open();
    fill(mode);
    expect(walBytes()).toBeGreaterThan(40e6);
    db.writes.commit();
    expect(walBytes()).toBeLessThan(34e6);
    expect(open(crashed()).rows()).toEqual([{ a: 1 }]);
  });

  test.each(['shared', 'exclusive'] as const)(
    'a %s draft without room leaves only the committed pages',
    mode => {
      const { db, fill, walBytes, crashed } = open();
      db.storage.writer.native.exec('PRAGMA max_page_count = 8000');
      expect(() => fill(mode)).toThrow('Nothing has changed');
      expect(walBytes()).toBeLessThan(1e6);
      expect(open(crashed()).rows()).toEqual([{ a: 1 }]);
    },
  );

  test('on a small disk, a statement without a journal of its own fails without the applied rows', () => {
    const { db, fill, rows } = open();
    vi.spyOn(db.storage, 'isShortOfRoom', 'get').mockReturnValue(true);
    db.storage.writer.native.exec('PRAGMA max_page_count = 100');
    expect(() => fill('shared', 'INSERT INTO t VALUES (zeroblob(1000000))')).toThrow(
      'Nothing has changed',
    );
    expect(rows()).toEqual([{ a: 1 }]);
  });

  // Mounting needs special rights, which the proof has.
  if (IS_PROOF)
    test('a node starts although the draft of a crash has filled its disk', async () => {
      const dataDir = scratch();
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', dataDir]);
      onTestFinished(() => void execFileSync('umount', ['-l', dataDir]));
      const node = await start(dataDir);
      await database(node).exec('CREATE TABLE t (a); INSERT INTO t VALUES (1)');
      await node.kill();
      // kill() closes SQLite. A crash would leave both files.
      appendFileSync(join(dataDir, 'db/state.sqlite-shm'), Buffer.alloc(32_768));
      expect(() =>
        appendFileSync(join(dataDir, 'db/state.sqlite-wal'), Buffer.alloc(40e6, 1)),
      ).toThrow('ENOSPC');
      expect(await database(await start(dataDir)).values('SELECT a FROM t')).toEqual([[1]]);
    });

  test('a start removes the draft of a crash from the WAL', () => {
    const { fill, crashed } = open();
    fill('exclusive');
    const restarted = open(crashed());
    expect(restarted.walBytes()).toBeLessThan(1e6);
    expect(restarted.rows()).toEqual([{ a: 1 }]);
  });

  test('the snapshot of an import is deleted, and the node restarts without it', async () => {
    const [dataDir, importFrom] = [scratch(), join(scratch(), 'shop.db')];
    const source = new (sqlite().DatabaseSync)(importFrom);
    source.exec('CREATE TABLE t (a); INSERT INTO t VALUES (1)');
    source.close();
    for (const machine of [sqliteDatabase({ importFrom }), sqliteDatabase()]) {
      const node = await start(dataDir, machine);
      expect(await database(node).values('SELECT a FROM t')).toEqual([[1]]);
      await until('no snapshot', () => readdirSync(join(dataDir, 'snapshots')).length === 0);
      await node.kill();
    }
  });
});
