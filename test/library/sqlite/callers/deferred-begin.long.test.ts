// The option deferredBegin, in virtual time.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import {
  database,
  type LibsqlClient,
  sqlite3Driver,
  withMigrationLock,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { connectionClient } from '../connection-client.ts';
import { virtualCluster } from '../virtual-cluster.ts';

const BALANCE = 'SELECT balance FROM accounts WHERE id = 1';
const DEPOSIT = 'UPDATE accounts SET balance = balance + 1 WHERE id = 1';
const LOG = "INSERT INTO log VALUES ('written')";

async function open(options: object = { deferredBegin: true }) {
  const { clock, cluster, run } = await virtualCluster(1);
  const node = cluster.node(1);
  const other = database(cluster.node(2));
  await run(
    other.exec(`CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance); CREATE TABLE log (text);
      INSERT INTO accounts VALUES (1, 10), (2, 20)`),
  );
  const client = connectionClient(node, options);
  const send = (sql: string, on: Pick<LibsqlClient, 'execute'> = client) => run(on.execute(sql));
  /** Whether another node's write has to wait, as it does for the write lock. */
  const blocksOthers = async (): Promise<boolean> => {
    let isDone = false;
    void other.run('UPDATE accounts SET balance = balance WHERE id = 2').then(
      () => (isDone = true),
      () => {},
    );
    await clock.advance(500);
    return !isDone;
  };
  const logged = async () => (await run(other.values('SELECT * FROM log'))).flat();
  return { clock, cluster, node, run, other, client, send, blocksOthers, logged };
}

