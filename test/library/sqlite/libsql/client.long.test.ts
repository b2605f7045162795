import { mkdirSync, writeFileSync } from 'node:fs';
import { drizzle } from 'drizzle-orm/libsql';
import { migrate } from 'drizzle-orm/libsql/migrator';
import { sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { Kysely, sql } from 'kysely';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  database,
  libsqlClient,
  reports,
  type SqlClient,
  sqliteDatabase,
  withMigrationLock,
} from '../../../../src/library/sqlite/index.ts';
import { kontikiDialect } from '../../../../src/library/sqlite/kysely.ts';
import { testCluster } from '../../../../src/verify/testing/index.ts';
import { testDirectory } from '../../../support/directories.ts';
import { connectionClient } from '../connection-client.ts';
import { fileCluster, memoryCluster } from '../database.ts';
import { REBUILD, SCHEMA } from './serve.ts';

const users = sqliteTable('users', { email: text() });
const ADD = 'INSERT INTO users DEFAULT VALUES';

async function virtual() {
  const cluster = await testCluster(3, { machine: () => sqliteDatabase(), logger: { warn() {} } });
  onTestFinished(() => cluster.close());
  const db = database(cluster);
  const client = connectionClient(cluster.node(1));
  await cluster.run(db.exec(SCHEMA));
  const count = async (table = 'users') =>
    (await cluster.run(db.all(`SELECT * FROM ${table}`))).length;
  return { cluster, db, client, count, run: (text: string) => cluster.run(client.execute(text)) };
}

describe('libsqlClient()', { timeout: 60_000 }, () => {
  test('libsqlClient() commits no statement that has waited for a failed BEGIN', async () => {
    const { cluster, client, run, count } = await virtual();
    cluster.partition([2, 3]);
    const calls = [client.execute('BEGIN').finally(() => cluster.heal()), client.execute(ADD)];
    expect(await cluster.run(Promise.allSettled(calls))).toMatchObject(
      Array(2).fill({ status: 'rejected' }),
    );
    await run(ADD);
    expect(await count()).toBe(3);
  });

  test('libsqlClient() shares commits between independent calls, also behind a transaction', async () => {
    const { cluster, client, count } = await virtual();
    const before = cluster.node(1).inspector.appliedIndex();
    const texts = ['BEGIN', ADD, 'ROLLBACK', ...Array(50).fill(ADD)];
    await cluster.run(Promise.all(texts.map(text => client.execute(text))));
    expect(cluster.node(1).inspector.appliedIndex() - before).toBeLessThan(10);
    expect(await count()).toBe(52);
  });

  test('libsqlClient() loses no update if a transaction reads through the outer client', async () => {
    const { cluster, client, count } = await virtual();
    const orm = drizzle({ client });
    const add = () =>
      orm.transaction(async tx => tx.insert(users).values({ email: `${await orm.$count(users)}` }));
    await cluster.run(Promise.all([add(), add(), add()]));
    expect(await count()).toBe(5);
  });

  test.each(['execute', 'executeMultiple', 'batch', 'transaction'] as const)(
    'libsqlClient() commits nothing, and names the cause, if a transaction waits for %s() of the outer client',
    async method => {
      const { cluster, client, count } = await virtual();
      const orm = drizzle({ client });
      const ended = orm.transaction(async tx => {
        await tx.run(ADD);
        if (method === 'transaction') await orm.transaction(other => other.run(ADD));
        else await (method === 'batch' ? client.batch([ADD]) : client[method](ADD));
      });
      await expect(cluster.run(ended)).rejects.toThrow('outer client');
      expect(await count()).toBe(2);
    },
  );

  test('libsqlClient() commits a write of the outer client for which the transaction does not wait', async () => {
    const { cluster, client, count } = await virtual();
    for (const end of ['commit', 'rollback'] as const) {
      const tx = await cluster.run(client.transaction());
      await cluster.run(Promise.all([client.execute(ADD), tx.execute(ADD), tx[end]()]));
    }
    expect(await count()).toBe(5);
  });

  test('libsqlClient() runs a query once on a testCluster(), and a transaction once for its key', async () => {
    const { cluster, db, count } = await virtual();
    await cluster.run(
      drizzle({ client: libsqlClient(cluster) })
        .insert(users)
        .values({}),
    );
    const add = (tx: SqlClient) =>
      drizzle({ client: libsqlClient(tx) }).transaction(inner =>
        inner.insert(users).values({ email: 'c' }).returning(),
      );
    for (const _ of [1, 2])
      expect(await cluster.run(db.transaction(add, { key: 'k' }))).toEqual([{ email: 'c' }]);
    expect(await count()).toBe(4);
  });

  test('libsqlClient() keeps foreign_keys between calls, and refuses a drop that cascades', async () => {
    const { cluster, client, run, count } = await virtual();
    await expect(
      cluster.run(client.batch(['PRAGMA foreign_keys = OFF', ...REBUILD])),
    ).rejects.toThrow('migrate()');
    for (const text of ['PRAGMA foreign_keys = OFF', ...REBUILD, 'PRAGMA foreign_keys = ON'])
      await run(text);
    await run('DELETE FROM users WHERE id = 1');
    expect(await count('posts')).toBe(1);
    await expect(run('INSERT INTO posts VALUES (9, 0)')).rejects.toMatchObject({
      code: 'SQLITE_CONSTRAINT',
      extendedCode: 'SQLITE_CONSTRAINT_FOREIGNKEY',
      rawCode: 787,
    });
  });

  test("lists the user's tables, but not for a write", async () => {
    const { run } = await virtual();
    const names = (await run('PRAGMA table_list')).rows.map(({ name }) => String(name));
    expect(names.filter(name => !name.startsWith('sqlite_')).sort()).toEqual(['posts', 'users']);
    await expect(run('CREATE TABLE t AS SELECT * FROM pragma_table_list')).rejects.toThrow(
      "can't use",
    );
  });

  test('libsqlClient() rolls back when it is closed', async () => {
    const { cluster, client, run, count } = await virtual();
    const tx = await cluster.run(client.transaction());
    await cluster.run(tx.execute(ADD));
    client.close();
    await expect(cluster.run(tx.commit())).rejects.toThrow('closed');
    await expect(run(ADD)).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    expect(await count()).toBe(2);
  });

  test("runs Drizzle's migrator on all nodes at once, and reports", async () => {
    const cluster = await fileCluster();
    const migrationsFolder = testDirectory();
    mkdirSync(`${migrationsFolder}/meta`);
    writeFileSync(`${migrationsFolder}/meta/_journal.json`, '{"entries":[{"tag":"0","when":1}]}');
    writeFileSync(
      `${migrationsFolder}/0.sql`,
      [...SCHEMA.split(';'), ...REBUILD].join(';--> statement-breakpoint\n'),
    );
    await Promise.all(
      [1, 2, 3].map(id =>
        withMigrationLock(cluster.sql(id), client =>
          migrate(drizzle({ client }), { migrationsFolder }),
        ),
      ),
    );
    const { rows } = await libsqlClient(reports(cluster.sql(2)), { intMode: 'bigint' }).execute(
      'SELECT author FROM posts',
    );
    expect(rows).toEqual([{ author: 1n }, { author: 2n }]);
  });

  test('libsqlClient() commits only the finished transactions of a migrator', async () => {
    const { cluster, count } = await virtual();
    const migrated = withMigrationLock(cluster, async client => {
      const orphan = ['PRAGMA defer_foreign_keys = ON', 'INSERT INTO posts VALUES (9, 0)'];
      await expect(client.batch([ADD, ...orphan])).rejects.toThrow('FOREIGN KEY');
      await expect(client.migrate([ADD, 'wrong'])).rejects.toMatchObject({ statementIndex: 1 });
      await client.execute('DELETE FROM users WHERE id = 1');
      await (await client.transaction()).execute(ADD);
    });
    await cluster.run(migrated);
    expect([await count(), await count('posts')]).toEqual([1, 1]);
  });
});

