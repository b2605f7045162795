// A retry whose result the full table of keys has dropped is never applied again.

import { expect, test } from 'vitest';
import { database, sqliteDatabase, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import { testCluster } from '../../../src/verify/testing/index.ts';

const SPENT = { code: 'KEY_REUSED', outcome: 'unknown' };
const TABLE = 'CREATE TABLE payments (id)';
const COUNT = 'SELECT count(*) AS n FROM payments';
/** 34 of these exceed the table's limit of bytes. */
const RECEIPT = 'x'.repeat(1_000_000);
const KEYS = Array.from({ length: 35 }, (_, i) => `key-${i}`);

test('a named command, also after a restart', async () => {
  const machine = () =>
    sqliteMachine({
      migrations: [TABLE],
      commands: { pay: db => db.prepare('INSERT INTO payments VALUES (1)').run() && RECEIPT },
    });
  await using cluster = await testCluster(1, { machine });
  const pay = (key: string) => cluster.run(cluster.node(1).propose({ type: 'pay' }, { key }));
  for (const key of KEYS) await pay(key);
  await expect(pay(KEYS[0]!)).rejects.toMatchObject(SPENT);
  await cluster.crash(1);
  await cluster.restart(1);
  await expect(pay(KEYS[0]!)).rejects.toMatchObject(SPENT);
  expect(await cluster.read(({ db }) => db.prepare(COUNT).get())).toEqual({ n: KEYS.length });
});

test('a transaction, also after a restart', async () => {
  await using cluster = await testCluster(1, { machine: () => sqliteDatabase() });
  const db = () => database(cluster.node(1));
  await cluster.run(db().exec(TABLE));
  const receipt = RECEIPT.slice(0, 60_000);
  const keys = Array.from({ length: 570 }, (_, i) => `key-${i}`);
  const pay = (key: string) =>
    db().transaction(async tx => (await tx.run('INSERT INTO payments VALUES (1)')) && receipt, {
      key,
    });
  await cluster.run(Promise.all(keys.map(pay)));
  await cluster.crash(1);
  await cluster.restart(1);
  await expect(cluster.run(pay(keys[0]!))).rejects.toMatchObject(SPENT);
  expect(await cluster.run(db().get(COUNT))).toEqual({ n: keys.length });
});
