import { createClient } from '@libsql/client/http';
import { describe, expect, test } from 'vitest';
import {
  database,
  libsqlClient,
  libsqlHandler,
  withMigrationLock,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { memoryCluster } from '../database.ts';
import { REBUILD, SCHEMA, TOKEN } from './serve.ts';

const ADD = 'INSERT INTO users DEFAULT VALUES';

async function open() {
  const { cluster, db } = await memoryCluster(1);
  await db.exec(SCHEMA);
  const { fetch } = libsqlHandler(cluster, { token: TOKEN });
  const http = createClient({ url: 'http://127.0.0.1', authToken: TOKEN, fetch });
  const count = async (table = 'users') => (await db.all(`SELECT * FROM ${table}`)).length;
  const plain = { execute: (sql: string) => db.run(sql) };
  return { cluster, db, http, plain, count, client: libsqlClient(cluster.nodes[0]!) };
}

describe('other clients within withMigrationLock()', () => {
  test.each(['client', 'http', 'plain'] as const)(
    '%s has foreign keys off until the callback ends',
    async name => {
      const { cluster, count, [name]: other } = await open();
      await withMigrationLock(cluster, async () => {
        for (const sql of ['PRAGMA foreign_keys = OFF', ...REBUILD]) await other.execute(sql);
      });
      expect(await count('posts')).toBe(2);
      await other.execute('DELETE FROM users');
      expect(await count('posts')).toBe(0);
    },
  );

  test('other clients within withMigrationLock() keep their foreign keys after a failed script', async () => {
    const { cluster, client } = await open();
    await withMigrationLock(cluster, async () => {
      await expect(client.executeMultiple('PRAGMA foreign_keys = OFF; wrong')).rejects.toThrow(
        'syntax',
      );
      await expect(client.execute('DROP TABLE users')).rejects.toThrow('refused');
    });
  });

  test('other clients within withMigrationLock() leave out a request, later work and another database', async () => {
    const { cluster, db, count } = await open();
    const other = await open();
    const later: Promise<unknown>[] = [];
    const migrated: Promise<void> = withMigrationLock(cluster, async () => {
      await db.run('PRAGMA foreign_keys = OFF');
      later.push(withRequest(cluster, () => db.run('DELETE FROM users WHERE id = 1')));
      later.push(migrated.then(() => db.run('DELETE FROM users WHERE id = 2')));
      await other.db.run(ADD);
      await db.run(ADD);
      expect([await count(), await other.count()]).toEqual([3, 3]);
    });
    await migrated;
    await Promise.all(later);
    expect([await count(), await count('posts')]).toEqual([1, 0]);
  });

  test('other clients within withMigrationLock() keep their transactions apart, and lose one that is left open', async () => {
    const { cluster, db, client, count } = await open();
    const left = await withMigrationLock(cluster, async () => {
      await expect(db.transaction(() => db.run(ADD))).rejects.toThrow("callback's argument");
      await expect(db.transaction(() => {}, { key: 'a' })).rejects.toThrow("can't have a key");
      await expect((await db.transaction(tx => tx)).run(ADD)).rejects.toThrow('has ended');
      await withMigrationLock(cluster, () => db.run(ADD));
      const transaction = await client.transaction();
      await transaction.execute('DELETE FROM users');
      expect(await count()).toBe(3);
      return { transaction, waiting: db.run(ADD) };
    });
    await left.waiting;
    await expect(left.transaction.commit()).rejects.toThrow('has ended');
    expect(await count()).toBe(4);
  });

  test('other clients within withMigrationLock() write nothing once the lock has run out of time', async () => {
    const { cluster, client, count } = await open();
    const outcomeOf = () =>
      database(cluster)
        .run(ADD)
        .catch(error => error.code);
    const deadlock = async () => {
      await client.transaction().catch(() => {});
      return [await outcomeOf(), await outcomeOf()];
    };
    let outcomes: Promise<unknown> | undefined;
    const migrated = withMigrationLock(cluster, () => (outcomes = deadlock()), { holdMs: 300 });
    await expect(migrated).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect(await outcomes).toEqual(['TIMEOUT', 'TIMEOUT']);
    expect(await count()).toBe(2);
  });
});
