// The rules of the drivers for ORMs that need none of their packages.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  database,
  knexClient,
  migratePrisma,
  prismaAdapter,
  type Sqlite3Driver,
  sqlite3Driver,
  sqliteDatabase,
} from '../../../../src/library/sqlite/index.ts';
import { testCluster } from '../../../../src/verify/testing/index.ts';
import { testDirectory } from '../../../support/directories.ts';
import { memoryCluster } from '../database.ts';
import { SCHEMA } from '../libsql/serve.ts';

const ADD = 'INSERT INTO users DEFAULT VALUES';

async function open() {
  const cluster = await testCluster(3, { machine: () => sqliteDatabase(), logger: { warn() {} } });
  onTestFinished(() => cluster.close());
  await cluster.run(database(cluster).exec(SCHEMA));
  const { Database } = sqlite3Driver(cluster.node(1));
  const db = new Database('any');
  const call = (method: 'run' | 'get', sql: string, ...parameters: unknown[]) =>
    new Promise(resolve =>
      db[method](sql, ...parameters, function (this: object, error: unknown, row: unknown) {
        resolve(error ?? row ?? this);
      }),
    );
  const count = async () =>
    (await cluster.run(database(cluster).run('UPDATE users SET data = NULL'))).changes;
  return { cluster, Database, db, call, count };
}

describe('sqlite3Driver()', () => {
  test('sqlite3Driver() runs calls that are made together in order, with the values of sqlite3', async () => {
    const { cluster, call } = await open();
    const calls = [
      call('run', 'INSERT INTO users VALUES (?, ?, ?)', undefined, 7, Buffer.of(1)),
      call('get', 'SELECT *, 1 << 60 AS big FROM users WHERE id = $1', { $1: 3 }),
    ];
    expect(await cluster.run(Promise.all(calls))).toMatchObject([
      { lastID: 3, changes: 1 },
      { email: '7', data: Buffer.of(1), big: 1n << 60n },
    ]);
  });

  test('sqlite3Driver() binds the values of the time of the call', async () => {
    const { cluster, call } = await open();
    const row = { $id: 0 };
    const data = Buffer.of(0);
    const calls = [7, 8, 9].map(id => {
      row.$id = data[0] = id;
      return call(
        'run',
        'INSERT INTO users (id, data) VALUES ($id, $data)',
        Object.assign(row, { $data: data }),
      );
    });
    await cluster.run(Promise.all(calls));
    const stored = 'SELECT group_concat(id || hex(data)) AS rows FROM users WHERE id > 6';
    expect(await cluster.run(call('get', stored))).toEqual({ rows: '707,808,909' });
  });

  test('sqlite3Driver() ignores a callback that is undefined after an array', async () => {
    const { cluster, call } = await open();
    expect(await cluster.run(call('get', 'SELECT ? AS n', [1], undefined))).toEqual({ n: 1 });
  });

  test('sqlite3Driver() closes after the calls that earlier callbacks make', async () => {
    const { cluster, db, count } = await open();
    const before = await count();
    db.run('BEGIN', () => db.run(ADD, () => db.run('COMMIT')));
    await cluster.run(new Promise(closed => db.close(closed)));
    expect(await count()).toBe(before + 1);
  });

  test('sqlite3Driver() takes a string in double quotes only in a read, and only if it is unambiguous', async () => {
    const { cluster, call } = await open();
    const get = (sql: string) => cluster.run(call('get', sql));
    expect(
      await get('SELECT "name" FROM sqlite_master WHERE type = "table" AND name LIKE "use%"'),
    ).toEqual({ name: 'users' });
    for (const sql of ['UPDATE users SET data = "typo"', 'SELECT (SELECT "id" FROM users), "id"'])
      expect(String(await get(sql))).toContain('no such column');
  });

  test('sqlite3Driver() commits nothing that was sent with a failed BEGIN', async () => {
    const { cluster, call, count } = await open();
    cluster.partition([2, 3]);
    const calls = [call('run', 'BEGIN').finally(() => cluster.heal()), call('run', ADD)];
    expect(await cluster.run(Promise.all(calls))).toMatchObject(
      Array(2).fill({ outcome: 'not-applied' }),
    );
    expect(await cluster.run(call('run', 'ROLLBACK'))).toMatchObject({ changes: 0 });
    await cluster.run(call('run', ADD));
    expect(await count()).toBe(3);
  });

  test('sqlite3Driver() goes on after a failed COMMIT, and close() rolls back', async () => {
    const { cluster, db, call, count } = await open();
    db.exec('BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO posts VALUES (9, 0)');
    expect(await cluster.run(call('run', 'COMMIT'))).toMatchObject({ errno: 19 });
    db.run(ADD).run('BEGIN').run(ADD);
    await cluster.run(promisify(db.close.bind(db))());
    expect(await count()).toBe(3);
    expect(await cluster.run(call('run', ADD))).toMatchObject({ code: 'CLIENT_CLOSED' });
  });

  test('sqlite3Driver() lets no failure but that of a BEGIN spread to the calls that were made with it', async () => {
    const { cluster, call, count } = await open();
    const large = call('run', 'INSERT INTO users (data) VALUES (?)', Buffer.alloc(9e6));
    const calls = [large, call('run', ADD), call('run', ADD)];
    expect(await cluster.run(Promise.all(calls))).toMatchObject([
      { code: 'TOO_LARGE' },
      { changes: 1 },
      { changes: 1 },
    ]);
    expect(await count()).toBe(4);
  });

  test('sqlite3Driver() stores nothing on a connection with a password, and does not show it', async () => {
    const { cluster, log } = await memoryCluster(1);
    const db = new (sqlite3Driver(cluster).Database)('any');
    db.run("PRAGMA KEY='se;cret'");
    const error = await promisify(db.run.bind(db))('CREATE TABLE t (a)').catch(String);
    expect(error).toContain('Remove the password');
    expect(`${error} ${log.join()}`).not.toContain('cret');
  });

  test("knexClient() refuses anything but Knex's class for SQLite", async () => {
    const { cluster } = await open();
    for (const wrong of [undefined, 'sqlite3', class {}])
      expect(() => knexClient(cluster, wrong as never)).toThrow('dialects/sqlite3');
  });

  test('sqlite3Driver() refuses a database in memory, and a mode that only reads', async () => {
    const { Database } = await open();
    expect(() => new Database(':memory:')).toThrow('one connection');
    expect(() => new Database('any', 1)).toThrow('reports(node)');
  });
});

