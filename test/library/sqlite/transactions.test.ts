// The transactions of sqliteDatabase(): their SQL, their isolation, and what happens around them on real files.

import { describe, expect, test } from 'vitest';
import {
  database,
  reports,
  type SqlClient,
  sqliteDatabase,
} from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { testCluster } from '../../../src/verify/testing/index.ts';
import { until } from '../../support/process-wait.ts';
import { bank } from './bank.ts';
import {
  ACCOUNTS,
  balancesIn,
  DatabaseCluster,
  fileCluster,
  memoryCluster,
  transfer,
} from './database.ts';

const ENDLESS =
  'WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s) SELECT max(n) FROM s';
const PARENTS = `
  CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, plan TEXT DEFAULT 'free');
  CREATE TABLE posts (author INTEGER REFERENCES users ON DELETE CASCADE);
  INSERT INTO users (id) VALUES (1); INSERT INTO posts VALUES (1)`;
const REBUILD = `
  PRAGMA foreign_keys = OFF; BEGIN;
  CREATE TABLE next (id INTEGER PRIMARY KEY AUTOINCREMENT, plan TEXT DEFAULT 'trial');
  INSERT INTO next SELECT * FROM users; DROP TABLE users; ALTER TABLE next RENAME TO users;
  COMMIT; PRAGMA foreign_keys = ON`;

function gate() {
  let open!: () => void;
  const opened = new Promise<void>(resolve => {
    open = resolve;
  });
  return { open, opened };
}

async function virtualCluster() {
  const log: string[] = [];
  const logger = { warn: (text: string) => void log.push(text) };
  const cluster = await testCluster(3, { machine: () => sqliteDatabase(), logger });
  const db = (id: number) => database(cluster.node(id));
  await cluster.run(db(1).exec(ACCOUNTS));
  return Object.assign(cluster, { db, log });
}

