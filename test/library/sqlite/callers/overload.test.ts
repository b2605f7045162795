// Lasting overload is refused with OVERLOADED, and a burst is not. In virtual time.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { ResultQueue } from '../../../../src/library/node/transactions/result-queue.ts';
import { database } from '../../../../src/library/sqlite/index.ts';
import { VirtualClock } from '../../../../src/verify/testing/virtual-clock.ts';
import { virtualCluster } from '../virtual-cluster.ts';

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code, outcome }) => `${code} ${outcome}`,
  );

describe('pages of two calls and 10 ms', () => {
  function serving() {
    const clock = new VirtualClock();
    const queue = new ResultQueue({
      clock,
      machine() {},
      epoch: () => 0,
      hasWork: () => false,
      logWritten: () => null,
    });
    const seen = { open: 0, mostOpen: 0, calls: 0, outcomes: [] as string[] };
    const call = () => queue.write(async () => ++seen.calls);
    const admit = async () => queue.checkGrowth();
    const page = async (between = async () => {}) => {
      seen.mostOpen = Math.max(seen.mostOpen, ++seen.open);
      const half = () => call().then(() => clock.skip(5));
      seen.outcomes.push(await outcomeOf(admit().then(half).then(between).then(half)));
      seen.open -= 1;
    };
    const drained = () => clock.until(() => seen.open === 0, 100_000);
    /** Resolves to the outcomes of pages that arrive at twice the capacity. */
    const overload = async (ms: number) => {
      Object.assign(seen, { mostOpen: 0, calls: 0, outcomes: [] });
      let dueAt = clock.now();
      const until = dueAt + ms;
      const accept = () => {
        for (; dueAt <= clock.now() && dueAt < until; dueAt += 5) void page();
        if (dueAt < until) seen.open > 1 ? clock.task(accept) : clock.after(1, accept);
      };
      accept();
      await clock.until(() => seen.outcomes.length === ms / 5, 100_000);
      return new Set(seen.outcomes);
    };
    return { clock, seen, page, drained, overload };
  }

  test('pages are refused before their first call while an overload lasts, and all served in a short one', async () => {
    const { seen, overload } = serving();
    expect(await overload(20_000)).toEqual(new Set(['ok', 'OVERLOADED not-applied']));
    expect(seen.mostOpen).toBeLessThan(1500);
    expect(seen.calls).toBe(2 * seen.outcomes.filter(one => one === 'ok').length);
    expect(await overload(8000)).toEqual(new Set(['ok']));
  });

  test('pages of a large Promise.all() are all served, and do not raise the later limit', async () => {
    const { clock, seen, page, drained, overload } = serving();
    for (let i = 0; i < 2000; i++) void page(() => pause(clock, 1));
    await drained();
    expect(new Set(seen.outcomes)).toEqual(new Set(['ok']));
    await overload(20_000);
    expect(seen.mostOpen).toBeLessThan(1500);
  });
});

test('transactions that time out behind many others keep the released code, and name the overload', async () => {
  const { clock, cluster, run } = await virtualCluster(1);
  const node = cluster.node(1);
  const db = database(node);
  await run(db.run('CREATE TABLE t (n)'));
  const write = (options = {}) =>
    outcomeOf(
      db.transaction(
        tx => tx.run('INSERT INTO t VALUES (1)').then(() => pause(clock, 200)),
        options,
      ),
    );
  const writes = Promise.all(Array.from({ length: 80 }, () => write()));
  expect(await run(write({ timeoutMs: 6000 }))).toBe('LOCK_HELD not-applied');
  expect(JSON.stringify(node.health().problems)).toMatch(/WRITE_LOCK_HELD.*faster than they run/);
  const outcomes = await run(writes);
  expect(new Set(outcomes)).toEqual(new Set(['ok', 'LOCK_HELD not-applied']));
  expect(await run(db.all('SELECT * FROM t'))).toHaveLength(outcomes.lastIndexOf('ok') + 1);
});
