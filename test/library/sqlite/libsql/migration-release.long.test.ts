// The option `release` of withMigrationLock(), in virtual time.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import {
  database,
  type LibsqlClient,
  withMigrationLock,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { virtualCluster } from '../virtual-cluster.ts';

const CREATE = 'CREATE TABLE IF NOT EXISTS posts (title)';

type Way = (own: LibsqlClient) => Promise<unknown>;

async function open() {
  const { clock, cluster, run } = await virtualCluster(1);
  const db = database(cluster.node(1));
  const start = <T>(
    release: string | undefined,
    callback: (own: LibsqlClient) => Promise<T>,
    id = 1,
  ) => withMigrationLock(cluster.node(id), callback, { release });
  /** Starts the release, and resolves to whether a write of node 3 had to wait for its callback. */
  const pausesWrites = (release: string | undefined, id = 1, first?: Way) =>
    start(
      release,
      async own => {
        await first?.(own);
        let isDone = false;
        void database(cluster.node(3))
          .run('DELETE FROM posts WHERE 0')
          .then(
            () => (isDone = true),
            () => {},
          );
        await pause(clock, 500);
        return !isDone;
      },
      id,
    );
  await run(start('v1', own => own.execute(CREATE)));
  return { clock, cluster, run, db, start, pausesWrites };
}

describe('withMigrationLock() with a release', () => {
  test('stops writers for a new name, and not for the same name again', async () => {
    const { run, pausesWrites } = await open();
    expect(await run(pausesWrites('v1', 2)), 'a restart').toBe(false);
    expect(await run(pausesWrites('v2')), 'a deploy').toBe(true);
    expect(await run(pausesWrites('v2', 2)), 'its next replica').toBe(false);
    expect(await run(pausesWrites('v1')), 'a rollback').toBe(true);
  });

  test('stores the name in its recorded form', async () => {
    const { cluster, run } = await open();
    const entries = await run(cluster.node(2).map('kontiki/migrations').entries());
    expect(JSON.stringify(entries)).toBe('[["release",{"release":"v1"}]]');
  });

  test('pauses writes once if two replicas of a new release start together', async () => {
    const { run, pausesWrites } = await open();
    const paused = await run(Promise.all([1, 2].map(id => pausesWrites('v2', id))));
    expect(paused.sort()).toEqual([false, true]);
  });

  test('stops writers again after a migration without a name', async () => {
    const { run, pausesWrites } = await open();
    expect(await run(pausesWrites(undefined))).toBe(true);
    expect(await run(pausesWrites('v1'))).toBe(true);
  });

  test.each(['v1', 'v2'])('stops writers for %s after v2 has failed halfway', async release => {
    const { run, start, pausesWrites } = await open();
    const failing = start('v2', own => own.executeMultiple('CREATE TABLE half (a); wrong'));
    await expect(run(failing)).rejects.toThrow('syntax');
    expect(await run(pausesWrites(release))).toBe(true);
  });

  test('does not record a release whose callback has lost the lock', async () => {
    const { clock, cluster, run, pausesWrites } = await open();
    const options = { release: 'v2', holdMs: 1000 };
    const slow = withMigrationLock(cluster.node(1), () => pause(clock, 2000), options);
    await expect(run(slow)).rejects.toMatchObject({ code: 'TIMEOUT' });
    await clock.advance(2000);
    expect(await run(pausesWrites('v2'))).toBe(true);
  });

  test('stops no writer for a restart that writes rows, turns foreign keys off, and keeps the schema', async () => {
    const { run, db, pausesWrites } = await open();
    await run(db.run('CREATE TABLE cards (post REFERENCES accounts (id))'));
    const texts = [CREATE, 'DROP TABLE IF EXISTS old', 'PRAGMA user_version = 0', 'ANALYZE'];
    const restart = async () => {
      for (const sql of [...texts, 'PRAGMA foreign_keys = OFF']) await db.run(sql);
      await db.exec('INSERT INTO cards VALUES (7); UPDATE cards SET post = NULL');
      await db.exec('DROP TABLE posts; CREATE TABLE posts (title)');
      await db.exec('CREATE TABLE half (a); wrong').catch(() => {});
    };
    expect(await run(pausesWrites('v1', 1, restart))).toBe(false);
    expect(await run(db.values('SELECT * FROM cards'))).toEqual([[null]]);
  });

  test.each([
    ['CREATE TABLE tags (name)', 'DROP TABLE tags'],
    ['ALTER TABLE posts ADD body', 'ALTER TABLE posts DROP body'],
    ['CREATE INDEX titles ON posts (title)', 'DROP INDEX titles'],
    ['PRAGMA user_version = 7', 'PRAGMA user_version = 0'],
  ])('stops writers from %s on at a restart, through every client', async (sql, undo) => {
    const { cluster, run, db, pausesWrites } = await open();
    const ways: Way[] = [
      own => own.execute(sql),
      own => own.batch([sql]),
      () => db.run(sql),
      () => db.transaction(tx => tx.run(sql)),
      () => withMigrationLock(cluster.node(1), nested => nested.execute(sql)),
    ];
    for (const way of ways) {
      expect(await run(pausesWrites('v1', 1, way))).toBe(true);
      await run(db.run(undo));
    }
    expect(await run(pausesWrites('v1')), 'the next restart').toBe(false);
  });

  test('stops no writer for a nested call without a name', async () => {
    const { cluster, run, start, pausesWrites } = await open();
    expect(await run(start('v1', () => pausesWrites(undefined)))).toBe(false);
    expect(await run(cluster.node(1).locks.list())).toEqual([]);
  });

  test('lets requests and later code change the schema beside a restart', async () => {
    const { cluster, run, db, start } = await open();
    await run(start('v1', () => withRequest(cluster.node(1), () => db.run('CREATE TABLE a (n)'))));
    await run(db.run('DROP TABLE a'));
    expect(await run(db.values("SELECT 1 FROM sqlite_schema WHERE name = 'a'"))).toEqual([]);
  });

  test.each(['', ' ', 7, null, 'x'.repeat(256)])('refuses the name %j', async release => {
    const { start } = await open();
    await expect(start(release as never, async () => {})).rejects.toThrow('1 to 255 characters');
  });
});