describe('the SQL of a transaction', { timeout: 180_000 }, () => {
  test('has objects, arrays, named parameters, bytes and 64-bit integers', async () => {
    const { db } = await memoryCluster();
    await db.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, data BLOB, note TEXT)');
    const data = Buffer.from([1, 2]);
    const written = db.run('INSERT INTO t VALUES (:id, :data, ?)', { id: 2n ** 60n, data }, '\0ü');
    data.fill(9);
    expect(await written).toEqual({ changes: 1, lastInsertRowid: 2n ** 60n });
    expect(await db.get('SELECT id, data, 7 AS small, hex(note) AS note FROM t')).toStrictEqual({
      id: 2n ** 60n,
      data: Uint8Array.of(1, 2),
      small: 7,
      note: '00C3BC',
    });
    expect(await db.values('SELECT a.id, b.id FROM (SELECT 1 id) a, (SELECT 2 id) b')).toEqual([
      [1, 2],
    ]);
    expect(
      await db.get('WITH n AS (SELECT 5 x) INSERT INTO t (id) SELECT x FROM n RETURNING id'),
    ).toEqual({ id: 5 });
    expect(await db.run('DELETE FROM t RETURNING id')).toMatchObject({ changes: 2 });
  });

  test('stores the random numbers and the time that its caller saw on every node', async () => {
    const { cluster, db } = await memoryCluster();
    await db.exec(
      'CREATE TABLE t (id DEFAULT (hex(randomblob(40))), n, at DEFAULT CURRENT_TIMESTAMP)',
    );
    const seen = await db.transaction(async tx => {
      await tx.get('SELECT random()');
      return tx.all('INSERT INTO t (n) VALUES (random()), (random()) RETURNING *');
    });
    await db.transaction(async tx => {
      await tx.get(`SELECT datetime('now', 'localtime')`);
      await expect(tx.run(`UPDATE t SET at = date(at, 'localtime')`)).rejects.toThrow('time zones');
    });
    expect(seen[0]!['id']).not.toBe(seen[1]!['id']);
    for (const node of cluster.nodes)
      expect(await database(node).all('SELECT * FROM t')).toEqual(seen);
  });

  test('keeps what a failed statement keeps, and rolls back to savepoints', async () => {
    const { db } = await memoryCluster();
    await db.exec('CREATE TABLE t (n UNIQUE)');
    await db.transaction(async tx => {
      await expect(tx.run('INSERT OR FAIL INTO t VALUES (1), (1), (2)')).rejects.toMatchObject({
        errcode: 2067,
      });
      await expect(tx.run('INSERT INTO missing VALUES (1)')).rejects.toThrow('no such table');
      await tx.transaction(async inner => {
        await inner.run('INSERT INTO t VALUES (3)');
        const failing = inner.transaction(async deepest => {
          await deepest.run('INSERT INTO t VALUES (4)');
          throw new Error('no');
        });
        await expect(failing).rejects.toThrow('no');
      });
      await tx.exec(
        'SAVEPOINT command; INSERT INTO t VALUES (5); ROLLBACK TO command; INSERT INTO t VALUES (6)',
      );
      await expect(tx.run('RELEASE _kontiki_command')).rejects.toThrow("can't use");
      await expect(tx.run('COMMIT')).rejects.toThrow('Use transaction(callback)');
    });
    expect((await db.values('SELECT n FROM t ORDER BY n')).flat()).toEqual([1, 3, 6]);
  });

  test('runs nested transactions in turn, so that a rollback undoes only its own', async () => {
    const { db } = await memoryCluster();
    await db.exec('CREATE TABLE t (n NOT NULL)');
    const insert = (client: SqlClient, n: number | null) =>
      client.run('INSERT INTO t VALUES (?)', n);
    const results = await db.transaction(tx =>
      Promise.allSettled([
        tx.transaction(inner => insert(inner, 1)),
        tx.transaction(async inner => {
          await insert(tx, -1);
          await tx.transaction(deepest => insert(deepest, -2));
          await insert(inner, null);
        }),
        insert(tx, 2),
        tx.transaction(inner => insert(inner, 3)),
      ]),
    );
    expect(results.map(one => one.status === 'fulfilled')).toEqual([true, false, true, true]);
    await db.transaction(async tx => {
      await insert(tx, 4);
      tx.transaction(inner => insert(inner, -3).then(() => insert(inner, null))).catch(() => {});
    });
    expect((await db.values('SELECT n FROM t ORDER BY n')).flat()).toEqual([1, 2, 3, 4]);
  });

  test.each([
    [
      'is rolled back',
      (db: SqlClient) => db.exec('ANALYZE; SELECT * FROM typo').catch(() => {}),
      'SELECT 1',
    ],
    ['follows it', async () => {}, 'ANALYZE'],
  ])('changes the same rows on all nodes if ANALYZE %s', async (_, before, after) => {
    const { cluster, db } = await memoryCluster();
    await db.exec(`CREATE TABLE jobs (id INTEGER PRIMARY KEY, a, b, worker);
      CREATE INDEX by_a ON jobs (a, worker); CREATE INDEX by_b ON jobs (b, id DESC);
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
      INSERT INTO jobs SELECT i, 1, i, NULL FROM n; ANALYZE`);
    await db.run('UPDATE jobs SET b = 1, a = iif(id < 10, 1, id)');
    await before(db);
    const claimed = await db.transaction(async tx => {
      const rows = await tx.all(
        'UPDATE jobs SET worker = 1 WHERE id = (SELECT id FROM jobs WHERE a = 1 AND b = 1 LIMIT 1) RETURNING id',
      );
      await tx.run(after);
      return rows;
    });
    for (const node of cluster.nodes)
      expect(await database(node).all('SELECT id FROM jobs WHERE worker')).toEqual(claimed);
  });

  test.each([
    ['declared', 'DEFERRABLE INITIALLY DEFERRED', 'SELECT 1'],
    ['set by a pragma', '', 'PRAGMA defer_foreign_keys = ON'],
  ])('checks deferred foreign keys at its end, if they are %s', async (_, clause, first) => {
    const cluster = await fileCluster({}, [1]);
    await cluster
      .db(1)
      .exec(`CREATE TABLE a (id INTEGER PRIMARY KEY); CREATE TABLE b (a REFERENCES a ${clause})`);
    await cluster.restart(1);
    const db = cluster.db(1);
    const outcomes = await Promise.allSettled([
      db.exec(`${first}; INSERT INTO b VALUES (1); INSERT INTO a VALUES (1)`),
      db.exec(`${first}; INSERT INTO b VALUES (2)`),
      db.run('INSERT INTO b VALUES (3)'),
      db.run('INSERT INTO a VALUES (2)'),
    ]);
    const failed = { reason: { message: 'FOREIGN KEY constraint failed', errcode: 787 } };
    expect(outcomes).toMatchObject([
      { status: 'fulfilled' },
      failed,
      failed,
      { status: 'fulfilled' },
    ]);
    expect(await db.values('SELECT a FROM b')).toEqual([[1]]);
  });

  test('rebuilds a table with foreign keys off between other writes, and checks them afterwards', async () => {
    const cluster = await fileCluster();
    const db = cluster.db(1);
    await db.exec(PARENTS);
    await cluster.stop(3);
    const add = () => db.run('INSERT INTO posts VALUES (1)');
    await Promise.all([add(), db.exec(REBUILD), add()]);
    await expect(db.exec('PRAGMA foreign_keys = OFF; DELETE FROM users')).rejects.toThrow(
      'rows of posts refer to missing rows of users',
    );
    await expect(db.run('INSERT INTO posts VALUES (9)')).rejects.toThrow('FOREIGN KEY');
    await db.exec(
      'INSERT INTO users (id) VALUES (2); INSERT INTO posts VALUES (2); DELETE FROM users WHERE id = 2',
    );
    // It gets all of these entries at once.
    await cluster.start(3);
    for (const id of [1, 2, 3])
      expect(await cluster.db(id).values('SELECT author FROM posts')).toEqual([[1], [1], [1]]);
  });

  test('has a size limit that spares its neighbours', async () => {
    const { db } = await memoryCluster(1);
    await db.exec('CREATE TABLE t (data)');
    const store = (bytes: number) => db.run('INSERT INTO t VALUES (?)', new Uint8Array(bytes));
    const ignoring = db.transaction(async tx => {
      for (let i = 0; i < 3; i++)
        await tx.run('INSERT INTO t VALUES (?)', '€'.repeat(1e6)).catch(() => {});
    });
    const outcomes = await Promise.allSettled([
      ignoring,
      store(1),
      store(5e6),
      store(7e6),
      store(5e6),
      store(5e6),
    ]);
    expect(outcomes.map(one => (one.status === 'rejected' ? one.reason.code : 'ok'))).toEqual([
      'TOO_LARGE',
      'ok',
      'ok',
      'TOO_LARGE',
      'ok',
      'ok',
    ]);
    expect(await db.values('SELECT count(*) FROM t')).toEqual([[4]]);
  });

  test('gets clear errors for what can never work', async () => {
    const { cluster, db } = await memoryCluster(1);
    await db.exec(ACCOUNTS);
    await expect(db.run('BEGIN')).rejects.toThrow('Use transaction(callback)');
    await expect(db.run('SAVEPOINT a')).rejects.toThrow('Use transaction(callback)');
    await expect(db.run('PRAGMA foreign_keys = OFF')).rejects.toThrow('lasts for one transaction');
    await expect(db.run('PRAGMA writable_schema = ON')).rejects.toThrow('the node sets up SQLite');
    await expect(db.get('SELECT last_insert_rowid()')).rejects.toThrow('only within a transaction');
    await expect(db.run('SELECT 1; DELETE FROM accounts')).rejects.toThrow('takes one statement');
    await expect(db.run("INSERT OR ROLLBACK INTO accounts VALUES ('a', 1)")).rejects.toThrow(
      'use ABORT',
    );
    await expect(db.run('CREATE INDEX i ON accounts (date(id))')).rejects.toThrow('in an index');
    await expect(db.run('SELECT ?', new Date() as never)).rejects.toThrow('one is Date');
    await expect(db.transaction(() => {}, { hold: 1 } as never)).rejects.toThrow(
      'Did you mean holdMs?',
    );
    await expect(cluster.node(1).propose({} as never)).rejects.toThrow('no commands to propose');
    expect(() => cluster.node(1).changes()).toThrow('no commands for changes()');
    const leaked = await db.transaction(tx => ({ tx }));
    await expect(leaked.tx.run('DELETE FROM accounts')).rejects.toThrow('has ended');
    await db.exec('PRAGMA foreign_keys = ON; PRAGMA user_version = 4');
    expect(await db.get('PRAGMA user_version')).toEqual({ user_version: 4 });
  });
});