describe('for Prisma', () => {
  test('a migration is applied once, and all or none', async () => {
    const { cluster, db, log } = await memoryCluster(1);
    const folder = testDirectory();
    const migrate = (scripts: Record<string, string>) => {
      for (const [name, script] of Object.entries(scripts)) {
        mkdirSync(`${folder}/${name}`, { recursive: true });
        writeFileSync(`${folder}/${name}/migration.sql`, script);
      }
      return migratePrisma(cluster, folder);
    };
    writeFileSync(`${folder}/migration_lock.toml`, '');
    await expect(migrate({ b: `${ADD}; wrong`, a: SCHEMA })).rejects.toThrow(
      'migration b has failed',
    );
    expect(await migrate({ a: SCHEMA.replaceAll('\n', '\r\n'), b: ADD, c: '-- empty' })).toEqual([
      'b',
      'c',
    ]);
    rmSync(`${folder}/c`, { recursive: true });
    expect(await migrate({ b: 'edited' })).toEqual([]);
    expect(log.filter(line => line.includes('edited'))).toEqual([
      expect.stringContaining('migration b'),
    ]);
    expect(await db.all('SELECT * FROM users')).toHaveLength(3);
    await db.run("UPDATE _prisma_migrations SET finished_at = NULL WHERE migration_name = 'b'");
    await expect(migrate({})).rejects.toThrow('b unfinished');
    await expect(migratePrisma(cluster, `${folder}/missing`)).rejects.toThrow("Prisma's folder");
  });

  test('a migration in another encoding is refused, unless that concerns only its comments', async () => {
    const { cluster, db } = await memoryCluster(1);
    const folder = testDirectory();
    const migrate = (name: string, script: string, encoding: BufferEncoding) => {
      mkdirSync(`${folder}/${name}`, { recursive: true });
      writeFileSync(`${folder}/${name}/migration.sql`, script, encoding);
      return migratePrisma(cluster, folder);
    };
    const insert = "INSERT INTO towns VALUES ('Köln')";
    await migrate('a', '-- Städte\nCREATE TABLE towns (name)', 'latin1');
    for (const encoding of ['latin1', 'utf16le'] as const)
      await expect(migrate('b', insert, encoding)).rejects.toThrow('Save it as UTF-8');
    await migrate('b', `\ufeff${insert}`, 'utf16le');
    await migrate('c', `\ufeff${insert}, ('\ufffd')`, 'utf8');
    expect(await db.values('SELECT * FROM towns')).toEqual([['Köln'], ['Köln'], ['\ufffd']]);
    // A file that has been applied is not decoded again.
    expect(await migrate('b', insert, 'latin1')).toEqual([]);
  });

  test("a trigger's RAISE() is no error of a foreign key", async () => {
    const { cluster, db } = await memoryCluster(1);
    await db.exec(`CREATE TABLE a (id INTEGER PRIMARY KEY); CREATE TABLE b (a REFERENCES a ON DELETE RESTRICT);
      INSERT INTO a VALUES (1); INSERT INTO b VALUES (1);
      CREATE TRIGGER keep BEFORE DELETE ON b BEGIN SELECT RAISE(ABORT, 'b is final'); END`);
    const adapter = await prismaAdapter(cluster).connect();
    const causeOf = (sql: string) =>
      adapter.executeRaw({ sql, args: [], argTypes: [] }).catch(error => error.cause);
    expect(await causeOf('DELETE FROM a')).toMatchObject({ kind: 'ForeignKeyConstraintViolation' });
    expect(await causeOf('DELETE FROM b')).toMatchObject({
      kind: 'sqlite',
      message: expect.stringContaining('b is final'),
    });
  });

  test('dates can be numbers', async () => {
    const { cluster, db } = await memoryCluster(1);
    await db.exec('CREATE TABLE t (at DATETIME); INSERT INTO t VALUES (5)');
    const adapter = await prismaAdapter(cluster, { timestampFormat: 'unixepoch-ms' }).connect();
    const args = [new Date(5).toISOString()];
    const query = {
      sql: 'SELECT at FROM t WHERE at = ?',
      args,
      argTypes: [{ scalarType: 'datetime' }],
    };
    expect((await adapter.queryRaw(query)).rows).toEqual([args]);
  });

  test('dates that are numbers need a stated format, because all would compare as earlier than any text', async () => {
    const { cluster, db } = await memoryCluster(1);
    await db.exec(`CREATE TABLE _prisma_migrations (at DATETIME); INSERT INTO _prisma_migrations VALUES (5);
      CREATE VIRTUAL TABLE words USING fts5(text);
      CREATE TABLE "Order" (id INTEGER, "paid at" datetime);
      INSERT INTO "Order" VALUES (1, NULL), (2, CURRENT_TIMESTAMP)`);
    await prismaAdapter(cluster).connect();
    await db.transaction(async tx => void (await prismaAdapter(tx).connect()));
    await db.run('INSERT INTO "Order" VALUES (3, 1700000000000)');
    await expect(prismaAdapter(cluster).connect()).rejects.toThrow(/Order.paid at .*unixepoch-ms/);
    await prismaAdapter(cluster, { timestampFormat: 'iso8601' }).connect();
  });
});

test('sqlite3Driver() refuses to be opened as a bundled TypeORM 0.3 does it', async () => {
  const { cluster } = await memoryCluster(1);
  const loadDependencies = () => sqlite3Driver(cluster).verbose();
  const createDatabaseConnection = ({ Database }: Sqlite3Driver) => new Database('any');
  expect(() => createDatabaseConnection(loadDependencies())).toThrow('typeormDataSource()');
  // An application may have a function with one of these names.
  createDatabaseConnection(sqlite3Driver(cluster).verbose()).close();
  new (loadDependencies().Database)('any').close();
});
