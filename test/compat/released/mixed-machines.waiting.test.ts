// The rules of cluster format 14, in a cluster of the last release and this one.

import { describe, expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { runMigrations } from '../../../src/library/app/index.ts';
import type { SqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { until } from '../../support/process-wait.ts';
import { hasHistory, LAST_RELEASE } from '../../support/released.ts';
import { CURRENT, clusterOf, type Release } from './two-releases.ts';

const USERS = 'users (id INTEGER PRIMARY KEY, name TEXT)';
const SCHEMA = `CREATE TABLE ${USERS}; CREATE TABLE keys (user REFERENCES users ON DELETE CASCADE);
  INSERT INTO users VALUES (1, 'first'); INSERT INTO keys VALUES (1)`;
const OWNER = 'SELECT name FROM keys JOIN users ON id = user';
const takeOverBy = (name: string) =>
  `PRAGMA foreign_keys = OFF; DELETE FROM users; INSERT INTO users (name) VALUES ('${name}')`;

describe.runIf(hasHistory())('the last release and this one', { timeout: 120_000 }, () => {
  test('drop a write through a kept object alike, until the upgrade is finished', async () => {
    const counter = ({ objectMachine }: Release) => {
      let kept = { n: 0 };
      return objectMachine({
        state: { counter: { n: 0 }, seen: [] as number[] },
        commands: {
          keep: state => void (kept = state.counter),
          add: state => void state.seen.push(++kept.n),
        },
      });
    };
    const { previous, nodes, start } = await clusterOf<ReturnType<typeof counter>>(2, LAST_RELEASE);
    const states = () => Promise.all([...nodes.values()].map(one => one.read(m => m.state)));
    const expected = Array(2).fill({ counter: { n: 0 }, seen: [1, 2] });
    const [old, now] = await Promise.all([
      start(1, previous, counter(previous)),
      start(2, CURRENT, counter(CURRENT)),
    ]);
    await now.propose({ type: 'keep' });
    for (const node of [old, now]) await node.propose({ type: 'add' });
    expect(await states()).toEqual(expected);

    const updated = await start(1, CURRENT, counter(CURRENT));
    await until('the upgrade is finished', () => updated.clusterFormat === WIRE_VERSION, 60_000);
    await expect(updated.propose({ type: 'add' })).rejects.toThrow('kept from an earlier command');
    expect(await states()).toEqual(expected);
  });

  test("apply each other's migrations of sqliteDatabase()", async () => {
    const { previous, start } = await clusterOf<SqliteDatabase>(2, LAST_RELEASE);
    const [oldNode, node] = await Promise.all([
      start(1, previous, previous.sqliteDatabase()),
      start(2, CURRENT, CURRENT.sqliteDatabase()),
    ]);
    const old = previous.database(oldNode);
    const db = CURRENT.database(node);
    await old.exec(SCHEMA);
    await old.exec(takeOverBy('second'));
    await expect(db.exec(takeOverBy('third'))).rejects.toThrow('deleted rows of users');
    await runMigrations(node, async () => {
      await db.exec('CREATE TABLE copy AS SELECT * FROM users');
      await db.exec('DROP TABLE users');
      await db.exec(`CREATE TABLE ${USERS}`);
      await expect(db.exec('INSERT INTO users (id) VALUES (5), (5)')).rejects.toThrow('UNIQUE');
      await db.exec('INSERT INTO users SELECT id, upper(name) FROM copy');
    });
    for (const one of [old, db]) {
      expect(await one.values('SELECT * FROM users')).toEqual([[1, 'SECOND']]);
      expect(await one.values(OWNER)).toEqual([['SECOND']]);
    }
  });

  test('apply a migration of sqliteMachine() alike, and one that comes with the last update is checked', async () => {
    const shop = ({ sqliteMachine }: Release, ...owners: string[]) =>
      sqliteMachine({ migrations: [SCHEMA, ...owners.map(takeOverBy)], commands: { none() {} } });
    const { previous, nodes, errors, start } = await clusterOf<ReturnType<typeof shop>>(
      2,
      LAST_RELEASE,
    );
    const owners = () =>
      Promise.all(
        [...nodes.values()].map(one => one.read(({ db }) => db.prepare(OWNER).get()!['name'])),
      );
    await Promise.all([
      start(1, previous, shop(previous, 'second')),
      start(2, CURRENT, shop(CURRENT, 'second')),
    ]);
    await expect.poll(owners, { timeout: 30_000 }).toEqual(['second', 'second']);

    for (const id of [2, 1]) await start(id, CURRENT, shop(CURRENT, 'second', 'third'));
    expect(await owners()).toEqual(['second', 'second']);
    await expect.poll(() => errors.join()).toContain('migration 3 fails');
  });
});
