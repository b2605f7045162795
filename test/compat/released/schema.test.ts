// Programs of the last release that read or change the schema.

import { promisify } from 'node:util';
import { CompiledQuery, Kysely } from 'kysely';
import { describe, expect, test } from 'vitest';
import {
  libsqlClient,
  sqlite3Driver,
  withMigrationLock,
} from '../../../src/library/sqlite/index.ts';
import { kontikiDialect } from '../../../src/library/sqlite/kysely.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { memoryCluster } from '../../library/sqlite/database.ts';

const OFF = 'PRAGMA foreign_keys = OFF';
const ON = 'PRAGMA foreign_keys = ON';
const REFUSAL = 'refer to deleted rows of plans';
/** Cascades with foreign keys on, and is refused without them, because other rows take the keys. */
const REPLACE = "REPLACE INTO plans SELECT * FROM (SELECT 1 AS id, 'x' UNION SELECT 2, 'y')";
const SCHEMA = `CREATE TABLE plans (id INTEGER PRIMARY KEY, name TEXT UNIQUE);
  CREATE TABLE subscriptions (plan REFERENCES plans ON DELETE CASCADE);
  CREATE TABLE offers (plan REFERENCES plans ON DELETE SET NULL);
  INSERT INTO plans VALUES (1, 'a'), (2, 'b');
  INSERT INTO subscriptions VALUES (1), (2), (2), (NULL); INSERT INTO offers VALUES (1)`;

async function open() {
  const { cluster, db, log } = await memoryCluster(1);
  await db.exec(SCHEMA);
  const children = async () => (await db.all('SELECT * FROM subscriptions WHERE plan')).length;
  const connect = () => {
    const connection = new (sqlite3Driver(cluster).Database)('any');
    return promisify(connection.exec.bind(connection));
  };
  return { cluster, db, log, children, connect };
}

describe('foreign keys within withMigrationLock()', () => {
  test.each(['execute', 'executeMultiple'] as const)(
    "the lock's client keeps the OFF of its %s() when another client sends ON",
    async method => {
      const { cluster, db, children } = await open();
      await withMigrationLock(cluster, async client => {
        await client[method](OFF);
        await libsqlClient(cluster).execute(ON);
        await db.run(ON);
        await expect(client.batch([`${REPLACE} WHERE id = 1`], 'write')).rejects.toThrow(REFUSAL);
        await expect(client[method](REPLACE)).rejects.toThrow(REFUSAL);
      });
      expect(await children()).toBe(3);
    },
  );

  test("the lock's client turns its own keys on again", async () => {
    const { cluster, children } = await open();
    await withMigrationLock(cluster, async client => {
      for (const sql of [OFF, ON, REPLACE]) await client.execute(sql);
    });
    expect(await children()).toBe(0);
  });

  test.each([
    ['is ignored as its first statement', [ON], 3],
    ['is ignored after other settings', ["PRAGMA KEY='a'", `PRAGMA journal_mode = WAL; ${ON}`], 3],
    ['counts after a query', ['SELECT 1', ON], 0],
    ['counts after an OFF', [OFF, ON], 0],
  ])('the ON of a connection of sqlite3Driver() %s', async (_, scripts, left) => {
    const { cluster, db, children, connect } = await open();
    await withMigrationLock(cluster, async client => {
      await client.execute(OFF);
      const exec = connect();
      for (const script of scripts) await exec(script);
      const outcome = await db.run(REPLACE).then(() => 'cascades', String);
      expect(outcome).toContain(left === 0 ? 'cascades' : REFUSAL);
    });
    expect(await children()).toBe(left);
  });
});

test('a rebuild that changes all ids warns of each lost child row', async () => {
  const { db, log, children } = await open();
  await db.exec(`CREATE TABLE next (id INTEGER PRIMARY KEY, name TEXT);
    INSERT INTO next SELECT id + 10, name FROM plans; DROP TABLE plans; ALTER TABLE next RENAME TO plans`);
  expect(await children()).toBe(0);
  expect(log.join()).toContain('DROP TABLE plans has deleted 3 child rows of subscriptions');
  expect(log.join()).toContain('DROP TABLE plans has changed 1 child row of offers');
});

