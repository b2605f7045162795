// The queue of the migration lock, in virtual time.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { database, withMigrationLock } from '../../../../src/library/sqlite/index.ts';
import { giveCrashHints } from '../../../support/crash-hints.ts';
import { freezableCluster } from '../freezable-cluster.ts';

const ADD = 'INSERT INTO t VALUES (1)';

async function open() {
  const cluster = await freezableCluster(() => 1);
  const { clock, replicas, run } = cluster;
  const nodeOf = (id: number) => replicas[id - 1]!.node;
  await run(database(nodeOf(1)).run('CREATE TABLE t (n)'));
  await run(withMigrationLock(nodeOf(1), () => {}, { release: 'v1' }));
  /** The migrator of a release that has migrated already. */
  const start = <T>(id: number, callback: () => Promise<T>, holdMs = 60_000) =>
    withMigrationLock(nodeOf(id), callback, { release: 'v1', holdMs });
  /** Resolves when a start has begun that never ends. */
  const hang = (id: number, holdMs?: number) =>
    run(
      new Promise<void>(begun => {
        start(id, () => new Promise(() => begun()), holdMs).catch(() => {});
      }),
    );
  const timeOf = async (call: Promise<unknown>): Promise<number> => {
    const from = clock.now();
    let to = from;
    await run(call.then(() => (to = clock.now())));
    return to - from;
  };
  const emptyStart = (id: number) => timeOf(start(id, async () => {}));
  return { ...cluster, nodeOf, start, hang, timeOf, emptyStart };
}

describe('a start that changes no schema', () => {
  test('delays no other writer beyond its own transactions', async () => {
    const { clock, nodeOf, run, start, timeOf } = await open();
    const db = database(nodeOf(1));
    const started = start(1, async () => {
      for (let i = 0; i < 50; i++) {
        await db.exec(`CREATE TABLE IF NOT EXISTS t (n); ${ADD}`);
        await pause(clock, 300);
      }
    });
    for (let i = 0; i < 100; i++) {
      await clock.advance(137);
      expect(await timeOf(database(nodeOf(2)).run(ADD))).toBeLessThan(100);
    }
    await run(started);
  });

  test('is not among the locks of the user', async () => {
    const { nodeOf, run, hang } = await open();
    await hang(1);
    expect(await run(nodeOf(2).locks.list())).toEqual([]);
    expect(nodeOf(1).metrics().locksHeld).toBe(0);
  });

  test.each([1, 2, 3])('frees the next start at once if its node %i crashes', async id => {
    giveCrashHints();
    const { crash, run, hang, emptyStart } = await open();
    await hang(id);
    const crashed = crash(id, 30_000);
    expect(await emptyStart((id % 3) + 1)).toBeLessThan(5000);
    await run(crashed);
  });

  test('frees the next start if its node restarts before the leader misses it', async () => {
    const { crash, run, hang, emptyStart, replicas } = await open();
    const id = replicas.findIndex(({ node }) => !node.isLeader) + 1;
    await hang(id);
    await run(crash(id, 0));
    expect(await emptyStart((id % 3) + 1)).toBeLessThan(5000);
  });

  test('writes nothing more after a freeze for longer than holdMs', async () => {
    const { replicas, nodeOf, run, start, emptyStart } = await open();
    const { clock } = replicas[0]!;
    let next!: Promise<number>;
    const frozen = async () => {
      clock.freeze(20_000);
      next = start(2, async () => clock.now());
      await pause(clock, 1);
      return database(nodeOf(1)).run(ADD);
    };
    const from = clock.now();
    await expect(run(start(1, frozen, 5000))).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect((await next) - from).toBeGreaterThan(5000);
    expect((await next) - from).toBeLessThan(12_000);
    expect(await run(database(nodeOf(2)).values('SELECT * FROM t'))).toEqual([]);
    expect(await emptyStart(1)).toBeLessThan(1000);
  });

  test('keeps the migration lock while a statement blocks its node for nearly holdMs', async () => {
    const { replicas, nodeOf, run, start } = await open();
    const { clock } = replicas[0]!;
    const db = database(nodeOf(1));
    const order: number[] = [];
    const slow = async () => {
      void start(2, async () => order.push(2));
      await pause(clock, 900);
      await db.transaction(async tx => {
        clock.freeze(9500);
        await pause(clock, 1);
        await tx.run(ADD);
      });
      await db.run(ADD);
      order.push(1);
    };
    await run(start(1, slow, 10_000).then(() => pause(clock, 1000)));
    expect(order).toEqual([1, 2]);
  });

  test('gives the migration lock up after holdMs without a transaction, if another start waits', async () => {
    const { clock, nodeOf, hang, emptyStart } = await open();
    await hang(1, 15_000);
    const problems = pause(clock, 8000).then(() => nodeOf(2).health().problems);
    const waitedMs = await emptyStart(2);
    expect(Math.round(waitedMs / 1000)).toBe(15);
    expect(await problems).toMatchObject([
      { name: 'WRITE_LOCK_HELD', detail: expect.stringContaining('until node 1 has ended') },
    ]);
  });
});

describe('withMigrationLock()', () => {
  test('without a name gives up behind one holder, and says which', async () => {
    const { nodeOf, run, hang } = await open();
    await hang(1);
    await expect(
      run(withMigrationLock(nodeOf(2), () => {}, { holdMs: 1000 })),
    ).rejects.toMatchObject({ code: 'LOCK_HELD', message: expect.stringContaining('node 1') });
  });

  test('without a name records nothing, so that a restart adds no write to the backups', async () => {
    const { nodeOf, run } = await open();
    await run(withMigrationLock(nodeOf(1), () => {}));
    const stored = () => nodeOf(1).map('kontiki/migrations').entries();
    expect(await run(withMigrationLock(nodeOf(1), stored))).toEqual([]);
  });

  test('is refused within a transaction, whose write lock the holder may need', async () => {
    const { nodeOf, run } = await open();
    const within = database(nodeOf(1)).transaction(() => withMigrationLock(nodeOf(1), () => {}));
    await expect(run(within)).rejects.toThrow('would wait for the transaction');
  });

  test('runs nested calls one after another, and ends their foreign_keys = OFF', async () => {
    const { clock, nodeOf, run } = await open();
    const steps: string[] = [];
    const nested = () =>
      withMigrationLock(nodeOf(1), async own => {
        steps.push('begins');
        await own.execute('PRAGMA foreign_keys = OFF');
        await pause(clock, 100);
        steps.push('ends');
      });
    const keys = withMigrationLock(nodeOf(1), async own => {
      await Promise.all([nested(), nested()]);
      return (await own.execute('PRAGMA foreign_keys')).rows[0]![0];
    });
    expect(await run(keys)).toBe(1);
    expect(steps).toEqual(['begins', 'ends', 'begins', 'ends']);
  });
});
