// Reads that reach the handler of a node with files over a socket.

import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, createClient } from '@libsql/client';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { libsqlHandler } from '../../../../src/library/sqlite/index.ts';
import { ProcessSnapshots } from '../../../../src/library/sqlite/storage/process-snapshots.ts';
import { ReportProcesses } from '../../../../src/library/sqlite/storage/report-processes.ts';
import { until } from '../../../support/process-wait.ts';
import { fileCluster } from '../database.ts';
import { SCHEMA, serve, TOKEN } from './serve.ts';

const ENDLESS = 'WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n)';

async function setUp() {
  const cluster = await fileCluster({}, [1]);
  await cluster.db(1).exec(SCHEMA);
  const handler = libsqlHandler(cluster.sql(1), { token: TOKEN, holdMs: 60_000 });
  const config = { url: await serve(handler), authToken: TOKEN };
  const reports = vi.spyOn(ReportProcesses.prototype, 'run');
  onTestFinished(() => reports.mockRestore());
  return { cluster, config, handler, reports, client: createClient(config) };
}

describe('a read over a socket', { timeout: 60_000 }, () => {
  test('a read over a socket has the results and errors of a read in the process', async () => {
    const { config, handler, client } = await setUp();
    const local = createClient({ ...config, fetch: handler.fetch });
    await client.execute("UPDATE users SET data = x'00ff'");
    for (const statement of [
      '/* all */ SELECT *, 1.5, last_insert_rowid() FROM users, posts;',
      { sql: 'SELECT id FROM users WHERE data = :data', args: { data: Uint8Array.of(0, 255) } },
      { sql: 'SELECT typeof(?), ? FROM posts', args: [1n, null] },
      { sql: 'SELECT ? FROM posts', args: [1, 2] },
      'SELECT * FROM posts WHERE score > 1',
      'SELECT name FROM sqlite_master',
      'SELECT * FROM _kontiki',
      'SELECT * FROM missing',
      'SELECT json(email) FROM users',
      `${ENDLESS} SELECT zeroblob(1000000) FROM n`,
    ])
      expect(await client.execute(statement).catch(String)).toEqual(
        await local.execute(statement).catch(String),
      );
    await expect(client.execute('SELECT * FROM pragma_secure_delete')).rejects.toThrow("can't use");
  });

  test('a read over a socket needs no process for a lookup, and works if none can start', async () => {
    const { client, reports } = await setUp();
    for (const key of ['id = 1', "email = 'a'"])
      await client.execute(`SELECT * FROM users WHERE ${key}`);
    expect(reports).not.toHaveBeenCalled();
    const { execPath } = process;
    onTestFinished(() => void (process.execPath = execPath));
    process.execPath += '-missing';
    for (const _ of [1, 2])
      expect((await client.execute('SELECT * FROM users')).rows).toHaveLength(2);
    expect(reports).toHaveBeenCalledOnce();
  });

  test('a read over a socket leaves its node free, and ends with its client', async () => {
    const { config, client, reports } = await setUp();
    const left = new AbortController();
    const tool = createClient({
      ...config,
      fetch: (request: Request) => fetch(request, { signal: left.signal }),
    });
    tool.execute(`${ENDLESS} SELECT count(*) FROM n`).catch(() => {});
    await until('the read runs', () => reports.mock.calls.length === 1);
    await client.execute('DELETE FROM posts');
    expect((await client.execute('SELECT * FROM posts')).rows).toEqual([]);
    left.abort();
    await expect(reports.mock.results[0]!.value).rejects.toMatchObject({ code: 'ABORTED' });
  });
});

