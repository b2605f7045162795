// The callers of one libsqlClient(), and the ends of failed transactions. In virtual time.

import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import {
  database,
  libsqlClient,
  prismaAdapter,
  sqlite3Driver,
  withMigrationLock,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { connectionClient } from '../connection-client.ts';
import { virtualCluster } from '../virtual-cluster.ts';

const ADD = 'INSERT INTO t DEFAULT VALUES';
const KEYS_OFF = 'PRAGMA foreign_keys = OFF';
const ABORT = { code: 'TIMEOUT', outcome: 'not-applied' };

async function setUp(messageMs = 1) {
  const { clock, cluster, run } = await virtualCluster(messageMs);
  const node = await run(cluster.leader());
  const db = database(node);
  const client = connectionClient(node);
  await run(db.run('CREATE TABLE t (id INTEGER PRIMARY KEY, parent REFERENCES t)'));
  /** One caller, who begins in a task of its own. */
  const caller = async (...texts: string[]) => {
    await pause(clock, 0);
    for (const text of texts) await client.execute(text);
  };
  const send = (...texts: string[]) => run(caller(...texts));
  const count = async () => (await run(db.all('SELECT * FROM t'))).length;
  return { clock, cluster, run, node, db, client, caller, send, count };
}

describe('a shared client', () => {
  test('a shared client keeps the transaction and the counters of a script across other waits', async () => {
    const { clock, run, db, caller, send } = await setUp();
    const child = 'INSERT INTO t (parent) VALUES (last_insert_rowid())';
    for (const text of [ADD, 'BEGIN', child, child, 'COMMIT']) await send(text);
    // The node gives up its idle lock, so the next calls overlap.
    await clock.advance(1000);
    await run(Promise.all(['BEGIN', ADD, 'ROLLBACK'].map(text => caller(text))));
    expect(await run(db.values('SELECT parent FROM t'))).toEqual([[null], [1], [2]]);
  });

  test.each(['BEGIN', ' begin immediate;', '/* a */ SAVEPOINT a'])(
    'libsqlClient(), Prisma and Sequelize refuse %s, except from a migrator',
    async sql => {
      const { node, run, count } = await setUp();
      const client = libsqlClient(node);
      const prisma = await run(prismaAdapter(node).connect());
      const connection = new (sqlite3Driver(node).Database)('any').run('PRAGMA FOREIGN_KEYS=ON');
      const sequelize = promisify(connection.all.bind(connection)) as (
        sql: string,
      ) => Promise<unknown>;
      for (const send of [
        (sql: string) => client.execute(sql),
        (sql: string) => prisma.executeRaw({ sql, args: [], argTypes: [] }),
        sequelize,
      ]) {
        await expect(run<unknown>(send(sql))).rejects.toThrow('Use transaction()');
        await run(
          withMigrationLock(node, async () => {
            for (const one of [sql, ADD, 'COMMIT']) await send(one);
          }),
        );
      }
      expect(await count()).toBe(3);
    },
  );

  test("a connection of sqlite3Driver() refuses a write that would join another request's transaction", async () => {
    const { clock, node, run, count } = await setUp();
    const connection = new (sqlite3Driver(node).Database)('any');
    const send = promisify(connection.all.bind(connection)) as (sql: string) => Promise<unknown>;
    const first = withRequest(node, async () => {
      await send('BEGIN');
      await pause(clock, 200);
      await withRequest(node, () => send(ADD));
      await send('COMMIT');
    });
    const second = withRequest(node, () => pause(clock, 100).then(() => send(ADD)));
    await expect(run(second)).rejects.toMatchObject({ code: 'LOCK_HELD', outcome: 'not-applied' });
    await run(first);
    expect(await count()).toBe(1);
  });

  test.each([0, 1])(
    'a shared client keeps apart the requests of one task, behind %i others',
    async others => {
      const { clock, node, run, client, caller, count } = await setUp();
      const undone = ['BEGIN', ADD, 'ROLLBACK'];
      const earlier = Array.from({ length: others }, () => caller(...undone));
      const loaded = pause(clock, 0);
      const requests = [undone, [ADD], ['BEGIN', ADD, 'COMMIT'], undone, [ADD]].map(texts =>
        withRequest(node, async () => {
          await loaded;
          for (const text of texts) await client.execute(text);
        }),
      );
      await run(Promise.all([...earlier, ...requests]));
      expect(await count()).toBe(3);
    },
  );

  test('a shared client gives each caller the row id of its own insert', async () => {
    const { clock, run, client } = await setUp();
    const insert = async () => {
      await pause(clock, 0);
      const { lastInsertRowid } = await client.execute(ADD);
      await client.execute('SELECT 1');
      const { rows } = await client.execute('SELECT last_insert_rowid()');
      return [Number(lastInsertRowid), rows[0]![0]];
    };
    expect(await run(Promise.all([insert(), insert()]))).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });

  test('a shared client gives a request its own row id after another wait', async () => {
    const { clock, node, run, client } = await setUp();
    const insert = (afterMs: number) =>
      withRequest(node, async () => {
        await pause(clock, afterMs);
        await client.execute(ADD);
        await pause(clock, 200);
        return (await client.execute('SELECT last_insert_rowid()')).rows[0]![0];
      });
    expect(await run(Promise.all([insert(0), insert(50)]))).toEqual([1, 2]);
  });

  test("refuses a write without foreign keys in another client's transaction, but no read", async () => {
    const { run, db } = await setUp();
    const within = (...texts: string[]) =>
      run(
        db.transaction(async transaction => {
          const client = libsqlClient(transaction);
          for (const text of texts) await client.execute(text);
        }),
      );
    await within(ADD, KEYS_OFF, 'SELECT 1');
    await expect(within(KEYS_OFF, ADD)).rejects.toThrow('withMigrationLock()');
  });

  test('a shared client shares commits between independent callers', async () => {
    const { node, run, caller } = await setUp();
    const before = node.inspector.appliedIndex();
    await run(Promise.all(Array.from({ length: 30 }, () => caller(ADD, ADD))));
    expect(node.inspector.appliedIndex() - before).toBeLessThan(10);
  });

  test('a shared client lets others in after five seconds with the keys off', async () => {
    const { clock, run, client, caller } = await setUp(50);
    let isServed = false;
    const endless = async () => {
      await client.execute(KEYS_OFF);
      while (!isServed) await client.execute(ADD);
    };
    const from = clock.now();
    await run(Promise.all([endless(), caller('SELECT 1').then(() => (isServed = true))]));
    expect(Math.floor((clock.now() - from) / 1000)).toBe(5);
  });

  test('a shared client lets nobody into a transaction that has waited long for the write lock', async () => {
    const { clock, run, db, caller, count } = await setUp();
    const slow = db.transaction(() => pause(clock, 7000), { holdMs: 10_000 });
    const undone = caller('BEGIN', ADD, 'ROLLBACK');
    await run(Promise.all([slow, undone, caller(ADD)]));
    expect(await count()).toBe(1);
  });

  test('a shared client refuses the writes that have waited for a failed BEGIN, but not the reads', async () => {
    const { clock, run, db, caller, count } = await setUp();
    const slow = db.transaction(() => pause(clock, 11_000), { holdMs: 20_000 });
    const calls = ['BEGIN', ADD, 'SELECT 1'].map(text => caller(text).catch(error => error.code));
    expect(await run(Promise.all(calls))).toEqual(['LOCK_HELD', 'LOCK_HELD', undefined]);
    await run(slow);
    expect(await count()).toBe(0);
  });

  test('a shared client answers the read of a transaction() for which a BEGIN waits', async () => {
    const { clock, run, client, caller, count } = await setUp();
    const other = caller('BEGIN', ADD, 'COMMIT');
    const reader = async () => {
      const tx = await client.transaction();
      await pause(clock, 10);
      await client.execute('SELECT 1');
      await tx.commit();
    };
    await run(Promise.all([other, reader()]));
    expect(await count()).toBe(1);
  });

  test('a shared client refuses the waiting calls when it is closed', async () => {
    const { clock, run, client, caller, count } = await setUp();
    const later = (call: () => unknown) => pause(clock, 0).then(call);
    const calls = [caller('BEGIN', ADD), caller(ADD), later(() => client.batch([ADD]))];
    void later(() => client.close());
    expect(await run(Promise.allSettled(calls))).toMatchObject(
      Array(3).fill({ reason: { code: 'CLIENT_CLOSED' } }),
    );
    expect(await count()).toBe(0);
  });
});

describe('a failed transaction', () => {
  test.each([
    ['BEGIN', 'COMMIT'],
    ['BEGIN', 'COMMIT', 'ROLLBACK'],
    ['SAVEPOINT a', 'RELEASE a'],
  ])(
    'a failed transaction of %s ends with the %s that reports its abort (%#)',
    async (begin, commit, ...after) => {
      const { clock, send, count } = await setUp();
      await send(begin, ADD);
      await clock.advance(6000);
      await expect(send(commit)).rejects.toMatchObject(ABORT);
      await send(...after, ADD, 'BEGIN', ADD, 'COMMIT');
      expect(await count()).toBe(2);
    },
  );

  test('a failed transaction ends with a COMMIT whose outcome is unknown, and its ROLLBACK spares the next one', async () => {
    const { cluster, node, run, client, caller, send, db } = await setUp();
    await send('BEGIN', ADD);
    cluster.network.isolate(node.id);
    const failing = caller('COMMIT').catch(async error => {
      cluster.network.healAll();
      await client.execute('ROLLBACK');
      return error.outcome;
    });
    const next = caller('BEGIN', 'INSERT INTO t (id) VALUES (7)');
    expect(await run(Promise.all([failing, next]))).toContain('unknown');
    await send('COMMIT');
    expect(await run(db.values('SELECT max(id) FROM t'))).toEqual([[7]]);
  });

  test('a failed transaction stays open after a COMMIT that SQLite refuses', async () => {
    const { send, count } = await setUp();
    await send('BEGIN', 'PRAGMA defer_foreign_keys = ON', 'INSERT INTO t VALUES (1, 9)');
    for (const text of ['COMMIT', ADD]) await expect(send(text)).rejects.toThrow('FOREIGN KEY');
    await send('ROLLBACK', ADD);
    expect(await count()).toBe(1);
  });

  test('a failed transaction without ROLLBACK lets reads go on, and shows in the verdict', async () => {
    const { clock, node, send, count } = await setUp();
    const verdict = async () => {
      await clock.advance(6000);
      return JSON.stringify(node.inspector.clusterReport());
    };
    await send('BEGIN', ADD);
    expect(await verdict()).toContain('ROLLBACK_MISSING');
    await send('SELECT 1');
    for (const text of [ADD, 'BEGIN', ADD]) await expect(send(text)).rejects.toMatchObject(ABORT);
    await send('ROLLBACK', ADD);
    expect(await verdict()).not.toContain('ROLLBACK_MISSING');
    expect(await count()).toBe(1);
  });
});