describe('transactions together', { timeout: 180_000 }, () => {
  test('lose no update and run once each, from callers on all nodes', async () => {
    const cluster = await fileCluster();
    await cluster.db(1).exec(ACCOUNTS);
    let runs = 0;
    const results = await Promise.all(
      Array.from({ length: 90 }, (_, i) =>
        cluster.db(1 + (i % 3)).transaction(async tx => {
          runs += 1;
          if (i % 10 === 0) await new Promise(setImmediate);
          return transfer(tx);
        }),
      ),
    );
    expect([runs, new Set(results).size]).toEqual([90, 90]);
    for (const id of [1, 2, 3]) expect(await balancesIn(cluster.db(id))).toEqual([10, 190]);
  });

  test('apply a key once: in one batch, on another node and after a restart', async () => {
    const cluster = await fileCluster();
    await cluster.db(1).exec(ACCOUNTS);
    const pay = (id: number, amount: number, key = 'k') =>
      cluster.db(id).transaction(tx => transfer(tx, amount), { key, request: { amount } });
    await expect(pay(1, 500)).rejects.toThrow('CHECK constraint failed');
    expect(await Promise.all([pay(1, 5), pay(1, 5), pay(2, 5)])).toEqual([95, 95, 95]);
    await cluster.stop();
    await cluster.startAll();
    expect(await pay(3, 5)).toBe(95);
    await expect(pay(3, 6)).rejects.toMatchObject({ code: 'KEY_REUSED' });
    const ask = (request: object, answer: string) =>
      cluster.db(1).transaction(() => answer, { key: 'a', request });
    await ask({ a: [{ x: 1, y: 2n }], b: 2 }, 'first');
    expect(await ask({ b: 2, a: [{ y: 2n, x: 1 }] }, 'second')).toBe('first');
    const unstorable = cluster
      .db(1)
      .transaction(async tx => ({ a: await transfer(tx), tx }), { key: 'other' });
    await expect(unstorable).rejects.toMatchObject({
      code: 'INVALID_RESULT',
      outcome: 'not-applied',
    });
    expect(await balancesIn(cluster.db(2))).toEqual([95, 105]);
  });

  test('hide an open one from reads, reports, backups and comparisons, which do not wait for it', async () => {
    const cluster = await fileCluster({ compareMs: 50, snapshotCount: 5 });
    const node = cluster.sql(1);
    const db = cluster.db(1);
    await db.exec(ACCOUNTS);
    const result = await db.transaction(
      async tx => {
        await transfer(tx);
        expect(await balancesIn(db)).toEqual([100, 100]);
        expect(await balancesIn(reports(node))).toEqual([100, 100]);
        await (await node.lock('a')).release();
        for (let i = 0; i < 10; i++) await node.map('m').set('k', i);
        for await (const _ of await node.backup());
        await transfer(tx);
        await until('a pass is over', () => node.metrics().statePassSeconds > 0, 50_000);
        return transfer(tx);
      },
      { holdMs: 60_000 },
    );
    expect(result).toBe(97);
    for (const id of [1, 2, 3]) expect(await balancesIn(cluster.db(id))).toEqual([97, 103]);
    expect(node.health().problems.map(({ name }) => name)).not.toContain('STATE_DIFFERS');
  });

  test('refuse a write through the outer database, and let a read there see the earlier ones', async () => {
    const { db } = await memoryCluster();
    await db.exec(ACCOUNTS);
    const careless = db.transaction(async () => {
      await expect(db.run('DELETE FROM accounts')).rejects.toThrow("Use the callback's argument");
      return balancesIn(db);
    });
    const [, seen] = await Promise.all([
      db.transaction(transfer),
      db.transaction(() => balancesIn(db)),
      careless,
    ]);
    expect(seen).toEqual([99, 101]);
  });

  test('commit statements that the callback has not awaited, in order', async () => {
    const { db } = await memoryCluster(1);
    await db.exec('CREATE TABLE t (n)');
    await db.transaction(tx => {
      void tx.run('PRAGMA foreign_keys = OFF');
      for (const n of [1, 2, 3]) void tx.run('INSERT INTO t VALUES (?)', n);
    });
    expect((await db.values('SELECT n FROM t')).flat()).toEqual([1, 2, 3]);
  });

  test('let a callback wait for an earlier transaction of its batch', async () => {
    await using cluster = await virtualCluster();
    const first = cluster.db(1).transaction(transfer);
    const second = cluster
      .db(1)
      .transaction(async tx => [await transfer(tx), await first, await transfer(tx)]);
    expect(await cluster.run(second)).toEqual([98, 99, 97]);
  });

  test('abort and name a callback that holds the lock for five seconds', async () => {
    await using cluster = await virtualCluster();
    const stuck = cluster.db(1).transaction(async tx => {
      await tx.run("UPDATE accounts SET balance = 0 WHERE id = 'a'");
      await gate().opened;
    });
    stuck.catch(() => {});
    await cluster.tick(500);
    expect(await cluster.run(cluster.db(2).transaction(transfer))).toBe(99);
    await expect(stuck).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-applied' });
    expect(cluster.log.join()).toMatch(
      /transactions\.test\.ts.*SET balance = \? WHERE id = '\.\.\.'.*5000 ms/,
    );
  });

  test('end at their signal, while they wait and while they run', async () => {
    await using cluster = await virtualCluster();
    const abort = new AbortController();
    const start = () =>
      cluster
        .db(1)
        .transaction(tx => transfer(tx).then(() => gate().opened), { signal: abort.signal });
    const both = Promise.allSettled([start(), start()]);
    await cluster.tick(500);
    abort.abort();
    const aborted = { reason: { code: 'ABORTED', outcome: 'not-applied' } };
    expect(await both).toMatchObject([aborted, aborted]);
    expect(await cluster.run(cluster.db(1).transaction(transfer))).toBe(99);
  });

  test.each(['the leader', 'a follower'])(
    'go on within 4 s when the holder dies, and is %s',
    async role => {
      await using cluster = await virtualCluster();
      const leader = (await cluster.leader()).id;
      const holder = role === 'the leader' ? leader : (leader % 3) + 1;
      cluster
        .db(holder)
        .transaction(tx => transfer(tx).then(() => gate().opened))
        .catch(() => {});
      await cluster.tick(500);
      const from = cluster.now.getTime();
      await cluster.crash(holder);
      expect(await cluster.run(cluster.db((holder % 3) + 1).transaction(transfer))).toBe(99);
      expect(cluster.now.getTime() - from).toBeLessThan(4000);
    },
  );

  test.each([0, 2])(
    "go on when a dead holder's announced hold has ended, after %i writes that timed out",
    async attempts => {
      await using cluster = await virtualCluster();
      cluster
        .db(1)
        .transaction(() => gate().opened, { holdMs: 60_000 })
        .catch(() => {});
      await cluster.tick(500);
      const from = cluster.now.getTime();
      await cluster.crash(1);
      for (let i = 0; i < attempts; i++) {
        await expect(cluster.run(cluster.db(2).transaction(transfer))).rejects.toThrow('LOCK_HELD');
        await cluster.tick(500);
      }
      await cluster.tick(from + 60_000 - cluster.now.getTime());
      expect(await cluster.run(cluster.db(2).transaction(transfer))).toBe(99);
    },
  );

  test('wait for an announced hold, show that in the verdict, and go on when its node restarts', async () => {
    await using cluster = await virtualCluster();
    cluster
      .db(1)
      .transaction(() => gate().opened, { holdMs: 60_000 })
      .catch(() => {});
    await cluster.tick(500);
    await cluster.crash(1);
    const waiting = cluster.db(2).transaction(transfer);
    waiting.catch(() => {});
    await cluster.tick(9000);
    expect(
      cluster
        .node(2)
        .health()
        .problems.map(({ name }) => name),
    ).toContain('WRITE_LOCK_HELD');
    await expect(cluster.run(waiting)).rejects.toThrow(
      /LOCK_HELD.*node 1, which has announced a hold of up to 60000 ms/,
    );
    await cluster.restart(1);
    expect(await cluster.run(cluster.db(2).transaction(transfer))).toBe(99);
  });

  test('give a holder that is cut off neither its result nor its refusal', async () => {
    await using cluster = await virtualCluster();
    const { open, opened } = gate();
    const stale = cluster.db(1).transaction(tx => opened.then(() => balancesIn(tx)));
    stale.catch(() => {});
    await cluster.tick(100);
    cluster.partition([2, 3]);
    await cluster.run(cluster.db(2).transaction(transfer));
    open();
    cluster.heal();
    await expect(cluster.run(stale)).rejects.toMatchObject({ outcome: 'not-applied' });
  });

  test('finish when their node closes, which hands the lock on', async () => {
    await using cluster = await virtualCluster();
    const db = cluster.db(1);
    const accepted = Promise.all([db.transaction(transfer), db.transaction(transfer)]);
    await cluster.run(cluster.node(1).close());
    expect(await accepted).toEqual([99, 98]);
    await expect(db.transaction(transfer)).rejects.toMatchObject({ code: 'STOPPED' });
    expect(await cluster.run(cluster.db(2).transaction(transfer))).toBe(97);
  });
});

