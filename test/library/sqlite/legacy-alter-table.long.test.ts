// PRAGMA legacy_alter_table, with which a renamed table keeps its old name in the references of others.

import { describe, expect, test } from 'vitest';
import { libsqlClient } from '../../../src/library/sqlite/index.ts';
import { BackedUpCluster } from './continuous/cluster.ts';
import { memoryCluster } from './database.ts';

const ON = 'PRAGMA legacy_alter_table = ON';
const OFF = 'PRAGMA legacy_alter_table = OFF';
const NAMES = ['a', 'b', 'c'];
const SCHEMA = NAMES.map(
  name => `CREATE TABLE ${name} (id INTEGER PRIMARY KEY AUTOINCREMENT);
    CREATE VIEW of_${name} AS SELECT * FROM ${name};`,
).join('');
const rename = (name: string) => `ALTER TABLE ${name} RENAME TO new_${name}`;
/** The views that a rename has not followed. */
const UNCHANGED = "SELECT name FROM sqlite_schema WHERE type = 'view' AND sql NOT LIKE '%new%'";

describe('PRAGMA legacy_alter_table', { timeout: 120_000 }, () => {
  test('belongs to one connection, and applies on all nodes and in the replay of a backup', async () => {
    const cluster = new BackedUpCluster([1, 2, 3]);
    await cluster.withBackup(() => cluster.startAll());
    await cluster.write(SCHEMA);
    const legacy = libsqlClient(cluster.sql(1));
    const other = libsqlClient(cluster.sql(1));
    await legacy.executeMultiple(ON);
    const settings = [legacy, other].map(one => one.execute('PRAGMA legacy_alter_table'));
    expect((await Promise.all(settings)).map(({ rows }) => rows[0]![0])).toEqual([1, 0]);
    await other.execute(rename('a'));
    await expect(legacy.execute(rename('missing'))).rejects.toThrow('no such table');
    await legacy.batch([rename('b'), 'INSERT INTO new_b DEFAULT VALUES']);
    await legacy.executeMultiple(`DROP VIEW of_b; CREATE VIEW of_b AS SELECT * FROM new_b; ${OFF}`);
    await legacy.execute(rename('c'));
    await legacy.executeMultiple(`${ON}; ALTER TABLE new_c RENAME TO c; ${OFF}`);

    const views = "SELECT sql FROM sqlite_schema WHERE type = 'view' ORDER BY name";
    const expected = NAMES.map(name => expect.stringContaining(`new_${name}`));
    for (const id of cluster.ids)
      expect((await cluster.db(id).values(views)).flat()).toEqual(expected);
    const point = await cluster.point();
    await cluster.stored(point);
    expect(await cluster.exported(point, views)).toEqual(expected);
  });

  test('outlasts a rollback to a savepoint, and ends with the transaction of database()', async () => {
    const { db } = await memoryCluster(1);
    await db.exec(SCHEMA);
    await expect(db.run(ON)).rejects.toThrow('lasts for one transaction');
    await db.exec(`${rename('a')}; SAVEPOINT s; ${ON}; ROLLBACK TO s; ${rename('b')}`);
    expect(await db.values(UNCHANGED)).toEqual([['of_b'], ['of_c']]);
    await db.exec('DROP VIEW of_b');
    await db.run(rename('c'));
    expect(await db.values(UNCHANGED)).toEqual([]);
  });
});
