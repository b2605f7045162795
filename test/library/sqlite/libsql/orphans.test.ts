// Migrations run with foreign keys off, so their DELETE does not cascade. The next parent with the free id would get the children.

import { createClient } from '@libsql/client/http';
import { Kysely } from 'kysely';
import { Migrator } from 'kysely/migration';
import { describe, expect, test } from 'vitest';
import { runMigrations } from '../../../../src/library/app/index.ts';
import { libsqlClient, libsqlHandler } from '../../../../src/library/sqlite/index.ts';
import { kontikiDialect } from '../../../../src/library/sqlite/kysely.ts';
import { memoryCluster } from '../database.ts';
import { TOKEN } from './serve.ts';

const USERS = '(id INTEGER PRIMARY KEY, name TEXT UNIQUE)';
const KEYS = '(key TEXT PRIMARY KEY, user REFERENCES users ON DELETE CASCADE) WITHOUT ROWID';
const DELETE = 'DELETE FROM users WHERE id = 2';
const REFUSAL = 'rows of keys refer to missing rows of users';
const rebuildOf = (table: string, definition: string, where = 'true') => [
  `CREATE TABLE new ${definition}`,
  `INSERT INTO new SELECT * FROM ${table} WHERE ${where}`,
  `DROP TABLE ${table}`,
  `ALTER TABLE new RENAME TO ${table}`,
];

/** The key `old` has had no user from the start. */
async function open() {
  const { cluster, db } = await memoryCluster(1);
  await db.exec(`CREATE TABLE users ${USERS}; CREATE TABLE keys ${KEYS};
    INSERT INTO users VALUES (1, 'Ada'), (2, 'Bo'); INSERT INTO keys VALUES ('a', 1), ('b', '2')`);
  const client = libsqlClient(cluster);
  await client.executeMultiple(
    "PRAGMA foreign_keys = OFF; INSERT INTO keys VALUES ('old', 9); PRAGMA foreign_keys = ON",
  );
  const migrate = (...scripts: string[]) =>
    runMigrations(cluster, async () => {
      for (const script of scripts) await db.exec(script);
    });
  const owned = async () => (await db.all('SELECT 1 FROM keys JOIN users ON id = user')).length;
  return { cluster, db, client, migrate, owned };
}

describe('a migration', () => {
  test.each([
    DELETE,
    'UPDATE users SET id = 3 WHERE id = 2',
    'UPDATE users SET rowid = 3 WHERE id = 2',
    'UPDATE keys SET user = 3',
    "INSERT INTO keys VALUES ('c', 3)",
    "REPLACE INTO users (name) VALUES ('Bo')",
    "UPDATE OR REPLACE users SET name = 'Bo' WHERE id = 1",
    `DELETE FROM keys WHERE key = 'old'; ${DELETE}`,
    'DROP TABLE users; PRAGMA user_version = 1',
    rebuildOf('users', USERS, 'id = 1').join(';'),
  ])('is refused before its commit: %s', async script => {
    const { migrate, owned } = await open();
    await expect(migrate(script)).rejects.toThrow(REFUSAL);
    expect(await owned()).toBe(2);
  });

  test.each([
    [[`${DELETE}; DELETE FROM keys WHERE key = 'b'`]],
    [['ALTER TABLE users RENAME TO people', 'ALTER TABLE keys RENAME TO tokens']],
    [[rebuildOf('users', USERS).join(';')]],
    [rebuildOf('users', USERS)],
    [rebuildOf('keys', KEYS.replace('user ', 'user TEXT '))],
    [
      [
        'CREATE TABLE copy AS SELECT * FROM users',
        'DROP TABLE users',
        `CREATE TABLE users ${USERS}`,
        'INSERT INTO users SELECT * FROM copy',
      ],
    ],
    [
      [
        'PRAGMA legacy_alter_table = ON; ALTER TABLE users RENAME TO old',
        `CREATE TABLE users ${USERS}`,
        'INSERT INTO users SELECT * FROM old',
        'DROP TABLE old',
      ],
    ],
    [['DROP TABLE users', 'DROP TABLE keys']],
  ])('passes beside an old orphan: %j', async scripts => {
    await (await open()).migrate(...scripts);
  });

  test('fails at its end if a rebuild in several transactions has lost a parent', async () => {
    const { migrate, owned } = await open();
    await expect(migrate('DROP TABLE users', `CREATE TABLE users ${USERS}`)).rejects.toThrow(
      REFUSAL,
    );
    expect(await owned()).toBe(2);
  });

  test("of Kysely is refused together with its row in the migrator's table", async () => {
    const { cluster, db, owned } = await open();
    const kysely = new Kysely<{ users: object }>({ dialect: kontikiDialect(cluster) });
    const up = async (tx: typeof kysely) => void (await tx.deleteFrom('users').execute());
    const provider = { getMigrations: async () => ({ first: { up } }) };
    const { error } = await runMigrations(cluster, () =>
      new Migrator({ db: kysely, provider }).migrateToLatest(),
    );
    expect(String(error)).toContain(REFUSAL);
    expect([await owned(), await db.all('SELECT * FROM kysely_migration')]).toEqual([2, []]);
  });

  test('is refused without the migration lock too, also over HTTP', async () => {
    const { cluster, client, owned } = await open();
    const { fetch } = libsqlHandler(cluster, { token: TOKEN });
    for (const one of [client, createClient({ url: 'http://127.0.0.1', authToken: TOKEN, fetch })])
      await expect(one.migrate([DELETE])).rejects.toThrow(REFUSAL);
    expect(await owned()).toBe(2);
  });
});
