// Counts the commits and statements that SQLite gets for a load, and checks the reads that save commits.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../../src/library/sqlite/engine/connection.ts';
import { queryOf } from '../../../src/library/sqlite/engine/query.ts';
import { OpenDatabase } from '../../../src/library/sqlite/machine/open-database.ts';
import { type NativeStatement, sqlite } from '../../../src/library/sqlite/native.ts';
import { Background } from '../../../src/library/sqlite/storage/background.ts';
import { DATABASE_FILE } from '../../../src/library/sqlite/storage/file-storage.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

const CONTEXT = { now: 0, random: () => 0 };
const SCHEMA = `
  CREATE TABLE counter (n INTEGER); INSERT INTO counter VALUES (0);
  CREATE TABLE files (data BLOB);
  CREATE VIRTUAL TABLE search USING fts4(text);
  CREATE VIRTUAL TABLE search5 USING fts5(text);
  CREATE VIRTUAL TABLE terms USING fts4aux(search);
  CREATE VIEW today AS SELECT date('now') AS day`;
const INCREMENT = 'UPDATE counter SET n = n + 1';
const COUNT = 'SELECT n FROM counter';

/** A database on disk, in virtual time. */
function open(hasDrafts = false) {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  const directory = temporaryDirectory();
  const failed = vi.fn();
  const database = new OpenDatabase(directory, {
    hasDrafts,
    explain: () => null,
    failed,
    warn() {},
  });
  const own = vi.spyOn(Connection.prototype, 'runOwn');
  onTestFinished(async () => {
    vi.useRealTimers();
    vi.restoreAllMocks();
    await database.close();
    removeDirectory(directory);
    expect(failed).not.toHaveBeenCalled();
  });
  const batch = (sql: string) => {
    database.command(CONTEXT, () => database.writable.exec(sql));
    database.endBatch(new Map([['applied', Uint8Array.of(1)]]));
  };
  batch(SCHEMA);
  vi.advanceTimersByTime(20);
  own.mockClear();
  return {
    database,
    batch,
    read: (sql: string) => database.readOnly.prepare(sql).get(),
    commits: () => own.mock.calls.filter(([sql]) => sql === 'COMMIT').length,
    walBytes: () => statSync(join(directory, `${DATABASE_FILE}-wal`)).size,
    countInFile() {
      const db = new (sqlite().DatabaseSync)(join(directory, DATABASE_FILE), { readOnly: true });
      onTestFinished(() => db.close());
      return db.prepare(COUNT).get();
    },
  };
}

describe('the commits of SQLite', () => {
  test('ten seconds of nine reads to one write take about four a second, and each read is current', () => {
    const { batch, read, commits } = open();
    for (let n = 1; n <= 2000; n++) {
      batch(INCREMENT);
      for (let i = 0; i < 9; i++) expect(read(COUNT)).toEqual({ n });
      vi.advanceTimersByTime(5);
    }
    expect(commits()).toBeGreaterThanOrEqual(38);
    expect(commits()).toBeLessThanOrEqual(45);
  });

  test('the file has the last write 40 ms later', () => {
    const { batch, countInFile } = open();
    for (let n = 1; n <= 130; n++) {
      batch(INCREMENT);
      vi.advanceTimersByTime(5);
    }
    vi.advanceTimersByTime(35);
    expect(countInFile()).toEqual({ n: 130 });
    expect(vi.getTimerCount()).toBe(0);
  });

  test('large writes are committed sooner', () => {
    const { batch, commits } = open();
    // 100 MB a second, and too little for a checkpoint.
    for (let n = 0; n < 28; n++) {
      batch('INSERT INTO files VALUES (zeroblob(500000))');
      vi.advanceTimersByTime(5);
    }
    expect(commits()).toBe(3);
  });

  test("the WAL's file is reused, and shrinks after a large write", async () => {
    const { database, batch, read, walBytes } = open();
    const runs = vi.spyOn(Background.prototype, 'run');
    const restarts = () =>
      runs.mock.calls.filter(([, [first]]) => /RESTART/.test(first![0])).length;
    const write = async (megabytes: number) => {
      await database.storage.paused;
      batch(`INSERT INTO files VALUES (zeroblob(${megabytes * 1e6}))`);
      vi.advanceTimersByTime(20);
    };
    const restarted = async (count: number) => {
      await until('the WAL begins again', () => restarts() === count && !database.storage.paused);
      expect(walBytes()).toBe(32 * 1024 * 1024);
    };
    await write(50);
    await restarted(1);
    for (let i = 0; i < 4; i++) await write(4);
    expect(runs).toHaveBeenCalledTimes(2);
    await write(4);
    await restarted(2);
    expect(read('SELECT sum(length(data)) AS bytes FROM files')).toEqual({ bytes: 70e6 });
  });

  test('a batch without rows is not committed for a read', () => {
    const { database, read, commits } = open();
    database.endBatch(new Map([['applied', Uint8Array.of(2)]]));
    expect(read('SELECT date(), n FROM counter')).toMatchObject({ n: 0 });
    expect(commits()).toBe(0);
  });
});