describe('deferredBegin', () => {
  test.each([
    ['BEGIN', false],
    ['BEGIN DEFERRED TRANSACTION', false],
    ['BEGIN IMMEDIATE', true],
    ['BEGIN EXCLUSIVE', true],
    ['SAVEPOINT a', true],
  ])('%s takes the write lock at once: %s', async (begin, takesLock) => {
    const { send, blocksOthers } = await open();
    await send(begin);
    expect(await blocksOthers()).toBe(takesLock);
  });

  test.each([
    ['deferred', false],
    ['write', true],
  ] as const)("transaction('%s') takes the write lock at once: %s", async (mode, takesLock) => {
    const { run, client, blocksOthers } = await open();
    await run(client.transaction(mode));
    expect(await blocksOthers()).toBe(takesLock);
  });

  test.each([
    [{}, undefined, true],
    [{}, true, false],
    [{ deferredBegin: true }, false, true],
  ])(
    'a driver with %j, in a request with %s, takes the lock: %s',
    async (options, deferredBegin, takesLock) => {
      const { node, send, blocksOthers } = await open(options);
      await withRequest(node, () => withRequest(node, () => send('BEGIN')), { deferredBegin });
      expect(await blocksOthers()).toBe(takesLock);
    },
  );

  test('a transaction sees the writes before its BEGIN, and none after it', async () => {
    const { run, other, send } = await open();
    await run(other.run(DEPOSIT));
    await send('BEGIN');
    await run(other.run(DEPOSIT));
    expect((await send(BALANCE)).rows).toEqual([{ balance: 11 }]);
  });

  test('the first write takes the lock, and commits although other rows have changed', async () => {
    const { run, other, send, blocksOthers, logged } = await open();
    for (const sql of ['BEGIN', BALANCE]) await send(sql);
    await run(other.run('DELETE FROM accounts WHERE id = 2'));
    await send(LOG);
    expect(await blocksOthers()).toBe(true);
    await send('COMMIT');
    expect(await logged()).toEqual(['written']);
  });

  test.each([
    ['a value', BALANCE, DEPOSIT],
    ['the type of a value', BALANCE, 'UPDATE accounts SET balance = 10.0'],
    [
      'the border between two texts',
      "SELECT iif(balance = 10, 'a', 'ab'), iif(balance = 10, 'bc', 'c') FROM accounts",
      DEPOSIT,
    ],
    ['bytes', 'SELECT CAST(balance AS BLOB) FROM accounts', DEPOSIT],
    ['a missing row', 'SELECT * FROM accounts WHERE id = 3', 'INSERT INTO accounts VALUES (3, 0)'],
    ['the columns of no rows', 'SELECT * FROM log', 'ALTER TABLE log RENAME text TO line'],
    ['an error', 'SELECT * FROM later', 'CREATE TABLE later (a)'],
  ])('the first write fails with SQLITE_BUSY if %s has changed', async (_, read, change) => {
    const { run, other, send } = await open();
    await send('BEGIN');
    await send(read).catch(() => {});
    await run(other.run(change));
    await expect(send(LOG)).rejects.toMatchObject({ code: 'SQLITE_BUSY' });
  });

  test('after SQLITE_BUSY the lock is free, and every statement fails until ROLLBACK', async () => {
    const { run, other, send, blocksOthers, logged } = await open();
    for (const sql of ['BEGIN', 'SAVEPOINT a', BALANCE]) await send(sql);
    await run(other.run(DEPOSIT));
    for (const sql of [LOG, LOG, BALANCE, 'ROLLBACK TO a', 'COMMIT', LOG])
      await expect(send(sql), sql).rejects.toMatchObject({ code: 'SQLITE_BUSY' });
    expect(await blocksOthers()).toBe(false);
    await send('ROLLBACK');
    expect(await logged()).toEqual([]);
    expect((await send(BALANCE)).rows).toEqual([{ balance: 11 }]);
  });

  test('statements of sqlite3Driver() that were sent behind a conflict are not committed alone', async () => {
    const { node, run, other, logged } = await open();
    const connection = new (sqlite3Driver(node, { deferredBegin: true }).Database)('app.db');
    const send = (sql: string) => new Promise<unknown>(done => connection.all(sql, done));
    await run(Promise.all(['BEGIN', BALANCE].map(send)));
    await run(other.run(DEPOSIT));
    const errors = await run(Promise.all([LOG, LOG, 'COMMIT'].map(send)));
    for (const error of errors) expect(error).toMatchObject({ code: 'SQLITE_BUSY', errno: 5 });
    expect(await logged()).toEqual([]);
  });

  test('savepoints and deferred keys from before the first write still hold after it', async () => {
    const { run, other, send, logged } = await open();
    await run(other.run('CREATE TABLE cards (account REFERENCES accounts)'));
    const texts = ['BEGIN', 'PRAGMA defer_foreign_keys = ON', 'SAVEPOINT a', LOG, 'ROLLBACK TO a'];
    const orphanFirst = ['INSERT INTO cards VALUES (3)', 'INSERT INTO accounts VALUES (3, 0)'];
    for (const sql of [...texts, ...orphanFirst, 'COMMIT']) await send(sql);
    expect(await logged()).toEqual([]);
  });

  test('a first write that does not get the lock ends the transaction', async () => {
    const { clock, run, other, send, logged } = await open();
    await send('BEGIN');
    const holder = other.transaction(() => pause(clock, 12_000), { holdMs: 60_000 });
    await clock.advance(100);
    await expect(send(LOG)).rejects.toMatchObject({ code: 'LOCK_HELD' });
    await run(holder);
    await expect(send(LOG)).rejects.toMatchObject({ code: 'LOCK_HELD' });
    await send('ROLLBACK');
    expect(await logged()).toEqual([]);
  });

  test('a snapshot ends after 5 seconds, and its transaction can then not write', async () => {
    const { clock, send } = await open();
    await send('BEGIN');
    await clock.advance(5001);
    await expect(send(LOG)).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test('with extendHold, a snapshot lasts for as long as statements follow each other', async () => {
    const { clock, run, client, send } = await open({ deferredBegin: true, extendHold: true });
    const tx = await run(client.transaction('deferred'));
    for (let seconds = 4; seconds < 60; seconds += 4) {
      await clock.advance(4000);
      await send(BALANCE, tx);
    }
    await clock.advance(4001);
    await expect(send(BALANCE, tx)).rejects.toThrow('60000 ms');
  });

  test('a BEGIN within withMigrationLock() sees its own migration, and has no conflict', async () => {
    const { node, run, client, logged } = await open();
    const migrate = async () => {
      for (const sql of [DEPOSIT, 'BEGIN', BALANCE, LOG, 'COMMIT']) await client.execute(sql);
    };
    await run(withMigrationLock(node, migrate));
    expect(await logged()).toEqual(['written']);
  });

  test.each([
    [{ deferredBegin: 'true' }, 'true or false'],
    [{ extendHold: 1 }, 'true or false'],
    [{ extendHold: true, holdMs: 9000 }, 'Pass one of them'],
  ])('the options %j are refused', async (options, text) => {
    await expect(open(options)).rejects.toThrow(text);
  });
});
