// Migration scripts, and transactions that can't be committed as their callback saw them.

import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { fileCluster, memoryCluster } from './database.ts';

const ROLES = `CREATE TABLE roles (id INTEGER PRIMARY KEY, name); CREATE TABLE notes (n UNIQUE);
  CREATE TABLE grants (role REFERENCES roles ON DELETE CASCADE ON UPDATE CASCADE);
  INSERT INTO roles (id) VALUES (1), (2), (3); INSERT INTO grants VALUES (2)`;
const SWITCH =
  'PRAGMA foreign_keys = OFF; INSERT INTO notes VALUES (NULL); PRAGMA foreign_keys = ON';

async function open() {
  const { db } = await memoryCluster(1);
  await db.exec(ROLES);
  return { db, notes: async () => (await db.values('SELECT n FROM notes ORDER BY n')).flat() };
}

describe('a script', () => {
  test('may have comments and quoted names anywhere', async () => {
    const { db, notes } = await open();
    await db.exec(`PRAGMA "foreign_keys" /* rebuild */ = OFF; BEGIN TRANSACTION first;
      CREATE /* audit */ TRIGGER t AFTER DELETE ON grants BEGIN INSERT INTO notes VALUES (1); END;
      SAVEPOINT /* step */ s; DELETE FROM grants; RELEASE s; COMMIT TRANSACTION first`);
    expect(await notes()).toEqual([1]);
  });

  test('may write by a column named rollback', async () => {
    const db = (await fileCluster({}, [1])).db(1);
    await db.exec('CREATE TABLE deploys AS SELECT 0 AS failed, 1 AS rollback');
    expect(await db.all('SELECT * FROM deploys WHERE failed OR rollback')).toHaveLength(1);
    expect((await db.run('DELETE FROM deploys WHERE failed OR rollback')).changes).toBe(1);
    await expect(db.run('UPDATE OR/**/ROLLBACK deploys SET failed = 1')).rejects.toThrow(
      'use ABORT',
    );
  });

  test('may have its own transactions, and stays atomic', async () => {
    const { db, notes } = await open();
    await db.exec(`BEGIN IMMEDIATE TRANSACTION; INSERT INTO notes VALUES (1); END; PRAGMA optimize = 0x10002;
      begin /* a trial */; INSERT INTO notes VALUES (2); ROLLBACK -- done`);
    await db.transaction(tx => tx.exec('BEGIN; INSERT INTO notes VALUES (3); COMMIT'));
    const open4 = 'BEGIN; INSERT INTO notes VALUES (4)';
    await expect(db.exec(`${open4}; COMMIT; INSERT INTO notes VALUES (1)`)).rejects.toThrow(
      'UNIQUE',
    );
    await expect(db.exec(open4)).rejects.toThrow('each BEGIN has its COMMIT');
    await expect(db.exec(`PRAGMA foreign_keys = OFF; ${open4}`)).rejects.toThrow('its COMMIT');
    await expect(db.exec('PRAGMA foreign_keys = OFF; BEGIN')).rejects.toThrow('its COMMIT');
    expect(await notes()).toEqual([1, 3]);
  });

  test.each([
    'DELETE FROM roles WHERE id = 2; INSERT INTO roles (id) VALUES (2)',
    'REPLACE INTO roles (id) VALUES (2)',
    'UPDATE roles SET id = id - 1',
    'CREATE TRIGGER t AFTER DELETE ON roles BEGIN INSERT INTO roles (id) VALUES (old.id); END; DELETE FROM roles',
    'UPDATE OR REPLACE roles SET id = 2 WHERE id = 3',
  ])("can't turn foreign keys off beside %s", async sql => {
    const { db, notes } = await open();
    for (const script of [`${sql}; ${SWITCH}`, `${SWITCH}; ${sql}`])
      await expect(db.exec(script)).rejects.toThrow('to delete or update rows of grants');
    expect(await notes()).toEqual([]);
  });

  test.each(['', 'WITHOUT ROWID'])(
    "can't hide a missed action behind a row that gets its parent back %s",
    async kind => {
      const { db } = await open();
      await db.exec(`CREATE TABLE owners (role PRIMARY KEY REFERENCES roles ON UPDATE CASCADE) ${kind};
        INSERT INTO owners VALUES (1), (3)`);
      const script = `PRAGMA foreign_keys = OFF; DELETE FROM roles WHERE id = 1; PRAGMA foreign_keys = ON;
        UPDATE roles SET id = 1 WHERE id = 3; INSERT INTO roles (id) VALUES (3)`;
      await expect(db.exec(script)).rejects.toThrow('UNIQUE constraint failed: owners.role');
    },
  );

  test('can turn them off beside statements whose result stays the same', async () => {
    const { db, notes } = await open();
    const harmless = `DELETE FROM roles WHERE id = 3; REPLACE INTO roles (id) VALUES (3); UPDATE roles SET name = 'a'`;
    await db.exec(`${harmless}; ${SWITCH}; ${harmless}`);
    await db.exec(`DROP TABLE roles; DROP TABLE grants; ${SWITCH}`);
    expect(await notes()).toHaveLength(2);
  });

  test('can clean up the child rows itself, before or after a switch, and leaves no copy on the disk', async () => {
    const cluster = await fileCluster({}, [1]);
    const db = cluster.db(1);
    const remove = (id: number) =>
      `DELETE FROM roles WHERE id = ${id}; DELETE FROM grants WHERE role = ${id}`;
    await db.exec(`${ROLES}, (1), (3); CREATE VIRTUAL TABLE words USING fts5(body)`);
    await db.exec(
      `${remove(1)}; ${SWITCH}; ${remove(2)}; INSERT INTO words VALUES (random() || datetime())`,
    );
    expect(await db.values('SELECT * FROM grants')).toEqual([[3]]);
    const counted =
      'DELETE FROM roles; INSERT INTO notes SELECT count(*) FROM grants; DELETE FROM grants';
    await expect(db.exec(`${SWITCH}; ${counted}`)).rejects.toThrow('rows of notes');
    expect(readdirSync(dirname(cluster.file(1))).join()).not.toContain('temporary');
  });

  test('may swap in other parents with a warning, but not lose the children of one that stays', async () => {
    const { db, log } = await memoryCluster(1);
    const swap = (id: number) =>
      db.exec(
        `CREATE TABLE next (id TEXT PRIMARY KEY); INSERT INTO next VALUES (${id}); DROP TABLE roles; ALTER TABLE next RENAME TO "Roles"`,
      );
    await db.exec(ROLES);
    await expect(swap(2)).rejects.toThrow('To rebuild a table');
    await swap(1);
    expect(log.join()).toMatch(/DROP TABLE roles has deleted \d+ child rows? of grants/);
  });

  test('keeps the child rows in a second rebuild, for which drizzle-kit has turned the keys on', async () => {
    const { db } = await open();
    await db.exec(`${SWITCH}; CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT id FROM roles;
      DROP TABLE roles; ALTER TABLE next RENAME TO roles`);
    expect(await db.values('SELECT * FROM grants')).toEqual([[2]]);
  });
});

