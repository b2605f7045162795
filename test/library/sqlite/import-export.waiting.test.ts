// Existing data in a new cluster, and a plain file out of one.

import {
  copyFileSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { backupDirectory, devCluster } from '../../../src/library/entry/index.ts';
import { importedBytes } from '../../../src/library/sqlite/import-export/import-database.ts';
import { database, exportDatabase, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { testDirectory } from '../../support/directories.ts';
import { removeDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { FileCluster } from './bank.ts';
import { ACCOUNTS, balancesIn, DatabaseCluster, transfer } from './database.ts';

/** In the form of `sqlite3 .dump`. No order of its inserts satisfies the foreign keys. */
const DUMP = `PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE shop (id INTEGER PRIMARY KEY AUTOINCREMENT, boss INTEGER NOT NULL REFERENCES clerk (id), name TEXT);
INSERT INTO shop VALUES(1,1,'a;'' -- é');
CREATE TABLE clerk (id INTEGER PRIMARY KEY, shop INTEGER NOT NULL REFERENCES shop (id));
INSERT INTO clerk VALUES(1,1);
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','places','places',0,'CREATE VIRTUAL TABLE places USING fts4(body)');
CREATE TABLE IF NOT EXISTS 'places_content'(docid INTEGER PRIMARY KEY, 'c0body');
CREATE TABLE IF NOT EXISTS 'places_segments'(blockid INTEGER PRIMARY KEY, block BLOB);
CREATE TABLE IF NOT EXISTS 'places_segdir'(level INTEGER,idx INTEGER,start_block INTEGER,leaves_end_block INTEGER,end_block INTEGER,root BLOB,PRIMARY KEY(level, idx));
CREATE TABLE IF NOT EXISTS 'places_docsize'(docid INTEGER PRIMARY KEY, size BLOB);
CREATE TABLE IF NOT EXISTS 'places_stat'(id INTEGER PRIMARY KEY, value BLOB);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('shop',7);
CREATE TRIGGER named AFTER INSERT ON shop BEGIN
  INSERT INTO places VALUES (CASE WHEN NEW.name IS NULL THEN 'none' ELSE NEW.name END); -- END;
END;
PRAGMA writable_schema=OFF;
COMMIT;
`;

function fileOf(content: string | Uint8Array): string {
  const path = join(testDirectory(), 'shop #1?.sql');
  writeFileSync(path, content);
  return path;
}

function databaseFile(script: string): string {
  const path = join(testDirectory(), 'bank #1?.db');
  const db = new (sqlite().DatabaseSync)(path);
  db.exec(script);
  db.close();
  return path;
}

function rowsOf(path: string, query: string): unknown[] {
  const db = new (sqlite().DatabaseSync)(path, { readOnly: true });
  try {
    return db.prepare(query).all().flatMap(Object.values);
  } finally {
    db.close();
  }
}

async function imported(source: string, log: string[] = []): Promise<string> {
  const pieces = [];
  const context = {
    signal: new AbortController().signal,
    log: (_: string, text: string) => void log.push(text),
  };
  for await (const piece of importedBytes(source, null, context)) pieces.push(piece);
  return fileOf(Buffer.concat(pieces));
}

function importing(importFrom: string, options = {}, ids = [1, 2, 3]): DatabaseCluster {
  const cluster = new DatabaseCluster(options, ids);
  cluster.machine = () => sqliteDatabase({ importFrom });
  return cluster;
}

describe('the file to import', { timeout: 180_000 }, () => {
  const NOTES = "CREATE TABLE notes (body);\nINSERT INTO notes VALUES ('one\ntwo');\n";
  test.each([
    [
      'statistics of another build',
      `${NOTES}ANALYZE sqlite_schema; INSERT INTO sqlite_stat4 VALUES (1, 2, 3, 4, 5, 6);`,
    ],
    ['the sequences of a dropped table', `${NOTES}DELETE FROM sqlite_sequence;`],
    ['CRLF', NOTES.replaceAll('\n', '\r\n')],
    ['the first line of .recover', `.dbconfig defensive off\n${NOTES}`],
    [
      'a savepoint and VACUUM',
      `${NOTES}SAVEPOINT s; DELETE FROM notes; ROLLBACK TO s; RELEASE s; VACUUM;`,
    ],
  ])('has the rows that sqlite3 reads from a dump with %s', async (_, dump) => {
    expect(rowsOf(await imported(fileOf(dump)), 'SELECT * FROM notes')).toEqual(['one\ntwo']);
  });

  test('keeps a CR in a value, if the lines of the dump have none', async () => {
    const dump = fileOf(NOTES.replace('one', 'one\r'));
    expect(rowsOf(await imported(dump), 'SELECT * FROM notes')).toEqual(['one\r\ntwo']);
  });

  test.each(["ATTACH 'FILE' AS other; CREATE TABLE other.t (x);", "VACUUM INTO 'FILE';"])(
    'writes no other file for %s',
    async sql => {
      const other = testDirectory();
      await expect(
        imported(fileOf(NOTES + sql.replace('FILE', join(other, 'db')))),
      ).rejects.toThrow('uses no other file');
      expect(readdirSync(other)).toEqual([]);
    },
  );

  test.each([
    ['as it is', DUMP],
    ['with a byte order mark and CRLF', `\ufeff${DUMP.replaceAll('\n', '\r\n')}`],
    ['in UTF-16', Buffer.from(`\ufeff${DUMP}`, 'utf16le')],
    [
      'without a transaction or a last semicolon',
      DUMP.replace('BEGIN TRANSACTION;', '').replace(';\nCOMMIT;\n', ''),
    ],
    [
      'across many pieces',
      DUMP.replace('DELETE', `${"SELECT ';é';".repeat(1000)} SELECT '${'é;'.repeat(1e6)}'; DELETE`),
    ],
  ])('may be a dump %s', async (_, content) => {
    const copy = await imported(fileOf(content));
    expect(rowsOf(copy, 'SELECT name, (SELECT count(*) FROM places) FROM shop')).toEqual([
      "a;' -- é",
      0,
    ]);
  });

  test('may be a dump with a character on the border of two pieces', async () => {
    // A power of two is no multiple of three, so one of two borders falls within a character.
    const copy = await imported(fileOf(`CREATE TABLE t AS SELECT '${'€'.repeat(8e5)}' AS a;`));
    expect(rowsOf(copy, "SELECT length(a), replace(a, '€', '') FROM t")).toEqual([8e5, '']);
  });

  test.each([
    ['WAL', '-wal'],
    ['DELETE', '-journal'],
  ])('may be a link to what a crash has left in the mode %s', async (mode, side) => {
    const source = databaseFile(`PRAGMA journal_mode = ${mode}; CREATE TABLE t (n, data)`);
    const open = new (sqlite().DatabaseSync)(source);
    onTestFinished(() => open.close());
    open.exec(`WITH s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT 100) INSERT INTO t SELECT 1, zeroblob(3000) FROM s;
      PRAGMA cache_size = 5; BEGIN; UPDATE t SET n = 2`);
    const crashed = join(testDirectory(), 'a.db');
    const link = join(testDirectory(), 'link.db');
    for (const end of ['', side]) copyFileSync(source + end, crashed + end);
    symlinkSync(crashed, link);
    expect(rowsOf(await imported(link), 'SELECT sum(n) FROM t')).toEqual([100]);
    for (const end of ['', side])
      expect(readFileSync(crashed + end).equals(readFileSync(source + end))).toBe(true);
  });

  test('gets a warning for each object that will fail, and keeps it', async () => {
    const log: string[] = [];
    const dump = `CREATE TABLE t (a, b CHECK (b <> "none")); CREATE TABLE ids (id DEFAULT (uuid()));
      CREATE VIEW sound AS SELECT a FROM t; CREATE VIEW lost AS SELECT * FROM gone;
      CREATE VIRTUAL TABLE search USING fts5(a);
      CREATE TRIGGER writable INSTEAD OF INSERT ON sound BEGIN INSERT INTO search VALUES (1); END;
      CREATE TRIGGER fine AFTER UPDATE ON t BEGIN INSERT INTO sound VALUES (1); END;
      CREATE TRIGGER stamp AFTER UPDATE OF a ON t BEGIN UPDATE t SET b = datetime("now"); END;
      CREATE TRIGGER local AFTER DELETE ON t BEGIN SELECT sqlite_version(); END;`;
    const copy = await imported(fileOf(dump), log);
    expect(log.flatMap(text => /the (\w+ \w+) will fail/.exec(text)?.[1] ?? [])).toEqual([
      'table ids',
      'view lost',
      'trigger stamp',
      'trigger local',
    ]);
    expect(rowsOf(copy, "SELECT count(*) FROM sqlite_schema WHERE type = 'trigger'")).toEqual([4]);
  });

  test('may be in WAL mode and in use, and is left untouched', async () => {
    const source = databaseFile(`PRAGMA journal_mode = WAL; ${ACCOUNTS}`);
    const before = readFileSync(source);
    expect(rowsOf(await imported(source), 'SELECT count(*) FROM accounts')).toEqual([2]);
    expect(readdirSync(join(source, '..'))).toHaveLength(1);
    expect(readFileSync(source).equals(before)).toBe(true);
    const open = new (sqlite().DatabaseSync)(source);
    onTestFinished(() => open.close());
    open.exec("INSERT INTO accounts VALUES ('c', 1)");
    expect(rowsOf(await imported(source), 'SELECT count(*) FROM accounts')).toEqual([3]);
  });

  test('is logged with its rows, and a -wal file that comes later causes a warning', async () => {
    const source = databaseFile(
      'PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 1 UNION SELECT 2',
    );
    const db = new (sqlite().DatabaseSync)(source);
    onTestFinished(() => db.close());
    db.exec('INSERT INTO t VALUES (3)');
    const copy = fileOf(readFileSync(source));
    const early: string[] = [];
    const whole: string[] = [];
    await imported(copy, early);
    expect(early.at(-1)).toContain('read 2 rows in 1 tables, without a -wal file');
    copyFileSync(`${source}-wal`, `${copy}-wal`);
    await imported(copy, whole);
    expect(whole.at(-1)).toContain('read 3 rows in 1 tables, with its -wal file');
    const warns = (log: string[]) => log.at(-1)!.includes('-wal has appeared or changed');
    await until('the first import warns', () => warns(early));
    expect(warns(whole)).toBe(false);
    db.exec('INSERT INTO t VALUES (4)');
    copyFileSync(`${source}-wal`, `${copy}-wal`);
    await until('the second import warns', () => warns(whole));
  });

  test('may have rows without a parent, which the log names', async () => {
    const log: string[] = [];
    await imported(fileOf(DUMP.replace('clerk VALUES(1,1)', 'clerk VALUES(1,5)')), log);
    expect(log.join()).toContain('rows of clerk refer to missing rows of shop');
  });

  test.each([
    ['', 'the file is empty'],
    ['-- nothing', 'no SQL statement'],
    [DUMP.slice(0, DUMP.indexOf('CREATE TABLE clerk')), 'cut short'],
    [DUMP.slice(0, DUMP.indexOf(' -- é')), 'cut short'],
    [DUMP.replace('COMMIT;', 'ROLLBACK; -- due to errors'), 'ends with ROLLBACK'],
    [
      'CREATE TABLE t (a);\nINSERT INTO t VALUES (1);\0\nINSERT INTO t VALUES (2);',
      'has a NUL byte',
    ],
    [
      "CREATE TABLE t (a); INSERT INTO u VALUES ('secret');",
      "no such table: u, in `INSERT INTO u VALUES ('...');`",
    ],
    [Uint8Array.of(0x1f, 0x8b, 8), 'neither a SQLite database nor SQL'],
    ['CREATE TABLE t (a UNIQUE ON CONFLICT ROLLBACK);', 'change the table t'],
    ['CREATE TABLE t (a); CREATE INDEX days ON t (date(a));', 'change the index days'],
    [`CREATE TABLE t (a DEFAULT (datetime('now', 'localtime')));`, 'time zones differ'],
  ])('is refused with a clear error (%#)', async (content, message) => {
    await expect(imported(fileOf(content))).rejects.toThrow(message);
  });

  test('is refused if it is damaged', async () => {
    const bytes = readFileSync(databaseFile(ACCOUNTS));
    await expect(imported(fileOf(bytes.fill(0xff, 4096, 4200)))).rejects.toThrow(
      /damaged|malformed/,
    );
  });
});

describe('importFrom', { timeout: 180_000 }, () => {
  test('starts a devCluster() from a dump', async () => {
    const importFrom = fileOf(DUMP);
    await using cluster = await devCluster(3, {
      machine: () => sqliteDatabase({ importFrom }),
      requestTimeoutMs: 30_000,
    });
    const db = database(cluster);
    expect(await db.get("INSERT INTO shop (boss, name) VALUES (1, 'corner') RETURNING id")).toEqual(
      { id: 8 },
    );
    expect(await db.all("SELECT body FROM places WHERE body MATCH 'corner'")).toHaveLength(1);
  });

  test('acts once: existing data and a backup come first', async () => {
    const backups = { store: backupDirectory(testDirectory()) };
    const cluster = importing(databaseFile(ACCOUNTS), { backups, rejoin: true });
    await cluster.startAll();
    const pay = (id: number) => cluster.db(id).transaction(transfer, { key: 'k' });
    await pay(3);
    await backups.store.save(await cluster.node(3).backup(), {
      keep: 1,
      signal: new AbortController().signal,
    });
    await cluster.db(3).transaction(transfer);
    await cluster.stop();
    removeDirectory(cluster.directory(1));
    await cluster.startAll();
    expect(await balancesIn(cluster.db(1))).toEqual([98, 102]);
    await cluster.stop();
    for (const id of [1, 2, 3]) removeDirectory(cluster.directory(id));
    const warnings = () => cluster.log.filter(line => line.includes('will not be imported')).length;
    expect(warnings()).toBe(0);
    await cluster.startAll();
    expect(warnings()).toBe(3);
    expect(await pay(2)).toBe(99);
    expect(await balancesIn(cluster.db(2))).toEqual([99, 101]);
    expect(cluster.log.filter(line => line.includes('as a new cluster'))).toMatchObject([
      expect.stringContaining('importing'),
      expect.stringContaining('restoring'),
    ]);
  });

  test('names a missing file, and imports it once it is there', async () => {
    const path = join(testDirectory(), 'late.db');
    const cluster = importing(path, {}, [1]);
    const node = await cluster.start(1);
    await until('it names the file', () =>
      /can't be imported.*late\.db/.test(node.health().problem ?? ''),
    );
    copyFileSync(databaseFile(ACCOUNTS), path);
    await node.ready;
    expect(await balancesIn(cluster.db(1))).toEqual([100, 100]);
  });
});

describe('exportDatabase()', { timeout: 180_000 }, () => {
  test('takes the data of sqliteMachine() to sqliteDatabase()', async () => {
    const old = new FileCluster({}, [1]);
    await old.startAll();
    await old.fill(3);
    const file = join(testDirectory(), 'bank.db');
    await exportDatabase(await old.node(1).backup(), file);
    expect(readdirSync(join(file, '..'))).toEqual(['bank.db']);
    expect(rowsOf(file, "SELECT name FROM sqlite_schema WHERE type = 'table'")).toEqual([
      'accounts',
      'files',
    ]);
    await expect(exportDatabase(await old.node(1).backup(), file)).rejects.toThrow(
      'exists already',
    );
    const cluster = importing(file, {}, [1]);
    await cluster.startAll();
    expect(await cluster.db(1).transaction(transfer)).toBe(96);
  });

  test('reads a stored backup, and leaves nothing of a damaged one', async () => {
    await using cluster = await devCluster(1, { machine: () => sqliteDatabase() });
    await database(cluster).exec(ACCOUNTS);
    const pieces = [];
    for await (const piece of await cluster.node(1).backup()) pieces.push(piece);
    const bytes = Buffer.concat(pieces);
    const target = testDirectory();
    await expect(
      exportDatabase(fileOf(bytes.subarray(0, -3)), join(target, 'a.db')),
    ).rejects.toThrow('cut short');
    await expect(exportDatabase(join(target, 'missing'), join(target, 'a.db'))).rejects.toThrow(
      'ENOENT',
    );
    expect(readdirSync(target)).toEqual([]);
    await exportDatabase(fileOf(bytes), join(target, 'a.db'));
    expect(rowsOf(join(target, 'a.db'), 'SELECT balance FROM accounts')).toEqual([100, 100]);
  });
});

test('an export has no deleted rows, and its import gives their space back', {
  timeout: 180_000,
}, async () => {
  const old = importing(fileOf('CREATE TABLE notes (body CHECK (body <> "none"));'), {}, [1]);
  await old.startAll();
  await old.db(1).exec(`CREATE VIRTUAL TABLE search USING fts5(body); PRAGMA user_version = 3;
    WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) INSERT INTO notes SELECT 'erased ' || hex(zeroblob(500)) FROM n;
    INSERT INTO notes VALUES ('kept'); INSERT INTO search SELECT * FROM notes`);
  await old
    .db(1)
    .exec("DELETE FROM notes WHERE rowid <= 1000; DELETE FROM search WHERE body MATCH 'erased'");
  await expect(old.db(1).run('VACUUM')).rejects.toThrow('exportDatabase() writes a compact file');
  const file = join(testDirectory(), 'out.db');
  await exportDatabase(await old.sql(1).backup(), file);
  expect(readFileSync(file).includes('erased')).toBe(false);
  expect(readdirSync(join(file, '..'))).toEqual(['out.db']);
  const next = importing(file, {}, [1]);
  await next.startAll();
  const query =
    "SELECT notes.rowid, search.rowid, user_version FROM notes, search('kept'), pragma_user_version";
  expect(await next.db(1).values(query)).toEqual([[1001, 1001, 3]]);
  await Promise.all([old.stop(), next.stop()]);
  expect(statSync(next.file(1)).size).toBeLessThan(statSync(old.file(1)).size / 10);
});
