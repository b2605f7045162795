// The order in which callers get their results, also while pages block the event loop. In virtual time.

import { describe, expect, test, vi } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { ResultQueue } from '../../../../src/library/node/transactions/result-queue.ts';
import { writerOf } from '../../../../src/library/node/transactions/writer.ts';
import { database, withRequest } from '../../../../src/library/sqlite/index.ts';
import { VirtualClock } from '../../../../src/verify/testing/virtual-clock.ts';
import { connectionClient } from '../connection-client.ts';
import { virtualCluster } from '../virtual-cluster.ts';

const INSERT = 'INSERT INTO t VALUES (1)';
const SELECT = 'SELECT n FROM t';
const PAGES = 100;

/** Messages take turns of the event loop and no time, so commits proceed between two pages. */
async function serving(role = 'follower') {
  const { clock, cluster, run } = await virtualCluster(0);
  await run(cluster.leader());
  const node = cluster.nodes.find(one => one.isLeader === (role === 'leader'))!;
  const db = database(node);
  await run(db.run('CREATE TABLE t (n)'));
  const pages = { rendered: 0 };
  const render = () => {
    pages.rendered += 1;
    clock.skip(5);
  };
  /** Resolves when the first of many pages is rendered. */
  const burst = () =>
    Promise.race(Array.from({ length: PAGES }, () => db.get('SELECT 1').then(render)));
  const behindPages = <T>(work: () => Promise<T>) => run(burst().then(work));
  return { clock, cluster, run, node, db, pages, burst, behindPages };
}

describe('results', () => {
  test('results reach each caller in a task of its own', async () => {
    const { run, db } = await serving();
    const steps: string[] = [];
    const react = async () => {
      steps.push('begins');
      await new Promise(process.nextTick);
      steps.push('ends');
    };
    const calls = [SELECT, SELECT, 'SELECT typo', INSERT, INSERT, 'DELETE FROM typo'];
    await run(Promise.all(calls.map(sql => db.all(sql).then(react, react))));
    expect(steps).toEqual(calls.flatMap(() => ['begins', 'ends']));
  });

  test.each(['callback', 'transaction()', 'BEGIN'])(
    'results within the transaction of a %s do not wait for pages',
    async kind => {
      const { node, db, pages, behindPages } = await serving();
      const client = connectionClient(node);
      const statements = async (write: () => Promise<unknown>) => {
        for (let i = 0; i < 2 * PAGES; i++) await write();
        await client.execute(SELECT);
        expect(pages.rendered).toBeLessThan(PAGES);
      };
      await behindPages(async () => {
        if (kind === 'callback') return db.transaction(tx => statements(() => tx.run(INSERT)));
        if (kind === 'BEGIN') await client.execute('BEGIN');
        const tx = kind === 'BEGIN' ? client : await client.transaction();
        await statements(() => tx.execute(INSERT));
        await tx.execute('COMMIT');
      });
    },
  );

  // An old result that arrives after the write would stay in a cache that the write has just cleared.
  test.each(['leader', 'follower'])('on a %s have the writes that they waited for', async role => {
    const { db, behindPages } = await serving(role);
    const [, rows] = await behindPages(() => Promise.all([db.run(INSERT), db.values(SELECT)]));
    expect(rows).toEqual([[1]]);
  });

  test('the results of reads miss a write that was called later, and arrive before it', async () => {
    const { db, behindPages } = await serving();
    expect(await behindPages(() => Promise.race([db.values(SELECT), db.run(INSERT)]))).toEqual([]);
  });

  test.each(['leader', 'follower'])(
    'a scoped read on a %s misses a later write of its request',
    async role => {
      const { node, db, run, burst } = await serving(role);
      const request = () => {
        void withRequest(node, burst);
        return Promise.all([db.values(SELECT), db.values(SELECT), db.run(INSERT)]);
      };
      expect((await run(withRequest(node, request))).slice(0, 2)).toEqual([[], []]);
    },
  );

  test('a write of a request waits for an earlier read whose barrier is slow', async () => {
    const { clock, node, db, run } = await serving();
    const read = node.read.bind(node);
    vi.spyOn(node, 'read').mockImplementationOnce(query =>
      pause(clock, 50).then(() => read(query)),
    );
    const request = () => Promise.all([db.values(SELECT), db.run(INSERT)]);
    expect((await run(withRequest(node, request)))[0]).toEqual([]);
  });

  test('results of parallel reads in a scope have no write between them', async () => {
    const { run, node, db, burst } = await serving();
    const request = () => {
      const first = db.values(SELECT);
      void withRequest(node, burst);
      return Promise.all([first, db.values(SELECT), first.then(() => db.run(INSERT))]);
    };
    expect((await run(withRequest(node, request))).slice(0, 2)).toEqual([[], []]);
  });

  test('results of parallel reads share the failure of their barrier, but not that of a query', async () => {
    const { clock, cluster, run, node, db } = await serving();
    const both = () => Promise.allSettled([db.values('SELECT typo'), db.values(SELECT)]);
    expect(await run(withRequest(node, both))).toMatchObject([
      { status: 'rejected' },
      { value: [] },
    ]);
    for (const other of cluster.nodes.filter(one => one !== node)) await run(other.kill());
    const failedAt = () => db.values(SELECT).catch(() => clock.now());
    const times = await run(withRequest(node, () => Promise.all([failedAt(), failedAt()])));
    expect(times).toEqual([expect.any(Number), times[0]]);
  });

  test.each([
    ['close', []],
    ['kill', 'STOPPED'],
  ] as const)('results that wait arrive at %s()', async (end, answer) => {
    const { run, node, db, burst } = await serving();
    void burst().then(() => node[end]());
    expect(await run(db.values(SELECT).catch(error => error.code))).toEqual(answer);
  });

  test('reads need a new barrier if the state was replaced while their results waited', async () => {
    const { cluster, run, node, db, burst } = await serving();
    void burst().then(() => {
      writerOf(node)!.restored();
      cluster.network.isolate(node.id);
    });
    await expect(run(db.values(SELECT))).rejects.toMatchObject({ outcome: 'not-applied' });
  });
});

test('a full queue of results refuses only calls that have not run', async () => {
  const queue = new ResultQueue({
    clock: new VirtualClock(),
    machine() {},
    epoch: () => 0,
    hasWork: () => false,
    logWritten: () => null,
  });
  let runs = 0;
  const write = () => queue.write(async () => ++runs);
  const accepted = Array.from({ length: 100_001 }, write);
  await accepted[0];
  await expect(write()).rejects.toMatchObject({ code: 'OVERLOADED', outcome: 'not-applied' });
  expect(await accepted.at(-1)).toBe(runs);
});