describe('a read while a transaction of SQLite is open', () => {
  test.each([
    'WITH c AS (SELECT n FROM counter) SELECT n FROM c',
    "/* first */ select n from counter, json_each('[1]')",
    'WITH RECURSIVE c (i) AS (SELECT 1 UNION SELECT i FROM c) SELECT count(*) AS n FROM c',
  ])('%s needs no commit', sql => {
    const { batch, read, commits } = open();
    batch(INCREMENT);
    expect([read(sql), read(sql), commits()]).toEqual([{ n: 1 }, { n: 1 }, 0]);
  });

  test.each([
    INCREMENT,
    `${INCREMENT} RETURNING n`,
    `WITH c AS (SELECT 1) ${INCREMENT}`,
    'WITH c AS (SELECT 1) INSERT INTO counter SELECT * FROM c',
    'WITH c AS (SELECT 1) DELETE FROM counter',
    `SELECT 1; ${INCREMENT}`,
    'SELECT optimize(search) FROM search',
    'DROP TABLE counter',
    'PRAGMA user_version = 7',
    'ANALYZE',
    'ROLLBACK',
    'COMMIT',
  ])("can't run %s, even if a command has prepared it", sql => {
    const { database, batch, read } = open(true);
    const db = database.readOnly;
    const tryOut = () => database.tryOut(CONTEXT, () => database.writable.prepare(sql).all());
    const calls = [() => db.prepare(sql).all(), () => db.prepare(sql).run(), () => db.exec(sql)];
    for (const [i, call] of [...calls, ...calls].entries()) {
      batch(`${INCREMENT}; INSERT INTO search VALUES ('word')`);
      if (i === calls.length) attempt(tryOut);
      expect(call).toThrow();
      expect(db.prepare(COUNT).all()).toEqual([{ n: i + 1 }]);
    }
    expect(read('PRAGMA user_version')).toEqual({ user_version: 0 });
  });

  test("sees no counter of the commands' connection, and the real time", () => {
    const { batch, read } = open();
    for (const [sql, row] of [
      ['SELECT last_insert_rowid() AS id', { id: 0 }],
      ['SELECT count(*) AS count FROM sqlite_temp_schema', { count: 0 }],
      ['SELECT changes() AS count', { count: 0 }],
      ["SELECT day > '2020' AS isRecent FROM today", { isRecent: 1 }],
    ] as const) {
      batch('INSERT INTO files VALUES (1)');
      expect(read(sql)).toEqual(row);
    }
  });

  test.each([
    "SELECT count(*) AS n FROM search WHERE text MATCH 'word'",
    "SELECT count(*) AS n FROM search5('word')",
    'SELECT count(*) / 2 AS n FROM TERMS',
    "SELECT documents AS n FROM terms WHERE term = 'word'",
  ])('%s sees the last write to a virtual table', sql => {
    const { batch, read } = open();
    batch("INSERT INTO search VALUES ('word'); INSERT INTO search5 VALUES ('word')");
    expect(read(sql)).toEqual({ n: 1 });
  });

  test('follows a view that has changed', () => {
    const { batch, read } = open();
    for (const value of ['0', 'last_insert_rowid()']) {
      batch(
        `DROP VIEW today; CREATE VIEW today AS SELECT ${value} AS id; INSERT INTO files VALUES (1)`,
      );
      expect(read('SELECT id FROM today')).toEqual({ id: 0 });
    }
  });

  test.each(['PRAGMA quick_check', 'SELECT * FROM pragma_quick_check'])(
    '%s finds no damage in an intact FTS5 table',
    sql => {
      const { batch, read } = open();
      for (const word of ['a', 'b', 'c']) {
        batch(`INSERT INTO search5 VALUES ('${word}')`);
        expect(read(sql)).toEqual({ quick_check: 'ok' });
      }
    },
  );

  test('fails without harm to the commands before it', () => {
    const { batch, read, commits } = open();
    batch(INCREMENT);
    expect(() => read("SELECT json('{') FROM counter")).toThrow(/malformed JSON/);
    expect(() => read('SELECT 9007199254740993')).toThrow(/too large/);
    expect([read(COUNT), commits()]).toEqual([{ n: 1 }, 0]);
  });

  test('sees no draft', () => {
    const { database, batch, read } = open(true);
    for (const n of [1, 2]) {
      batch(INCREMENT);
      expect(read(COUNT)).toEqual({ n });
      database.writes.openDraft('shared');
      database.statement(CONTEXT, connection => connection.execAsUser(INCREMENT));
      expect(read(COUNT)).toEqual({ n });
      expect(database.query(queryOf(COUNT, [], 'arrays')).rows).toEqual([[n]]);
    }
  });

  test('sees nothing of a batch that has not ended', () => {
    const { database, read } = open();
    database.command(CONTEXT, () => database.writable.exec(INCREMENT));
    expect(() => read(COUNT)).toThrow(expect.objectContaining({ code: 'STOPPED' }));
  });

  test('as a report, sees the last write', async () => {
    const { database, batch } = open();
    batch(INCREMENT);
    const { rows } = await database.report(
      queryOf(COUNT, [], 'arrays'),
      new AbortController().signal,
    );
    expect(rows).toEqual([[1]]);
  });
});