describe('a transaction', () => {
  test('fails with a call that it has not awaited, unless the error has a handler', async () => {
    const { db, notes } = await open();
    const insert = 'INSERT INTO notes VALUES (1)';
    const careless = db.transaction(async tx => {
      await tx.run(insert);
      void tx.exec(`SELECT 1; ${insert}`);
    });
    await expect(careless).rejects.toThrow('UNIQUE');
    expect(await notes()).toEqual([]);
    await db.transaction(tx => {
      void tx.run(insert);
      tx.run(insert).then(String).catch(String);
    });
    expect(await notes()).toEqual([1]);
  });

  // The read makes the index write its buffered rows, and is not repeated from the log.
  test('sees the statistics that all nodes get, also after a read of a full-text index', async () => {
    const { db } = await open();
    await db.exec(`CREATE VIRTUAL TABLE five USING fts5(body); CREATE VIRTUAL TABLE words USING fts5vocab(five, row);
      CREATE VIRTUAL TABLE four USING fts4(body); INSERT INTO four VALUES ('a'); CREATE TABLE four_data AS SELECT 1;
      ANALYZE`);
    const tables = await db.transaction(async tx => {
      await tx.run("INSERT INTO five VALUES ('apple')");
      await tx.all('SELECT * FROM words');
      await tx.run('ANALYZE');
      return tx.values('DELETE FROM sqlite_stat1 RETURNING tbl');
    });
    expect(tables.flat().filter(name => /_(data|idx|seg)/.test(`${name}`))).toEqual(['four_data']);
  });

  test('has all statements of an asynchronous function that it has not awaited', async () => {
    const { db, notes } = await open();
    await db.transaction(tx => {
      void [100, 200].map(async from => {
        for (let n = from; n < from + 20; n++) await tx.run('INSERT INTO notes VALUES (?)', n);
        await tx.exec('INSERT INTO notes VALUES (NULL); INSERT INTO notes VALUES (NULL)');
        await tx.run('INSERT INTO notes VALUES (NULL)');
      });
    });
    expect(await notes()).toHaveLength(46);
  });

  test("fails if a nested one can't be rolled back", async () => {
    const { db, notes } = await open();
    const ended = db.transaction(async tx => {
      await tx.run('SAVEPOINT a');
      await tx.exec('INSERT INTO notes VALUES (1); RELEASE a; SELECT typo').catch(() => {});
    });
    await expect(ended).rejects.toThrow('no such savepoint');
    expect(await notes()).toEqual([]);
  });
});
