// Slow and large statements: how often they run, and where their memory and temporary files go.

import { ChildProcess } from 'node:child_process';
import { readdirSync, readlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../../src/library/sqlite/engine/connection.ts';
import { queryOf, runQuery } from '../../../src/library/sqlite/engine/query.ts';
import { UserStatement } from '../../../src/library/sqlite/engine/user-statement.ts';
import { database, reports } from '../../../src/library/sqlite/index.ts';
import type { BaseMachine } from '../../../src/library/sqlite/machine/base-machine.ts';
import type { OpenDatabase } from '../../../src/library/sqlite/machine/open-database.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { until } from '../../support/process-wait.ts';
import { fileCluster } from './database.ts';
import { virtualCluster } from './virtual-cluster.ts';

const rows = (count: number) =>
  `WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count}) SELECT printf('%01000d', i) AS a FROM n`;
const databaseOf = (machine: object): OpenDatabase => (machine as BaseMachine<never>).database;

/** Defines the SQL function probe() on the connection that writes. */
function defineProbe(machine: object, run: () => void): void {
  databaseOf(machine).storage.writer.native.function('probe', { varargs: true }, () => {
    run();
    return 1;
  });
}

/** The directories of a process's open temporary files of SQLite. */
function temporaryDirectories(pid: number): string[] {
  const targets = readdirSync(`/proc/${pid}/fd`).flatMap(fd => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return [];
    }
  });
  return [
    ...new Set(
      targets
        .filter(path => path.endsWith(' (deleted)') && /\/(etilqs_|#)/.test(path))
        .map(dirname),
    ),
  ];
}

/** Three nodes in virtual time, in which probe() calls `onProbe` with the id of its node. */
async function probedCluster(onProbe: (id: number) => void) {
  const { clock, cluster, run } = await virtualCluster(1);
  const db = (id: number) => database(cluster.node(id));
  await run(db(1).run('CREATE TABLE t (n)'));
  for (const node of cluster.nodes)
    await run(node.read(machine => defineProbe(machine, () => onProbe(node.id))));
  return { clock, cluster, db, run };
}

describe('a slow statement', { timeout: 180_000 }, () => {
  const SLOW = 'INSERT INTO t VALUES (probe())';

  test('runs twice with a hold, beside reads, backups, checkpoints and snapshots', async () => {
    const cluster = await fileCluster({ snapshotCount: 5, compareMs: 20 }, [1]);
    const node = cluster.sql(1);
    const db = cluster.db(1);
    const probe = vi.fn();
    await node.read(machine => defineProbe(machine, probe));
    // The timer would commit the earlier rows at a time that varies.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    await db.run('CREATE TABLE t AS SELECT zeroblob(20e6) AS n');
    await db.transaction(
      async tx => {
        await tx.run(SLOW);
        for (const client of [db, reports(node)])
          expect(await client.values('SELECT count(*) FROM t')).toEqual([[1]]);
        for await (const _ of await node.backup());
        for (let i = 0; i < 12; i++) await node.map('m').set('k', i);
        vi.advanceTimersByTime(300);
        expect(await tx.values('SELECT count(*) FROM t')).toEqual([[2]]);
      },
      { holdMs: 120_000 },
    );
    expect(probe).toHaveBeenCalledTimes(2);
  });

  // With `thread`, the flush for a snapshot may be on its way when the transaction begins.
  test('with a hold does not run again for a flush that has nothing to commit', async () => {
    const ranOn: number[] = [];
    const { cluster, db, run } = await probedCluster(id => ranOn.push(id));
    let opened: OpenDatabase;
    await run(cluster.node(1).read(machine => void (opened = databaseOf(machine))));
    await run(
      db(1).transaction(
        async tx => {
          await tx.run(SLOW);
          await opened.flush();
        },
        { holdMs: 60_000 },
      ),
    );
    expect(ranOn.filter(id => id === 1)).toHaveLength(2);
  });

  test('with a hold reaches the followers before the leader repeats it', async () => {
    const ranAt = new Map<number, number>();
    const { clock, cluster, db, run } = await probedCluster(id => ranAt.set(id, clock.now()));
    const { id } = await run(cluster.leader());
    await run(db(id).transaction(tx => tx.run(SLOW), { holdMs: 60_000 }));
    await clock.advance(500);
    // A message takes one millisecond.
    expect([...ranAt.values()].map(at => at - ranAt.get(id)!)).toEqual([0, 1, 1]);
  });

  test.each([SLOW, `${SLOW}; SELECT 1`])(
    'without a hold is tried again with one: %s',
    async sql => {
      let drafts = 0;
      const { clock, db, run } = await probedCluster(() => ++drafts <= 2 && clock.skip(6000));
      await run(Promise.all([db(1).exec(sql), db(1).run('INSERT INTO t VALUES (2)')]));
      expect(await run(db(2).values('SELECT n FROM t ORDER BY n'))).toEqual([[1], [2]]);
    },
  );

  test('is tried again after a takeover, but a callback is not', async () => {
    let cutOff = () => {};
    const { clock, cluster, db, run } = await probedCluster(() => cutOff());
    const leader = (await run(cluster.leader())).id;
    const holder = (leader % 3) + 1;
    cutOff = () => cluster.network.cut(holder, leader);
    const outcomes = Promise.allSettled([
      db(holder).transaction(tx => tx.run(SLOW)),
      db(holder).run(SLOW),
    ]);
    await clock.advance(100);
    cutOff = () => {};
    await run(db(leader).run('INSERT INTO t VALUES (2)'));
    cluster.network.healAll();
    expect(await run(outcomes)).toMatchObject([
      { reason: { code: 'LOCK_LOST' } },
      { value: { changes: 1 } },
    ]);
    expect(await run(db(leader).values('SELECT n FROM t'))).toEqual([[2], [1]]);
  });
});

describe('large statements', { timeout: 180_000 }, () => {
  test.each([
    ['texts', (i: number) => queryOf(`SELECT ${i} IN (${Array(20_000).fill(1)})`, [], 'none')],
    ['values', (i: number) => queryOf(`SELECT ${i}, length(?)`, [new Uint8Array(2e6)], 'none')],
  ])('leave the cache by the size of their %s', (_, queryAt) => {
    const connection = new Connection(new (sqlite().DatabaseSync)(':memory:'), true);
    onTestFinished(() => connection.close());
    const close = vi.spyOn(UserStatement.prototype, 'close');
    for (let i = 0; i < 30; i++) runQuery(connection, queryAt(i));
    expect(30 - close.mock.calls.length).toBe(8);
  });

  test.runIf(process.platform === 'linux')(
    'have their temporary files in the directory of each node',
    async () => {
      const cluster = await fileCluster({ electionMs: 3000 }, [1, 2]);
      const seen: Record<number, string[]> = {};
      for (const id of [1, 2])
        await cluster
          .sql(id)
          .read(machine =>
            defineProbe(machine, () =>
              Object.assign(seen, { [id]: temporaryDirectories(process.pid) }),
            ),
          );
      const sql = `CREATE TABLE t AS SELECT probe(count(DISTINCT a)) FROM (${rows(3000)})`;
      await cluster.db(1).transaction(tx => tx.run(sql), { holdMs: 60_000 });
      await cluster.db(2).get('SELECT 1');
      expect(seen).toEqual({ 1: [dirname(cluster.file(1))], 2: [dirname(cluster.file(2))] });

      const spawn = vi.spyOn(ChildProcess.prototype as ChildProcess & { spawn(): void }, 'spawn');
      const endless = `WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(DISTINCT printf('%01000d', i % 3000)) FROM n`;
      reports(cluster.sql(1))
        .get(endless)
        .catch(() => {});
      const { pid } = (await until(
        'the report runs',
        () => spawn.mock.contexts[0],
      )) as ChildProcess;
      expect(await until('it has a file', () => temporaryDirectories(pid!)[0])).toBe(
        dirname(cluster.file(1)),
      );
    },
  );

  test('fail alone if their draft does not fit the disk', async () => {
    const cluster = await fileCluster({}, [1]);
    const db = cluster.db(1);
    await db.exec('CREATE TABLE t (a); INSERT INTO t VALUES (1)');
    await cluster
      .sql(1)
      .read(machine =>
        databaseOf(machine).storage.writer.native.exec('PRAGMA max_page_count = 100'),
      );
    const filling = db.transaction(tx => tx.run(`INSERT INTO t ${rows(1000)}`).catch(() => {}), {
      holdMs: 60_000,
    });
    await expect(filling).rejects.toMatchObject({ code: 'TOO_LARGE', outcome: 'not-applied' });
    await db.run('INSERT INTO t VALUES (2)');
    expect(await db.values('SELECT a FROM t')).toEqual([[1], [2]]);
  });
});

test('a batch repeats its earlier transactions only for its first rollback', async () => {
  let runs = 0;
  const { db, run } = await probedCluster(id => void (runs += Number(id === 1)));
  await run(db(1).exec('CREATE TABLE tries (n)'));
  const runsBeside = async (sql: string) => {
    runs = 0;
    const first = db(1).transaction(tx => tx.run('INSERT INTO tries VALUES (probe())'));
    const refuse = () =>
      db(1).transaction(tx => tx.run(sql).then(() => Promise.reject(new Error('refused'))));
    await run(Promise.allSettled([first, ...Array.from({ length: 10 }, refuse)]));
    return runs;
  };
  expect(await runsBeside('SELECT 1')).toBe(2);
  expect(await runsBeside('INSERT INTO tries VALUES (0)')).toBe(3);
  expect(await run(db(2).values('SELECT n FROM tries'))).toEqual([[1], [1]]);
});

test('a cached read gets the columns of a changed table', { timeout: 60_000 }, async () => {
  const db = (await fileCluster({}, [1])).db(1);
  // The date function selects the connection for reads, which keeps its statements.
  const row = async () => Object.entries((await db.get('SELECT * FROM t WHERE date()'))!).flat();
  await db.exec('CREATE TABLE t AS SELECT 2 AS n');
  expect(await row()).toEqual(['n', 2]);
  await db.exec('ALTER TABLE t RENAME n TO __proto__; ALTER TABLE t ADD more');
  expect(await row()).toEqual(['__proto__', 2, 'more', null]);
});
