// A node gives back the disk space of drafts that it has dropped, and of snapshots that it has used.

import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { joinCluster } from '../../../src/library/entry/index.ts';
import { queryOf } from '../../../src/library/sqlite/engine/query.ts';
import { database, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { SqlEngine } from '../../../src/library/sqlite/machine/drafts.ts';
import { OpenDatabase } from '../../../src/library/sqlite/machine/open-database.ts';
import { oneWriterDatabase } from '../../../src/library/sqlite/machine/sqlite-database.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { testDirectory } from '../../support/directories.ts';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF } from '../../support/proof.ts';

const CONTEXT = { now: 0, random: () => 0 };
const FILL =
  'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 600) INSERT INTO t SELECT zeroblob(100000) FROM n';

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

function open(directory = testDirectory()) {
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
      const copy = testDirectory();
      cpSync(directory, copy, { recursive: true });
      return copy;
    },
  };
}

describe('disk space', { timeout: 60_000 }, () => {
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

  test('applied transactions survive a statement that makes SQLite roll back everything', () => {
    const { db, crashed } = open();
    const engine = new SqlEngine(() => db);
    const write = (sql: string) => {
      const draft = engine.begin({ time: 0, seed: 0 }, () => [], false);
      draft.execute(queryOf(sql, [], 'none'));
      engine.repeat(engine.pack([draft.finish()!]));
      db.endBatch(new Map([['last', Buffer.from(sql)]]));
    };
    const { native } = db.storage.writer;
    native.exec('PRAGMA max_page_count = 100');
    write('CREATE TABLE t (a)');
    write('CREATE VIRTUAL TABLE words USING fts5(a)');
    for (const count of [1, 2]) {
      write("INSERT INTO words VALUES ('raft')");
      write(`INSERT INTO t VALUES (hex(randomblob(8)) || ${count})`);
      const applied = native.prepare('SELECT a FROM t').all();
      expect(() => write('INSERT INTO t VALUES (zeroblob(1000000))')).toThrow(
        'Nothing has changed',
      );
      const restarted = open(crashed());
      expect(restarted.rows()).toEqual(applied);
      expect(restarted.db.readOnly.prepare("SELECT a FROM words('raft')").all()).toHaveLength(
        count,
      );
      expect(Buffer.from(restarted.db.records().get('last')!).toString()).toContain(`|| ${count}`);
    }
  });

  // Mounting needs special rights, which the proof has.
  if (IS_PROOF)
    test('a node starts although the draft of a crash has filled its disk', async () => {
      const dataDir = testDirectory();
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
    const dataDir = testDirectory();
    const importFrom = join(testDirectory(), 'shop.db');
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

describe('the database of kontiki run', () => {
  const MIB = 2 ** 20;
  const sizeIn = (dataDir: string) => statSync(join(dataDir, 'db/state.sqlite')).size;
  const ROWS = 'SELECT rowid, length(a) FROM t';

  /** Leaves two rows of 300, whose ids a VACUUM would change. */
  async function emptied(node: Awaited<ReturnType<typeof start>>, dataDir: string) {
    const db = database(node);
    await db.exec('CREATE TABLE t (a)');
    await db.run(FILL.replace('600', '300'));
    await until('the rows are in the file', () => sizeIn(dataDir) > 28 * MIB, 50_000);
    await db.run('DELETE FROM t WHERE rowid NOT IN (7, 300)');
    return db.all(ROWS);
  }

  test('gives back the space of deleted rows while it runs', async () => {
    const dataDir = testDirectory();
    const node = await start(dataDir, oneWriterDatabase());
    const rows = await emptied(node, dataDir);
    // A launcher's renewals of its election cause commits too.
    await until(
      'the file has shrunk',
      async () => {
        await node.map('renewals').set('at', Date.now());
        return sizeIn(dataDir) < 6 * MIB;
      },
      50_000,
    );
    expect(await database(node).all(ROWS)).toEqual(rows);
    expect(await database(node).all('PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  });

  test('of 0.12 is compacted at a start, and keeps its row ids', async () => {
    const dataDir = testDirectory();
    const earlier = await start(dataDir);
    const rows = await emptied(earlier, dataDir);
    await earlier.close();
    expect(sizeIn(dataDir)).toBeGreaterThan(28 * MIB);
    const node = await start(dataDir, oneWriterDatabase());
    expect(sizeIn(dataDir)).toBeLessThan(MIB);
    expect(await database(node).all(ROWS)).toEqual(rows);
    await node.close();
    const file = new (sqlite().DatabaseSync)(join(dataDir, 'db/state.sqlite'));
    expect(file.prepare('PRAGMA auto_vacuum').get()).toEqual({ auto_vacuum: 2 });
    file.close();
  });
});
