// Requests that block the event loop let the commits in progress finish first. In virtual time.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Driver } from '../../../src/core/replica/driver/driver.ts';
import { database, withRequest } from '../../../src/library/sqlite/index.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { virtualCluster } from './virtual-cluster.ts';

const MESSAGE_MS = 0.25;
const INSERT = 'INSERT INTO t VALUES (1)';
const SELECT = 'SELECT n FROM t';

/** A node whose earlier requests have each blocked the loop for `renderMs`. */
async function serving(role: string, renderMs: number, hasScope = true) {
  const { clock, cluster, run } = await virtualCluster(MESSAGE_MS);
  await run(cluster.leader());
  for (const one of cluster.nodes) await run(database(one).run('CREATE TABLE IF NOT EXISTS t (n)'));
  const node = cluster.nodes.find(one => one.isLeader === (role === 'leader'))!;
  const db = database(node);
  const queries = () => db.all('SELECT 1').then(() => db.values(SELECT));
  const page = () => (hasScope ? withRequest(node, queries) : queries());
  for (let i = 0; i < 10; i++) await run(page().then(() => clock.skip(renderMs)));
  await clock.advance(200);
  const other = database(cluster.nodes.find(one => one !== node)!);
  /** Runs the work outside of any transaction, while `holder` keeps one open. */
  function whileOpen<T>(holder: typeof db, work: () => Promise<T>) {
    let begin = () => {};
    const result = new Promise<void>(resolve => (begin = resolve)).then(work);
    return holder.transaction(() => {
      begin();
      return result;
    });
  }
  const whileWriteWaits = <T>(work: () => Promise<T>) =>
    whileOpen(other, () => {
      db.run(INSERT).catch(() => {});
      return work();
    });
  return { clock, cluster, run, node, db, page, other, whileOpen, whileWriteWaits };
}

describe.skipIf(!hasSqlite())('a request', () => {
  describe.each([
    ['that blocks the loop waits', 10, [[1]]],
    ['that does not block it does not wait', 1, []],
  ])('%s', (_, renderMs, rows) => {
    test('for a write of its node', async () => {
      const { run, db, page } = await serving('follower', renderMs);
      expect((await run(Promise.all([db.run(INSERT), page()])))[1]).toEqual(rows);
    });

    test('on the leader for the write of another node', async () => {
      const { run, other, page } = await serving('leader', renderMs);
      expect((await run(Promise.all([page(), other.run(INSERT)])))[0]).toEqual(rows);
    });

    test.each([true, false])(
      'on the leader for both entries of a transaction (scope: %s)',
      async hasScope => {
        const { run, other, page } = await serving('leader', renderMs, hasScope);
        const written = other.transaction(tx => tx.run(INSERT));
        expect((await run(Promise.all([page(), written])))[0]).toEqual(rows);
      },
    );
  });

  test('on a leader without writes builds no report for its reads', async () => {
    const { run, page } = await serving('leader', 10, false);
    const report = vi.spyOn(Driver.prototype, 'report');
    onTestFinished(() => report.mockRestore());
    await run(Promise.all(Array.from({ length: 100 }, page)));
    expect(report.mock.calls.length).toBeLessThan(20);
  });

  test('waits for a quarter of the time for which it blocks, if a write never ends', async () => {
    const { clock, run, page, whileWriteWaits } = await serving('follower', 10, false);
    const pages = 40;
    const waitedMs = await run(
      whileWriteWaits(async () => {
        const from = clock.now();
        for (let i = 0; i < pages; i++) await page().then(() => clock.skip(10));
        return clock.now() - from - pages * (10 + 4 * MESSAGE_MS);
      }),
    );
    expect(waitedMs).toBeGreaterThan(pages * 2);
    expect(waitedMs).toBeLessThanOrEqual(pages * 2.5 + 25 + 20);
  });

  test('does not wait because many short requests have made a turn long', async () => {
    const { clock, run, db, page } = await serving('follower', 0);
    for (let i = 0; i < 10; i++)
      await run(Promise.all(Array.from({ length: 64 }, () => page().then(() => clock.skip(0.25)))));
    expect((await run(Promise.all([db.run(INSERT), page()])))[1]).toEqual([]);
  });

  test('waits for a slow write as long as two pages take, and not for a callback, which may need this very read', async () => {
    const { clock, run, db, page, whileOpen, whileWriteWaits } = await serving('follower', 10);
    const waitMs = (from = clock.now()) => page().then(() => clock.now() - from - 2 * MESSAGE_MS);
    expect(await run(waitMs())).toBe(0);
    expect(await run(whileOpen(db, waitMs))).toBe(0);
    expect(await run(whileWriteWaits(waitMs))).toBe(20);
  });

  test('waits at most 25 ms', async () => {
    const { clock, run, page, whileWriteWaits } = await serving('follower', 40);
    const waitMs = (from = clock.now()) => page().then(() => clock.now() - from - 2 * MESSAGE_MS);
    expect(await run(whileWriteWaits(waitMs))).toBe(25);
  });

  test('lets a write pass that is called during the first page of a burst', async () => {
    const { clock, run, db, page } = await serving('follower', 10);
    const first = page().then(() => {
      clock.skip(10);
      return db.run(INSERT);
    });
    expect((await run(Promise.all([first, page()])))[1]).toEqual([[1]]);
  });

  test('lets writes pass between the pages of a burst, but only for 75 ms', async () => {
    const { clock, run, page, whileWriteWaits } = await serving('follower', 10);
    for (let i = 0; i < 10; i++) await run(page().then(() => clock.skip(10)));
    const starts: number[] = [];
    const render = () => {
      starts.push(clock.now());
      clock.skip(10);
    };
    await run(
      whileWriteWaits(() => Promise.all(Array.from({ length: 6 }, () => page().then(render)))),
    );
    expect(starts.slice(1).map((at, i) => at - starts[i]! - 10)).toEqual([20, 20, 0, 0, 0]);
  });

  // An old result that arrives after the write would stay in a cache that the write has just cleared.
  test.each(['leader', 'follower'])('on a %s sees the write that it has waited for', async role => {
    const { run, db } = await serving(role, 10);
    expect((await run(Promise.all([db.run(INSERT), db.values(SELECT)])))[1]).toEqual([[1]]);
  });

  test('lets no write pass between its parallel first reads', async () => {
    const { run, node, db } = await serving('follower', 10);
    const request = () => {
      const reads = [db.values(SELECT), db.values(SELECT), db.values(SELECT)];
      return Promise.all([Promise.all(reads), reads[0]!.then(() => db.run(INSERT))]);
    };
    expect((await run(withRequest(node, request)))[0]).toEqual([[], [], []]);
  });

  test('shares the failure of its barrier among parallel reads, but not that of a query', async () => {
    const { clock, cluster, run, node, db } = await serving('follower', 10);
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

  test('waits for a write that is called later only in a scope', async () => {
    const { run, db, page } = await serving('follower', 10);
    const results = await run(Promise.all([db.values(SELECT), page(), db.run(INSERT)]));
    expect(results.slice(0, 2)).toEqual([[], [[1]]]);
  });

  test.each([
    ['close', []],
    ['kill', 'STOPPED'],
  ] as const)('that waits is answered at %s()', async (end, answer) => {
    const { clock, run, node, db, whileWriteWaits } = await serving('follower', 10);
    const read = () => {
      clock.after(2, () => void node[end]());
      return db.values(SELECT).catch(error => error.code);
    };
    expect(await run(whileWriteWaits(read))).toEqual(answer);
  });
});