describe('the other drivers', { timeout: 60_000 }, () => {
  test('the other drivers answer PRAGMAs that only read, and let no write use them', async () => {
    const cluster = await fileCluster({}, [1]);
    const db = cluster.db(1);
    await db.exec('CREATE TABLE t (n); CREATE VIRTUAL TABLE words USING fts5(word)');
    const check = async (client: SqlClient) => {
      expect(await client.values('PRAGMA integrity_check(5)')).toEqual([['ok']]);
      for (const name of ['page_count', 'schema_version', 'database_list', 'encoding'])
        expect(await client.get(`PRAGMA ${name}`)).toBeDefined();
      expect(await client.all('SELECT * FROM pragma_page_count')).toHaveLength(1);
      for (const name of ['schema_version', 'max_page_count', 'application_id'])
        await expect(client.run(`PRAGMA ${name} = 1`)).rejects.toThrow("can't use");
    };
    for (const client of [db, reports(cluster.sql(1)), db]) {
      await db.run("INSERT INTO words VALUES ('a')");
      await check(client);
    }
    await db.transaction(check);
    await expect(db.run('INSERT INTO t SELECT * FROM pragma_page_count')).rejects.toThrow(
      "can't use",
    );
  });

  test("hide the node's table from schema tools on Kysely", async () => {
    const db = new Kysely({ dialect: kontikiDialect((await memoryCluster(1)).cluster) });
    for (const list of [sql`SELECT name FROM sqlite_master`, sql`PRAGMA table_list`])
      expect(JSON.stringify((await list.execute(db)).rows)).not.toContain('_kontiki');
  });

  test('the other drivers answer tuning PRAGMAs without running them', async () => {
    const { db } = await memoryCluster(1);
    await db.exec('PRAGMA synchronous = OFF; PRAGMA cache_size = -64000; PRAGMA busy_timeout(1)');
    expect(await db.get('PRAGMA journal_mode = OFF')).toEqual({ journal_mode: 'wal' });
    expect(await db.get('PRAGMA synchronous')).toEqual({ synchronous: 2 });
  });

  test('the other drivers refuse a rebuild that loses child rows, and log any other drop that does', async () => {
    const { db, log } = await memoryCluster(1);
    await db.exec(SCHEMA);
    await expect(db.exec(REBUILD.join(';'))).rejects.toThrow('rows of posts');
    await db.exec(
      `CREATE TABLE kept AS SELECT * FROM posts; ${REBUILD.join(';')}; INSERT INTO posts SELECT * FROM kept`,
    );
    log.length = 0;
    await db.run('DROP TABLE users');
    expect(log.join()).toContain('rows of posts');
  });

  test('the other drivers give Kysely the codes and Buffers of better-sqlite3 on request', async () => {
    const { db } = await memoryCluster(1);
    await db.exec(SCHEMA);
    for (const [likeBetterSqlite3, code] of [
      [true, 'SQLITE_CONSTRAINT_UNIQUE'],
      [false, 'ERR_SQLITE_ERROR'],
    ] as const) {
      const kysely = new Kysely({ dialect: kontikiDialect(db, { likeBetterSqlite3 }) });
      await expect(sql`UPDATE users SET email = 'a'`.execute(kysely)).rejects.toMatchObject({
        code,
      });
      const { rows } = await sql<{ b: unknown }>`SELECT x'01' AS b`.execute(kysely);
      expect(Buffer.isBuffer(rows[0]!.b)).toBe(likeBetterSqlite3);
    }
  });
});