describe('a node of sqliteDatabase()', { timeout: 180_000 }, () => {
  test('never drops a transaction that it cannot repeat', async () => {
    const cluster = await fileCluster();
    await cluster.db(1).exec(ACCOUNTS);
    await balancesIn(cluster.db(3));
    await cluster.stop(3);
    const file = new (sqlite().DatabaseSync)(cluster.file(3));
    file.exec("DELETE FROM accounts WHERE id = 'b'");
    file.close();
    await cluster.start(3);
    await cluster.stop(2);
    expect(await cluster.db(1).transaction(transfer)).toBe(99);
    await until('it has stalled', () =>
      /^3 .*can't repeat the transaction.*changes 0 rows.*but changes 1 rows/m.test(
        cluster.log.join('\n'),
      ),
    );
    // The quorum needs it, so it fetches the state.
    await until(
      'it serves',
      async () => (await balancesIn(cluster.db(3)).catch(() => [])).join() === '99,101',
    );
  });

  test('refuses the data of sqliteMachine(), and the other way round', async () => {
    const cluster = await fileCluster({}, [1]);
    await cluster.db(1).exec('CREATE TABLE t (n)');
    await cluster.stop();
    cluster.machine = bank;
    await expect(cluster.start(1)).rejects.toThrow('belongs to sqliteDatabase()');
    const other = new DatabaseCluster({}, [1]);
    other.machine = bank;
    await other.startAll();
    expect(() => other.db(1)).toThrow('machine: sqliteDatabase()');
    await other.stop();
    other.machine = () => sqliteDatabase();
    await expect(other.start(1)).rejects.toThrow('export the database and import it');
  });

  test('ends an endless report at its timeout, and goes on meanwhile', async () => {
    const cluster = await fileCluster({}, [1]);
    const node = cluster.sql(1);
    const db = cluster.db(1);
    await db.exec(ACCOUNTS);
    const endless = Array.from({ length: 3 }, () =>
      reports(node, { timeoutMs: 1500 })
        .get(ENDLESS)
        .catch(({ code }) => code),
    );
    expect(await db.transaction(transfer)).toBe(99);
    expect(await Promise.all(endless)).toEqual(['TIMEOUT', 'TIMEOUT', 'TIMEOUT']);
    const many =
      'WITH s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s LIMIT 1234) SELECT n, ? AS big FROM s';
    expect(await reports(node).all(many, 2n ** 60n)).toEqual(await db.all(many, 2n ** 60n));
    await expect(reports(node).run('DELETE FROM accounts')).rejects.toThrow('only read');
    await expect(reports(node).all('SELECT * FROM _kontiki')).rejects.toThrow(
      'belongs to the node',
    );
    await expect(reports(node).all("SELECT json('{')")).rejects.toThrow('malformed JSON');
    const running = reports(node)
      .get(ENDLESS)
      .catch(({ code }) => code);
    await balancesIn(db);
    await cluster.stop();
    expect(await running).toBe('STOPPED');
  });
});
