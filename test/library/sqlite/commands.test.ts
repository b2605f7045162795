// The rules for commands and reads of a SQLite state machine, on three nodes in virtual time.

import { describe, expect, onTestFinished, test } from 'vitest';
import {
  createNode,
  devCluster,
  joinCluster,
  MemoryNetwork,
  memoryStorage,
  memoryTransport,
} from '../../../src/library/entry/index.ts';
import { type Database, type SqlValue, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import {
  checkDurableMachine,
  checkMachine,
  testCluster,
} from '../../../src/verify/testing/index.ts';
import { balances, bank, FIRST, TRANSFER } from './bank.ts';

const SCHEMA = `
  CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE, made DEFAULT CURRENT_TIMESTAMP);
  CREATE TABLE child (parent REFERENCES t);
  CREATE VIRTUAL TABLE search USING fts5(text)`;

let leaked: Database;
const anySql = () =>
  sqliteMachine({
    migrations: [SCHEMA],
    commands: {
      all: (db, { sql, values = [] }: { sql: string; values?: SqlValue[] }) =>
        db.prepare(sql).all(...values),
      run: (db, { sql }: { sql: string }) => db.prepare(sql).run(),
      exec: (db, { sql }: { sql: string }) => db.exec(sql),
      // biome-ignore lint/suspicious/noThenProperty: the query of an ORM has it.
      lazy: db => ({ before: db.exec('INSERT INTO t (v) VALUES (1)'), then: expect.unreachable }),
      promise: db => Promise.reject(db.exec('INSERT INTO t (v) VALUES (1)')),
      crash(db) {
        leaked = db;
        db.exec('INSERT INTO t (v) VALUES (1)');
        return (null as never as { x: number }).x;
      },
    },
  });

async function start() {
  const cluster = await testCluster(3, { machine: anySql, snapshotCount: 20, trailingEntries: 2 });
  onTestFinished(() => cluster.close());
  const all = (sql: string, ...values: SqlValue[]) => cluster.propose({ type: 'all', sql, values });
  const exec = (sql: string) => cluster.propose({ type: 'exec', sql });
  const everywhere = (sql: string) =>
    cluster.run(Promise.all(cluster.nodes.map(n => n.read(({ db }) => db.prepare(sql).all()))));
  return { cluster, all, exec, everywhere };
}

describe('sqliteMachine()', { timeout: 120_000 }, () => {
  test('a 64-bit row id is stored by every kind of call', async () => {
    const { cluster, all, exec, everywhere } = await start();
    const insert = (last: number) => `INSERT INTO t (id) VALUES (123456789012345678${last})`;
    await all(insert(1));
    await exec(`${insert(2)}; SELECT id FROM t`);
    await cluster.propose({ type: 'run', sql: insert(3) });
    await expect(exec(`${insert(4)}; ${insert(4)}`)).rejects.toThrow('UNIQUE');
    await expect(all(`${insert(5)} RETURNING id`)).rejects.toMatchObject({ code: 'REFUSED' });
    expect((await everywhere('SELECT count(*) AS n FROM t')).flat()).toEqual(
      Array(3).fill({ n: 3 }),
    );
  });

  test.each(['lazy', 'promise'] as const)('a %s result is refused and rolled back', async type => {
    const { cluster, everywhere } = await start();
    await expect(cluster.propose({ type })).rejects.toThrow('must be synchronous');
    expect(await everywhere('SELECT * FROM t')).toEqual([[], [], []]);
  });

  test.each([
    `INSERT INTO tags VALUES ('9223372036854775807', 'red') ON CONFLICT DO NOTHING`,
    `INSERT OR IGNORE INTO tags VALUES (9223372036854775807, 'a'), (NULL, 'b')`,
    'UPDATE slots SET ends = (SELECT ends FROM slots WHERE id = 2) WHERE id = 1',
  ])('%s is refused, and the nodes go on', async sql => {
    const { exec, everywhere } = await start();
    await exec(`CREATE TABLE draft (id INTEGER PRIMARY KEY AUTOINCREMENT, name UNIQUE, unused);
      ALTER TABLE draft RENAME TO tags; ALTER TABLE tags DROP unused; INSERT INTO tags (name) VALUES ('red');
      CREATE VIRTUAL TABLE slots USING rtree(id, begins, ends); INSERT INTO slots VALUES (1, 1, 2), (2, 3, 4)`);
    await expect(exec(sql)).rejects.toMatchObject({ code: 'REFUSED' });
    await exec(`INSERT INTO tags (name) VALUES ('blue'); ALTER TABLE tags RENAME id TO number`);
    expect((await everywhere('SELECT max(number) AS n FROM tags')).flat()).toEqual(
      Array(3).fill({ n: 2 }),
    );
    await exec('DROP TABLE tags');
  });

  test('a cached SELECT * has the columns of the present schema', async () => {
    const { all, exec } = await start();
    await exec('CREATE TABLE u AS SELECT 1 AS a');
    expect(await all('SELECT * FROM u')).toEqual([{ a: 1 }]);
    await exec('ALTER TABLE u ADD b DEFAULT 2');
    expect(await all('SELECT * FROM u')).toEqual([{ a: 1, b: 2 }]);
    await exec('ALTER TABLE u DROP a');
    expect(await all('SELECT * FROM u')).toEqual([{ b: 2 }]);
  });

  test('a refused command is rolled back, and its neighbours in the batch stay', async () => {
    await using cluster = await devCluster(3, { machine: bank });
    for (const id of ['a', 'b']) await cluster.propose({ type: 'open', id, balance: 1 });
    const leader = await cluster.leader();
    const answers = await Promise.allSettled(
      [TRANSFER, TRANSFER, { ...TRANSFER, from: 'b', to: 'a', amount: 2 }].map(command =>
        leader.propose(command),
      ),
    );
    expect(answers).toMatchObject([
      { value: 0 },
      { reason: { code: 'REFUSED', details: { errcode: 275 } } },
      { value: 0 },
    ]);
    for (const node of cluster.nodes) expect(await node.read(balances)).toEqual({ a: 2, b: 0 });
    const balance: number = await leader.propose(TRANSFER);
    expect(balance).toBe(1);
  });

  test('a bug in a command is rolled back too, and its database is unusable afterwards', async () => {
    const { cluster, everywhere } = await start();
    await expect(cluster.propose({ type: 'crash' })).rejects.toMatchObject({ code: 'REFUSED' });
    expect(await everywhere('SELECT * FROM t')).toEqual([[], [], []]);
    expect(() => leaked.exec('DELETE FROM t')).toThrow(/only until the command returns/);
    await expect(cluster.propose({ type: 'typo' } as never)).rejects.toThrow(
      /no command of the type "typo". The types are all, run/,
    );
  });

  test('time and random numbers are equal on all nodes, also in defaults and triggers', async () => {
    const { cluster, all, exec, everywhere } = await start();
    await exec(`CREATE TRIGGER stamp AFTER INSERT ON t BEGIN
      UPDATE t SET v = hex(randomblob(8)) || random() || unixepoch('subsec') WHERE id = new.id; END`);
    await cluster.tick(90_000);
    await exec('INSERT INTO t DEFAULT VALUES; INSERT INTO t DEFAULT VALUES');
    const [first, ...others] = await everywhere('SELECT * FROM t');
    expect(others).toEqual([first, first]);
    expect(first![0]!['made']).toMatch(/^2026-01-01 00:01:3\d$/);
    expect(first![0]!['v']).not.toBe(first![1]!['v']);
    const sql = `SELECT date() a, date(?, '+1 day') b, strftime('%Y') c, typeof(unixepoch()) d,
      date(CAST('now' AS BLOB)) e, timediff('now', 'NOW') f, date('2000-02-28', '+1 day') g,
      typeof(random()) h, current_date i, datetime(0, 'unixepoch') j, date(NULL) k`;
    expect(Object.values((await all(sql, 'Now'))[0]!)).toEqual([
      ...['2026-01-01', '2026-01-02', '2026', 'integer', '2026-01-01'],
      ...['+0000-00-00 00:00:00.000', '2000-02-29', 'integer', '2026-01-01'],
      ...['1970-01-01 00:00:00', null],
    ]);
  });

  test('SQL that would differ between nodes or end the transaction is refused', async () => {
    const { cluster, exec, all, everywhere } = await start();
    const refusals: [string, RegExp][] = [
      ['COMMIT', /each command is a transaction already/],
      ['SAVEPOINT x', /transactions and savepoints/],
      ['INSERT OR /**/ ROLLBACK INTO t (v) VALUES (1)', /use ABORT/],
      ['CREATE TABLE u (v UNIQUE on conflict rollback)', /use ABORT/],
      ["CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT RAISE(ROLLBACK, 'x'); END", /use ABORT/],
      ['CREATE TABLE u (p REFERENCES t DEFERRABLE INITIALLY DEFERRED)', /deferred foreign keys/],
      ['PRAGMA defer_foreign_keys = ON', /PRAGMA defer_foreign_keys/],
      ['SELECT * FROM pragma_page_count', /PRAGMA page_count/],
      ["ATTACH ':memory:' AS other", /only one database/],
      ['CREATE TEMP TABLE u (v)', /temporary tables/],
      ['CREATE TABLE temp.u (v)', /temporary tables/],
      ['CREATE VIRTUAL TABLE temp.u USING fts5(v)', /temporary tables/],
      ['CREATE TEMP TRIGGER g AFTER INSERT ON main.t BEGIN SELECT 1; END', /temporary tables/],
      ['SELECT * FROM _KONTIKI', /belongs to the node/],
      ['DROP TABLE _kontiki', /belongs to the node/],
      ['ALTER TABLE _kontiki RENAME TO mine', /belongs to the node/],
      ['SELECT count(*) FROM dbstat', /dbstat/],
      ['SELECT total_changes()', /differs between nodes/],
      ['SELECT sqlite_version()', /differs between nodes/],
      ["SELECT datetime('now', 'localtime')", /time zones differ/],
      ['CREATE INDEX i ON t (date(made))', /non-deterministic functions/],
      [
        "INSERT INTO t (id) VALUES ('9223372036854775807'); INSERT INTO t (v) VALUES (1)",
        /must be below/,
      ],
      [
        'CREATE TABLE u (p REFERENCES T ON DELETE CASCADE); DROP TABLE t',
        /would delete or change the rows of u/,
      ],
      ['INSERT INTO child VALUES (7)', /FOREIGN KEY constraint failed/],
    ];
    for (const [sql, why] of refusals) {
      const refusal = { code: 'REFUSED', message: expect.stringMatching(why) };
      const error = await exec(`INSERT INTO t (v) VALUES (0); ${sql}`).catch(error => error);
      expect(error, sql).toMatchObject(refusal);
    }
    await expect(all('SELECT 1; DELETE FROM t')).rejects.toThrow(/takes one statement/);
    await all("INSERT INTO t (v) VALUES ('or rollback'); -- initially deferred");
    expect(await everywhere('SELECT v FROM t')).toEqual(Array(3).fill([{ v: 'or rollback' }]));
    expect(cluster.nodes.map(node => node.report().error)).toEqual([null, null, null]);
  });

  test('no statement can leave a row id after which SQLite picks random ones', async () => {
    const { cluster, exec, all } = await start();
    const MAX = '9223372036854775807';
    await exec(`CREATE TABLE "a""b" (id INTEGER PRIMARY KEY AUTOINCREMENT);
      CREATE TABLE w (id INTEGER PRIMARY KEY) WITHOUT ROWID; CREATE TABLE p (k UNIQUE);
      CREATE TABLE c (id INTEGER PRIMARY KEY REFERENCES p (k) ON UPDATE CASCADE);
      INSERT INTO t (id) VALUES (1); INSERT INTO "a""b" VALUES (1);
      INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)`);
    for (const sql of [
      `UPDATE t SET id = ${MAX}`,
      `UPDATE p SET rowid = ${MAX}`,
      `UPDATE p SET k = ${MAX}`,
      `INSERT INTO t (id) VALUES (1) ON CONFLICT DO UPDATE SET id = ${MAX}`,
      `INSERT INTO t (id) VALUES (${MAX}), (NULL)`,
      `INSERT OR FAIL INTO t (id) VALUES (${MAX}), (2), (2)`,
      `INSERT INTO "a""b" VALUES (${MAX}), (NULL)`,
      `UPDATE sqlite_sequence SET seq = ${MAX}`,
      `INSERT INTO search (rowid) VALUES (${MAX})`,
    ]) {
      await expect(exec(sql), sql).rejects.toThrow(/must be below/);
      await expect(all(sql), sql).rejects.toThrow(/must be below/);
    }
    // A cached statement follows the schema.
    const insert = `REPLACE INTO w VALUES (${MAX})`;
    await all(insert);
    await exec('CREATE TRIGGER g AFTER INSERT ON w BEGIN INSERT INTO "a""b" VALUES (new.id); END');
    await expect(all(insert)).rejects.toThrow(/must be below/);
    await exec('DROP TRIGGER g; DROP TABLE "a""b"');
    await all(insert);
    await exec('DROP TABLE w');
    await expect(all(insert)).rejects.toThrow(/no such table: w/);
    expect(cluster.nodes.map(node => node.report().error)).toEqual([null, null, null]);
  });

  test('a row id above 2^53 is not rounded', async () => {
    const { cluster } = await start();
    const sql = 'INSERT INTO t (id) VALUES (1234567890123456789)';
    const { lastInsertRowid } = await cluster.propose({ type: 'run', sql });
    expect(lastInsertRowid).toBe(1234567890123456789n);
  });

  test.each(['fts5', 'fts4'])('a new %s table with rows can be rolled back', async module => {
    const { cluster, exec, everywhere } = await start();
    const create = `CREATE VIRTUAL TABLE f USING ${module}(v); INSERT INTO f VALUES ('fox')`;
    const leader = await cluster.leader();
    await expect(exec(`${create}; oops`)).rejects.toMatchObject({ code: 'REFUSED' });
    const batch = [`${create}; INSERT INTO child VALUES (7)`, create].map(sql =>
      leader.propose({ type: 'exec', sql }),
    );
    expect(await cluster.run(Promise.allSettled(batch))).toMatchObject([
      { reason: { code: 'REFUSED' } },
      { status: 'fulfilled' },
    ]);
    const found = await everywhere("SELECT v FROM f WHERE f MATCH 'fox'");
    expect(found).toEqual(Array(3).fill([{ v: 'fox' }]));
  });

  test('tables can be renamed, and full-text search works in commands and reads', async () => {
    const { exec, everywhere } = await start();
    await exec("ALTER TABLE t RENAME TO u; INSERT INTO search VALUES ('red fox'), ('blue whale')");
    const found = await everywhere("SELECT text FROM search WHERE search MATCH 'fox'");
    expect(found).toEqual(Array(3).fill([{ text: 'red fox' }]));
  });

  test('columns with checks, ANALYZE and the rebuild of a parent table work', async () => {
    const { exec, everywhere } = await start();
    await exec(`CREATE TABLE s (id INTEGER PRIMARY KEY) STRICT; ALTER TABLE s ADD COLUMN b INT CHECK (b > 0);
      CREATE TABLE c (p REFERENCES s ON DELETE CASCADE); INSERT INTO s VALUES (1, 1); INSERT INTO c VALUES (1);;
      ANALYZE; -- Both tables are rebuilt.
      CREATE TABLE s2 (id INTEGER PRIMARY KEY); CREATE TABLE c2 (p REFERENCES s2 ON DELETE CASCADE);
      INSERT INTO s2 SELECT id FROM s; INSERT INTO c2 SELECT p FROM c; DROP TABLE c; DROP TABLE s;
      ALTER TABLE s2 RENAME TO s; ALTER TABLE c2 RENAME TO c /* the end */`);
    expect(await everywhere('SELECT p FROM c JOIN s ON p = id')).toEqual(Array(3).fill([{ p: 1 }]));
  });

  test('a full-text index that does not match its table fails the call, and stops no node', async () => {
    const { cluster, exec, everywhere } = await start();
    await exec(
      "CREATE VIRTUAL TABLE f USING fts5(v, content='t'); INSERT INTO t (v) VALUES ('fox')",
    );
    const remove = "INSERT INTO f (f, rowid, v) VALUES ('delete', 1, 'fox')";
    await expect(exec(remove)).rejects.toMatchObject({
      code: 'REFUSED',
      details: { errcode: 267 },
    });
    await exec("INSERT INTO f (f) VALUES ('rebuild'); DELETE FROM t");
    await expect(everywhere("SELECT v FROM f WHERE f MATCH 'fox'")).rejects.toThrow(/missing row/);
    await exec(remove);
    expect(cluster.nodes.map(node => node.report().error)).toEqual([null, null, null]);
  });

  test('a parameter that SQLite has no type for is refused, and a boolean is a number', async () => {
    const { all } = await start();
    for (const value of [new Date(0), [], undefined])
      await expect(all('SELECT ?, ?', value as never, 1)).rejects.toThrow(
        /a parameter of SQL must be/,
      );
    const values = [{ a: true }, false] as never as SqlValue[];
    expect(await all('SELECT :a a, ? b', ...values)).toEqual([{ a: 1, b: 0 }]);
  });

  test("a command sees no row id of an earlier one, which a restarted node's connection lacks", async () => {
    const { cluster, exec } = await start();
    await exec('INSERT INTO t (id) VALUES (41)');
    const result = await cluster.propose({ type: 'run', sql: 'UPDATE t SET v = 1' });
    expect(result).toEqual({ changes: 1, lastInsertRowid: 0 });
  });

  test("a read can't write or begin a transaction", async () => {
    const { cluster } = await start();
    await expect(cluster.read(({ db }) => db.exec('INSERT INTO t (v) VALUES (1)'))).rejects.toThrow(
      /a read can't write/,
    );
    await expect(cluster.read(({ db }) => db.exec('BEGIN'))).rejects.toThrow(/transactions/);
    expect(await cluster.read(({ db }) => db.prepare('SELECT * FROM t').all())).toEqual([]);
  });

  test('in virtual time a node restarts, and catches up from a snapshot', async () => {
    const { cluster, exec, everywhere } = await start();
    await cluster.crash(3);
    for (let i = 0; i < 50; i++) await exec(`INSERT INTO t (v) VALUES (${i})`);
    await cluster.restart(3);
    await cluster.crash(1);
    await cluster.restart(1);
    expect(await everywhere('SELECT count(*) n FROM t')).toEqual(Array(3).fill([{ n: 50 }]));
  });

  test('wrong options and set-ups without a disk are refused', async () => {
    const commands = { nothing() {} };
    expect(() => sqliteMachine({ migrations: [FIRST, 'CREATE TABEL x'], commands })).toThrow(
      /migration 2 fails: near "TABEL": syntax error/,
    );
    expect(() => sqliteMachine({ migrations: FIRST as never, commands })).toThrow(/array of SQL/);
    expect(() => sqliteMachine({ migrations: [], commands: { async a() {} } })).toThrow(/async/);
    expect(() => bank().db).toThrow(/not open/);
    const transport = memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
    const options = { id: 1, peers: { 1: 'a:1' }, machine: bank(), transport };
    const noDisk = /needs createNode\(\) with a fixed id, peers and storage: fileStorage/;
    await expect(createNode({ ...options, storage: memoryStorage() })).rejects.toThrow(noDisk);
    await expect(joinCluster({ name: 'bank', machine: bank() })).rejects.toThrow(noDisk);
    await expect(checkMachine({ create: bank, command: () => TRANSFER })).rejects.toThrow(
      /checkDurableMachine/,
    );
  });

  test('it conforms to the interface of a durable machine', async () => {
    const id = (random: () => number) => 'abcd'[Math.floor(4 * random())]!;
    await checkDurableMachine(
      {
        create: bank,
        command: random =>
          random() < 0.2
            ? ({ type: 'open', id: id(random), balance: 5 } as const)
            : ({ type: 'transfer', from: id(random), to: id(random), amount: 2 } as const),
        read: balances,
      },
      { seeds: 4 },
    );
  });
});
