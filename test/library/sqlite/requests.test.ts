// The round trips of a web request: reads in a request scope, and the log entries of single statements.

import { describe, expect, test, vi } from 'vitest';
import { TransactionTable } from '../../../src/library/node/tables/transaction-table.ts';
import { database, withRequest } from '../../../src/library/sqlite/index.ts';
import { memoryCluster } from './database.ts';

async function setUp() {
  // Without leases, only the scope saves a barrier.
  const { cluster, log } = await memoryCluster(3, { leaseReads: false });
  const dbs = cluster.nodes.map(node => database(node));
  for (const db of dbs) await db.run('CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, a)');
  const node = cluster.nodes.find(one => !one.isLeader)!;
  const db = database(node);
  const count = async () => (await db.values('SELECT count(*) FROM t'))[0]![0];
  return { cluster, log, dbs, node, db, count, barriers: vi.spyOn(node, 'read').mock.calls };
}

describe('a request scope', () => {
  /** The scopes' time stands at `time.now`, so that a slow machine ends none. */
  async function withTime() {
    const parts = await setUp();
    const time = { now: 0 };
    for (const { inspector } of parts.cluster.nodes)
      Object.assign(inspector, { clock: { now: () => time.now } });
    return { ...parts, time };
  }

  test('has one barrier, and sees earlier writes and its own', async () => {
    const { cluster, node, db, count, barriers } = await withTime();
    await database(cluster.nodes.find(one => one !== node)!).run('INSERT INTO t VALUES (1, 1)');
    await withRequest(node, async () => {
      expect([await count(), await count()]).toEqual([1, 1]);
      await db.run('INSERT INTO t VALUES (2, 2)');
      await db.transaction(tx => tx.run('INSERT INTO t VALUES (3, 3)'));
      expect(await count()).toBe(3);
    });
    expect(barriers).toHaveLength(1);
    await count();
    await withRequest(node, count);
    expect(barriers).toHaveLength(3);
  });

  test.each(['a second later', 'under a lock', 'in a job', 'in a transaction'] as const)(
    'reads linearizably %s',
    async when => {
      const { node, db, count, barriers, time, log } = await withTime();
      const twice = () => count().then(count);
      await withRequest(node, async () => {
        await count();
        if (when === 'a second later') time.now = 1000;
        if (when === 'under a lock') await node.lock('l');
        if (when === 'in a job')
          await new Promise(done => node.schedule('job', '* * * * * *', () => twice().then(done)));
        else await (when === 'in a transaction' ? db.transaction(twice) : twice());
      });
      expect(barriers).toHaveLength(3);
      expect(log.filter(line => line.includes('outer database'))).toHaveLength(
        Number(when === 'in a transaction'),
      );
    },
  );

  test('lets the event loop turn during a loop of reads', async () => {
    const { node, count, time } = await withTime();
    await withRequest(node, async () => {
      await count();
      let hasTurned = false;
      setImmediate(() => (hasTurned = true));
      for (; !hasTurned; time.now++) await count();
    });
    expect(time.now).toBeLessThan(30);
  });

  test.each(['another wait', 'a newer request'])('has one more barrier after %s', async what => {
    const { node, count, barriers } = await withTime();
    await withRequest(node, async () => {
      await count();
      await (what === 'another wait' ? new Promise(setImmediate) : withRequest(node, () => {}));
      await count();
      await new Promise(process.nextTick);
      await count();
    });
    expect(barriers).toHaveLength(2);
  });

  test('works on a devCluster(), also when its node dies', async () => {
    const { cluster } = await withTime();
    const read = () => database(cluster).all('SELECT * FROM t');
    const barriers = vi.spyOn(cluster, 'read').mock.calls;
    await withRequest(cluster, () => read().then(read));
    expect(barriers).toHaveLength(1);
    const moved = withRequest(cluster, () => read().then(read));
    await cluster.kill(cluster.pickNode());
    expect(await moved).toEqual([]);
  });

  test('does not serve the reads of another database', async () => {
    const { node, count } = await setUp();
    const other = await memoryCluster(1);
    await other.db.run("CREATE TABLE t AS SELECT 'other'");
    const read = () => database(other.cluster.node(1)).values('SELECT * FROM t');
    expect(await withRequest(node, () => count().then(read))).toEqual([['other']]);
  });

  test('refuses a database', async () => {
    const { db, count } = await setUp();
    expect(() => withRequest(db as never, count)).toThrow('needs a node');
  });
});

describe('single statements', () => {
  test('take one entry each, on whichever node', async () => {
    const { dbs } = await setUp();
    const applied = vi.spyOn(TransactionTable.prototype, 'apply').mock.calls;
    const catchUp = () => Promise.all(dbs.map(db => db.get('SELECT 1')));
    await catchUp();
    applied.length = 0;
    for (const i of [0, 1, 1, 2, 0, 0]) {
      await dbs[i]!.run('INSERT INTO t (a) VALUES (1)');
      await catchUp();
    }
    expect(new Set(applied.map(([, index]) => index)).size).toBe(6);
  });

  test('that collide are applied once, in the order of each node, with their final results', async () => {
    const { dbs, db } = await setUp();
    await Promise.all(dbs.map(one => one.get('SELECT 1')));
    const calls: Promise<unknown[][]>[][] = dbs.map(() => []);
    for (let n = 0; n < 4; n++) {
      for (const [i, one] of dbs.entries())
        calls[i]!.push(one.values('INSERT INTO t (a) VALUES (?) RETURNING id', i));
      await new Promise(setImmediate);
    }
    for (const [i, own] of calls.entries())
      expect((await Promise.all(own)).flat()).toEqual(
        await db.values('SELECT id FROM t WHERE a = ? ORDER BY id', i),
      );
  });
});
