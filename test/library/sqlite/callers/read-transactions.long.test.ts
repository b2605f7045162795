// Read transactions on files, beside writers.

import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { libsqlClient } from '../../../../src/library/sqlite/index.ts';
import { until } from '../../../support/process-wait.ts';
import { fileCluster } from '../database.ts';

const ALL = 'SELECT * FROM t';

async function setUp(ids = [1], options = {}) {
  const cluster = await fileCluster(options, ids);
  const leader = (await cluster.leader()).id;
  const db = cluster.db(leader);
  const node = cluster.sql((leader % ids.length) + 1);
  await db.run('CREATE TABLE t AS SELECT 1 AS n');
  return { cluster, db, node, client: libsqlClient(node, { holdMs: 100_000 }) };
}

describe('a read transaction', { timeout: 120_000 }, () => {
  test('a read transaction keeps its rows while others write, and sees no draft', async () => {
    const { db, node, client } = await setUp();
    const writer = await libsqlClient(node, { holdMs: 100_000 }).transaction();
    await writer.execute('UPDATE t SET n = 2');
    const tx = await client.transaction('read');
    await writer.commit();
    await db.run('DROP TABLE t');
    await expect(tx.execute('DELETE FROM t')).rejects.toMatchObject({ code: 'SQLITE_READONLY' });
    expect((await tx.batch(['SAVEPOINT a', 'ROLLBACK TO a', ALL]))[2]!.rows).toEqual([{ n: 1 }]);
    await tx.commit();
    await expect(client.batch([ALL], 'read')).rejects.toThrow('no such table');
  });

  test('a read transaction has a write that was called with it and before it, and no later one', async () => {
    const { client } = await setUp();
    const add = () => client.batch(['UPDATE t SET n = n + 1']);
    const [, [seen]] = await Promise.all([add(), client.batch([ALL], 'read'), add()]);
    expect(seen!.rows).toEqual([{ n: 2 }]);
  });

  // Its rows would otherwise stay in a cache that the write has just cleared.
  test('a read transaction that is slow arrives before a write that it has missed', async () => {
    const { client } = await setUp();
    const slow =
      'WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n LIMIT 100000) SELECT count(*) FROM n';
    const read = client.batch([ALL, ...Array(40).fill(slow)], 'read');
    const write = client.batch(['UPDATE t SET n = 2']);
    expect(await Promise.race([read, write])).toBe(await read);
    await write;
  });

  test('a read transaction takes the lock if 16 are open, and ends with its time or its node', async () => {
    const { cluster, db, node, client } = await setUp();
    const brief = await libsqlClient(node, { holdMs: 20 }).transaction('read');
    const loop = async () => {
      for (;;) await brief.execute(ALL);
    };
    await expect(loop()).rejects.toMatchObject({ code: 'TIMEOUT' });
    const open = await Promise.all(Array.from({ length: 16 }, () => client.transaction('read')));
    await db.run('UPDATE t SET n = 2');
    const last = await client.transaction('read');
    await expect(db.transaction(() => {}, { timeoutMs: 100 })).rejects.toMatchObject({
      code: 'LOCK_HELD',
    });
    await last.commit();
    await cluster.stop();
    await expect(open[0]!.execute(ALL)).rejects.toMatchObject({ code: 'STOPPED' });
    client.close();
  });

  test('a read transaction gets no snapshot until a large WAL has begun again', async () => {
    const { cluster, db, node, client } = await setUp();
    const takesLock = async () => {
      const before = node.inspector.appliedIndex();
      await client.batch([ALL], 'read');
      return node.inspector.appliedIndex() >= before + 2;
    };
    const tx = await client.transaction('read');
    await db.run('CREATE TABLE large AS SELECT zeroblob(52000000)');
    expect(await takesLock()).toBe(true);
    await tx.commit();
    await until('snapshots return', async () => !(await takesLock()));
    await until('the WAL is small', () => statSync(`${cluster.file(1)}-wal`).size < 40e6);
  });

  test("never mixes two states while the schema changes and the leader's copy arrives", async () => {
    const { cluster, db, node, client } = await setUp([1, 2, 3], {
      snapshotCount: 20,
      trailingEntries: 2,
      electionMs: 3000,
    });
    let acknowledged = 1;
    const reader = async (tx: Awaited<ReturnType<typeof client.transaction>>) => {
      const { rows } = await tx.execute(ALL);
      const repeat = async () => {
        for (; ; await sleep(5)) expect((await tx.execute(ALL)).rows).toEqual(rows);
      };
      await expect(repeat()).rejects.toMatchObject({ code: 'LOCK_LOST' });
      await tx.rollback();
      const [next] = await client.batch([ALL], 'read');
      expect([next!.rows[0]![0], next!.columns.length]).toEqual([acknowledged, acknowledged]);
    };
    const widen = async () => {
      await db.exec(`ALTER TABLE t ADD c${acknowledged}; UPDATE t SET n = n + 1`);
      acknowledged += 1;
    };
    const readers: Promise<void>[] = [];
    for (; readers.length < 6; await widen())
      readers.push(reader(await client.transaction('read')));
    cluster.network.isolate(node.id);
    const leader = await cluster.leader();
    const missed = leader.report().raft.last.index + 1;
    while (leader.report().raft.compacted.index < missed) await widen().then(() => sleep(30));
    cluster.network.healAll();
    await Promise.all(readers);
  });
});