describe('a read transaction over a socket', { timeout: 60_000 }, () => {
  const SLOW = `${ENDLESS} SELECT count(*) FROM n`;
  const COUNT = 'SELECT count(*) AS n FROM posts';

  test.each([
    ['a read batch', (tool: Client) => tool.batch(['SELECT 1', SLOW], 'read')],
    ['a batch of reads in the default mode', (tool: Client) => tool.batch(['SELECT 1', SLOW])],
    [
      'an interactive transaction',
      async (tool: Client) => (await tool.transaction('read')).execute(SLOW),
    ],
  ])('%s leaves its node free, and ends with its client', async (_, send) => {
    const { config, client, reports } = await setUp();
    // More clients leave than there are processes.
    for (let i = 0; i < 3; i++) {
      const left = new AbortController();
      const tool = createClient({
        ...config,
        fetch: (request: Request) => fetch(request, { signal: left.signal }),
      });
      reports.mockClear();
      send(tool).catch(() => {});
      const slowCall = () => reports.mock.calls.findIndex(([{ sql }]) => sql === SLOW);
      await until('the read runs', () => slowCall() >= 0);
      await client.execute('INSERT INTO posts (author) VALUES (1)');
      left.abort();
      await expect(reports.mock.results[slowCall()]!.value).rejects.toMatchObject({
        code: 'ABORTED',
      });
    }
    expect((await client.batch([COUNT], 'read'))[0]!.rows).toEqual([{ n: 5 }]);
  });

  test('a batch has the results and errors of a batch in the process', async () => {
    const { config, handler, client } = await setUp();
    const local = createClient({ ...config, fetch: handler.fetch });
    for (const statement of [
      { sql: 'SELECT *, ? FROM users WHERE id = 1', args: [1.5] },
      'PRAGMA table_info(users)',
      "SELECT name FROM users, pragma_table_info('posts')",
      'SELECT * FROM pragma_secure_delete',
      'SELECT * FROM _kontiki',
      'SELECT json(email) FROM users',
      'DELETE FROM posts',
    ]) {
      const run = (one: Client) => one.batch([COUNT, statement], 'read').catch(String);
      expect(await run(client)).toEqual(await run(local));
    }
  });

  test('a batch of lookups needs no process, and more batches than processes all get their rows', async () => {
    const { client, reports } = await setUp();
    await client.batch(['SELECT * FROM users WHERE id = 1'], 'read');
    expect(reports).not.toHaveBeenCalled();
    const batches = await Promise.all(Array.from({ length: 20 }, () => client.batch([COUNT])));
    expect(batches.map(([result]) => result!.rows)).toEqual(Array(20).fill([{ n: 2 }]));
  });

  test.each([
    ['a new column', 'ALTER TABLE posts ADD COLUMN extra'],
    ['a new user_version', 'PRAGMA user_version = 7'],
  ])('a batch has one state if %s is committed while it begins', async (_, migration) => {
    const { cluster, client } = await setUp();
    const { open } = ProcessSnapshots.prototype;
    const opening = vi.spyOn(ProcessSnapshots.prototype, 'open');
    onTestFinished(() => opening.mockRestore());
    opening.mockImplementationOnce(async function (this: ProcessSnapshots, ended) {
      const snapshot = await open.call(this, ended);
      await cluster.db(1).exec(`${migration}; DELETE FROM posts`);
      return snapshot;
    });
    const read = () =>
      client.batch([COUNT, 'PRAGMA table_info(posts)', 'PRAGMA user_version'], 'read');
    expect(await read()).toEqual(await read());
  });

  test('a transaction in a process keeps its schema while the WAL is large', async () => {
    const { cluster, client } = await setUp();
    const first = await client.transaction('read');
    await first.execute(COUNT);
    await cluster.db(1).run('CREATE TABLE large AS SELECT zeroblob(52000000)');
    const second = await client.transaction('read');
    await second.execute(COUNT);
    await cluster.db(1).run('DROP TABLE posts');
    await client.batch(['SELECT * FROM users'], 'read');
    expect((await second.execute('PRAGMA table_info(posts)')).rows).not.toEqual([]);
    expect((await second.execute(COUNT)).rows).toEqual([{ n: 2 }]);
  });

  test('transactions that always overlap let a large WAL begin again', async () => {
    const { cluster, client, reports } = await setUp();
    await cluster.db(1).exec('CREATE TABLE small (n); INSERT INTO small VALUES (0)');
    let isReading = true;
    const begin = async () => {
      const transaction = await client.transaction('read');
      await transaction.execute(COUNT);
      return transaction;
    };
    // Each ends after the next has begun, unless that has to wait. A checkpoint itself waits only for 250 ms.
    const read = async () => {
      let open = await begin();
      while (isReading) {
        const next = begin();
        await sleep(500);
        await open.commit();
        open = await next;
      }
      await open.commit();
    };
    // A snapshot that has missed no write does not need the WAL.
    const write = async () => {
      for (; isReading; await sleep(50)) await cluster.db(1).run('UPDATE small SET n = n + 1');
    };
    const callers = [write(), read()];
    await until('both processes read', () => reports.mock.calls.length >= 6);
    await cluster.db(1).run('CREATE TABLE large AS SELECT zeroblob(52000000) AS data');
    await client.execute(COUNT);
    const isSmall = () => statSync(`${cluster.file(1)}-wal`).size < 40e6;
    // On a busy machine a checkpoint may miss its time. The next one is due after 16 MiB.
    for (let i = 0; i < 5 && !(await until('it shrinks', isSmall, 4000).catch(() => false)); i++)
      await cluster.db(1).run('INSERT INTO large VALUES (zeroblob(17000000))');
    isReading = false;
    expect(isSmall()).toBe(true);
    await Promise.all(callers);
  });

  test('each transaction keeps its snapshot after errors, many reads and a migration', async () => {
    const { client } = await setUp();
    // The third transaction gets no process.
    const open = await Promise.all([1, 2, 3].map(() => client.transaction('read')));
    for (const transaction of open) await transaction.execute(COUNT);
    await client.execute('DROP TABLE posts');
    for (const transaction of open) {
      await expect(transaction.execute('SELECT json(email) FROM users')).rejects.toThrow('JSON');
      const results = await transaction.batch(Array(110).fill(COUNT));
      expect(results.at(-1)!.rows).toEqual([{ n: 2 }]);
      await transaction.commit();
    }
    await expect(client.batch(['SELECT * FROM users', COUNT], 'read')).rejects.toThrow(
      'no such table',
    );
  });
});
