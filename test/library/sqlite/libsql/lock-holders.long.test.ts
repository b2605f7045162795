// Slow and careless callers of libSQL's interface, and the write lock.

import { createClient } from '@libsql/client';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { writerOf } from '../../../../src/library/node/transactions/writer.ts';
import { database, libsqlClient, libsqlHandler } from '../../../../src/library/sqlite/index.ts';
import { SqlDraft } from '../../../../src/library/sqlite/machine/drafts.ts';
import { until } from '../../../support/process-wait.ts';
import { memoryCluster } from '../database.ts';
import { virtualCluster } from '../virtual-cluster.ts';
import { serve, TOKEN } from './serve.ts';

const ADD = 'INSERT INTO t VALUES (1)';
const SLOW = 'INSERT INTO t VALUES (2)';

async function setUp(way = 'client', options = {}) {
  const { clock, cluster, run } = await virtualCluster(1);
  const node = await run(cluster.leader());
  await run(database(node).run('CREATE TABLE t (n)'));
  const { fetch } = libsqlHandler(node, { token: TOKEN, ...options });
  const client =
    way === 'client'
      ? libsqlClient(node, options)
      : createClient({ url: 'http://127.0.0.1', authToken: TOKEN, fetch });
  const rows = async () => (await run(database(node).values('SELECT n FROM t'))).flat();
  /** Lets each run of SLOW in a draft take six seconds. */
  const slowDown = (meanwhile = () => {}) => {
    const { execute } = SqlDraft.prototype;
    const now = clock.now.bind(clock);
    let blockedMs = 0;
    vi.spyOn(node.inspector.clock, 'now').mockImplementation(() => now() + blockedMs);
    const spy = vi.spyOn(SqlDraft.prototype, 'execute');
    spy.mockImplementation(function (this: SqlDraft, query) {
      if (query.sql === SLOW) {
        blockedMs += 6000;
        clock.after(0, meanwhile);
      }
      return execute.call(this, query);
    });
    onTestFinished(() => spy.mockRestore());
  };
  return { clock, run, node, client, fetch, rows, slowDown };
}

describe.each(['client', 'handler'])('the %s', { timeout: 60_000 }, way => {
  test.each(['batch', 'migrate'] as const)('commits a slow %s() once', async method => {
    const { run, client, rows, slowDown } = await setUp(way);
    slowDown();
    await run<unknown>(client[method]([ADD, SLOW]));
    expect(await rows()).toEqual([1, 2]);
  });

  test('a batch of which a part is committed is not repeated', async () => {
    const { run, client, rows, slowDown } = await setUp(way);
    slowDown();
    await expect(run<unknown>(client.batch([ADD, 'COMMIT', 'BEGIN', SLOW]))).rejects.toThrow(
      '5000 ms',
    );
    expect(await rows()).toEqual([1]);
  });

  test('a transaction gets the holdMs of its client or handler', async () => {
    const { clock, run, client, rows } = await setUp(way, { holdMs: 30_000 });
    const slow = async (ms: number) => {
      const tx = await client.transaction('write');
      await tx.execute(ADD);
      await pause(clock, ms);
      await tx.commit();
    };
    await run(slow(6000));
    await expect(run(slow(31_000))).rejects.toThrow('30000 ms');
    expect(await rows()).toEqual([1]);
    await expect(setUp(way, { holdMs: 0 })).rejects.toThrow('holdMs');
  });
});

describe('a client that leaves', { timeout: 60_000 }, () => {
  const post = (sql: string, { signal }: AbortController) => ({
    method: 'POST',
    headers: { authorization: `Bearer ${TOKEN}` },
    body: JSON.stringify({ requests: [{ type: 'sequence', sql }] }),
    signal,
  });

  test('a client that leaves gets no second attempt of its slow statement', async () => {
    const { run, fetch, rows, slowDown } = await setUp();
    const left = new AbortController();
    slowDown(() => left.abort());
    const response = await run(fetch('http://127.0.0.1/v2/pipeline', post(SLOW, left)));
    expect(await response.json()).toMatchObject({
      baton: null,
      results: [{ error: { code: 'ABORTED' } }],
    });
    expect(await rows()).toEqual([]);
  });

  test('a client that leaves no longer waits for the lock', async () => {
    const { cluster, db } = await memoryCluster(1);
    const left = new AbortController();
    await db.run('CREATE TABLE t (n)');
    const url = await serve(libsqlHandler(cluster, { token: TOKEN }));
    const holder = await libsqlClient(cluster, { holdMs: 60_000 }).transaction();
    const { mock } = vi.spyOn(writerOf(cluster.nodes[0]!)!, 'run');
    for (const sql of [ADD, `BEGIN; ${ADD}; COMMIT`])
      fetch(`${url}/v2/pipeline`, post(sql, left)).catch(() => {});
    await until('both wait', () => mock.calls.length === 2);
    left.abort();
    for (const { value } of mock.results)
      await expect(value).rejects.toMatchObject({ code: 'ABORTED' });
    await holder.commit();
    expect(await db.all('DELETE FROM t RETURNING n')).toEqual([]);
  });
});

describe('a write of the outer client', { timeout: 60_000 }, () => {
  async function routes() {
    const { clock, run, client, rows } = await setUp();
    /** Without `workMs`, the transaction awaits the write. */
    const route = async (first: string, workMs?: number) => {
      await pause(clock, 0);
      const tx = await client.transaction('write');
      await tx.execute(first);
      const write = client.execute(ADD).then(() => 'ok', String);
      await (workMs === undefined ? write : pause(clock, workMs));
      await tx.rollback();
      return write;
    };
    return { clock, rows, call: (first: string, workMs?: number) => run(route(first, workMs)) };
  }

  test('a write of the outer client is refused early where it has deadlocked, and works where it is not awaited', async () => {
    const { clock, call, rows } = await routes();
    expect(await call('SELECT 0')).toContain('ran out of time');
    const from = clock.now();
    for (const n of [1, 2, 3]) expect(await call(`SELECT ${n}`)).toContain('deadlocked');
    expect(clock.now() - from).toBeLessThan(1000);
    expect([await call('SELECT 0', 50), await call('SELECT n FROM t', 3000)]).toEqual(['ok', 'ok']);
    expect(await rows()).toEqual([1, 1]);
  });

  test('a write of the outer client works again if its transaction was only slow', async () => {
    const { call } = await routes();
    for (const ms of [6000, 500]) await call('SELECT 0', ms);
    expect(await call('SELECT 0', 500)).toBe('ok');
  });
});

test('a pipeline commits no statement that follows its failed BEGIN', async () => {
  const { clock, run, node, fetch, rows } = await setUp();
  const held = database(node).transaction(() => pause(clock, 14_000), { holdMs: 30_000 });
  const requests = ['BEGIN', ADD, 'ROLLBACK'].map(sql => ({ type: 'execute', stmt: { sql } }));
  const sent = fetch('http://127.0.0.1/v2/pipeline', {
    method: 'POST',
    headers: { authorization: `Bearer ${TOKEN}` },
    body: JSON.stringify({ requests }),
  });
  await run(Promise.all([held, sent]));
  expect(await rows()).toEqual([]);
});