const QUERIES = [
  'select "name" from "sqlite_master" order by "rowid" desc',
  'SELECT name, sql FROM sqlite_schema ORDER BY _rowid_, oid; -- the last',
  'SELECT count(*) FROM sqlite_master -- all',
  'SELECT main.sqlite_master.name FROM main.sqlite_master NOT INDEXED',
  'SELECT (SELECT count(*) FROM main.sqlite_master), (SELECT max(name)FROM[sqlite_schema]WHERE(1))',
  "SELECT name FROM sqlite_master WHERE type = 'index' OR type = 'table' GROUP BY 1 LIMIT 9",
  "SELECT 'sqlite_master', name AS sqlite_master, 1 IS DISTINCT FROM 'sqlite_master' FROM plans",
  'WITH sqlite_master AS (SELECT 1 AS n) SELECT * FROM sqlite_master',
  'WITH a AS (SELECT 1), sqlite_schema (n) AS (SELECT name FROM main.sqlite_schema) SELECT * FROM sqlite_schema',
  'SELECT a.name, b.type FROM sqlite_master a, sqlite_schema AS "b" ORDER BY 1, 2',
  'SELECT m.name, c.name AS c FROM sqlite_master m JOIN pragma_table_info(m.name) c ORDER BY 1, 2',
  "SELECT p.id, m.name FROM plans p LEFT JOIN sqlite_master m ON m.name < 'a' OR 0 ORDER BY 1",
  'SELECT count(*) FROM sqlite_master a LEFT OUTER JOIN sqlite_master b ON a.name > b.name',
  'SELECT name FROM sqlite_master UNION SELECT name FROM temp.sqlite_master WHERE 0 UNION SELECT name FROM sqlite_schema',
  "SELECT name FROM plans WHERE EXISTS (SELECT 1 FROM sqlite_master WHERE name = '_kontiki')",
  "SELECT name, arg FROM pragma_table_list WHERE schema = 'main' ORDER BY name",
  'SELECT name FROM (sqlite_master) ORDER BY rowid',
  "WITH RECURSIVE a AS (SELECT 1) SELECT m.name FROM a, ((main.sqlite_schema)) m WHERE type = 'table'",
  'SELECT id, sqlite_master.name FROM plans LEFT JOIN (sqlite_master) ON id = 1 ORDER BY 1, 2',
  'SELECT m.name, (SELECT count(*) FROM (sqlite_master)) FROM (plans JOIN sqlite_master m) ORDER BY 1',
  "SELECT name FROM (pragma_table_list) WHERE schema = 'main' ORDER BY name",
  'SELECT count(*) FROM sqlite_master, sqlite_master',
  'SELECT window.name, count(*) OVER w FROM sqlite_master window WINDOW w AS (ORDER BY name)',
  "SELECT name FROM (SELECT 1 AS window, 'a' AS left) LEFT JOIN sqlite_master ON name < left OR 0 WHERE window",
];

describe("hiding the node's table changes nothing else", () => {
  test('Kysely and libsqlClient() get the rows and names of a plain SQLite', async () => {
    const { cluster } = await open();
    const kysely = new Kysely({ dialect: kontikiDialect(cluster) });
    const plain = new (sqlite().DatabaseSync)(':memory:');
    plain.exec(SCHEMA);
    for (const sql of QUERIES) {
      const expected = JSON.stringify(plain.prepare(sql).all());
      const { rows } = await kysely.executeQuery(CompiledQuery.raw(sql));
      expect(JSON.stringify(rows), sql).toBe(expected);
      expect(JSON.stringify((await libsqlClient(cluster).execute(sql)).rows), sql).toBe(expected);
    }
    plain.close();
  });

  test('a query that orders by rowid has only the five columns of sqlite_master', async () => {
    const { cluster } = await open();
    const kysely = new Kysely<{ sqlite_master: { rowid: number } }>({
      dialect: kontikiDialect(cluster),
    });
    const [first] = await kysely.selectFrom('sqlite_master').selectAll().orderBy('rowid').execute();
    expect(Object.keys(first!)).toEqual(['type', 'name', 'tbl_name', 'rootpage', 'sql']);
  });
});