test('a command takes three own statements, and one more for each that sets row ids', () => {
  const { database } = open();
  const { prototype } = sqlite().DatabaseSync;
  const statements = Object.getPrototypeOf(
    new (sqlite().DatabaseSync)(':memory:').prepare('SELECT 1'),
  ) as NativeStatement;
  const run = () =>
    database.command(CONTEXT, () => {
      database.writable.prepare(INCREMENT).run();
      database.writable.prepare('INSERT INTO files VALUES (?)').run(1);
    });
  run();
  const calls = (['get', 'all', 'run', 'setReadBigInts', 'setReturnArrays'] as const).map(name =>
    vi.spyOn(statements, name),
  );
  const compiles = (['prepare', 'exec'] as const).map(name => vi.spyOn(prototype, name));
  run();
  expect([...calls, ...compiles].map(({ mock }) => mock.calls.length)).toEqual([
    4, 0, 2, 0, 0, 0, 0,
  ]);
});

test.each(['command', 'draft'])(
  'the ranking that a %s has set in vain changes no later command',
  kind => {
    const { database, batch, read } = open(true);
    batch(
      `CREATE VIRTUAL TABLE f USING fts5(title, body); INSERT INTO f VALUES ('raft', 'a'), ('b', 'raft raft'), ('c', 'd')`,
    );
    const best = `UPDATE counter SET n = (SELECT rowid FROM f('raft') ORDER BY rank LIMIT 1)`;
    const sql = `INSERT INTO "f" (f, rank) VALUES ('rank', 'bm25(100.0, 1.0)'); ${best}`;
    if (kind === 'command') database.tryOut(CONTEXT, () => database.writable.exec(sql));
    else {
      database.writes.openDraft('shared');
      database.statement(CONTEXT, connection => connection.execAsUser(sql));
    }
    batch(best);
    expect(read(COUNT)).toEqual({ n: 2 });
    batch(`${sql}; INSERT INTO f VALUES ('e', 'f')`);
    expect([read(COUNT), read('PRAGMA quick_check')]).toEqual([{ n: 1 }, { quick_check: 'ok' }]);
  },
);

function attempt(run: () => void): void {
  try {
    run();
  } catch {}
}
