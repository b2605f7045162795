import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createClient } from '@libsql/client';
import express from 'express';
import fastify, { type FastifyReply, type FastifyRequest } from 'fastify';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { libsqlHandler, withRequest } from '../../../../src/library/sqlite/index.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { runHere } from '../../../cli/program.ts';
import { memoryCluster } from '../database.ts';
import { SCHEMA, serve, TOKEN } from './serve.ts';

const execute = (sql: string) => ({ type: 'execute', stmt: { sql } });
const STORE = { type: 'store_sql', sql_id: 1, sql: 'SELECT 1' };
const UNFINISHED = { requests: [execute('BEGIN'), execute('DELETE FROM posts')] };

async function open() {
  const { cluster, db } = await memoryCluster(1);
  await db.exec(SCHEMA);
  const handler = libsqlHandler(cluster, { token: TOKEN });
  const url = await serve(handler);
  const post = async (json: unknown, to = handler) => {
    const body = typeof json === 'string' ? json : JSON.stringify(json);
    const headers = { authorization: `Bearer ${TOKEN}` };
    const response = await to.fetch(`${url}/v2/pipeline`, { method: 'POST', headers, body });
    return {
      status: response.status,
      ...((await response.json()) as { baton?: string; code?: string }),
    };
  };
  /** Needs the write lock. */
  const countPosts = async () => (await db.run('UPDATE posts SET score = 0')).changes;
  return {
    cluster,
    handler,
    url,
    post,
    countPosts,
    client: createClient({ url, authToken: TOKEN }),
  };
}

describe('libsqlHandler()', { timeout: 60_000 }, () => {
  test('libsqlHandler() needs its token on node:http, behind express.json() and as fetch', async () => {
    const { cluster, handler, url } = await open();
    for (const options of [undefined, {}, { token: '' }, { token: 'short' }])
      expect(() => libsqlHandler(cluster, options as never)).toThrow('needs a `token`');
    const mounted = `${await serve(express().use(express.json()).use('/sql', handler))}/sql/`;
    for (const config of [{ url }, { url: mounted }, { url, fetch: handler.fetch }]) {
      const ask = (auth: object) => createClient({ ...config, ...auth }).execute('SELECT 1 AS n');
      for (const auth of [{}, { authToken: `${TOKEN}x` }])
        await expect(ask(auth)).rejects.toMatchObject({ code: 'UNAUTHORIZED' });
      expect((await ask({ authToken: TOKEN })).rows).toEqual([{ n: 1 }]);
    }
  });

  test('libsqlHandler() is named by a command that has expected a console', async () => {
    const command = ['sql', 'SELECT 7', '--url', (await open()).url];
    const env = { KONTIKI_SQL_TOKEN: TOKEN };
    expect((await runHere(command, { env })).stderr).toContain('kontiki sql --write');
    expect((await runHere([...command, '--write'], { env })).stdout).toBe('7\n');
  });

  test('libsqlHandler() refuses a misspelt argument of a write, and the command any parameter', async () => {
    const { client, url } = await open();
    const select = (args: Record<string, number>) =>
      client.execute({ sql: 'SELECT :a AS a, :b AS b', args });
    await expect(
      client.execute({ sql: 'UPDATE posts SET score = :score', args: { scor: 1 } }),
    ).rejects.toMatchObject({ code: 'ARGS_INVALID' });
    expect((await select({ a: 1 })).rows).toEqual([{ a: 1, b: null }]);
    expect((await select({ a: 1, b: 2, c: 3 })).rows).toEqual([{ a: 1, b: 2 }]);
    const command = ['sql', '--write', 'UPDATE posts SET score = $SCORE', '--url', url];
    expect((await runHere(command, { env: { KONTIKI_SQL_TOKEN: TOKEN } })).stderr).toContain(
      '$SCORE has no value',
    );
  });

  test('libsqlHandler() sends a BLOB without padding', async () => {
    const { client, post } = await open();
    expect(JSON.stringify(await post({ requests: [execute("SELECT x'ff'")] }))).toContain(
      '"base64":"/w"',
    );
    expect((await client.execute("SELECT x'ff' AS b")).rows).toEqual([
      { b: Uint8Array.of(255).buffer },
    ]);
  });

  test('libsqlHandler() changes nothing for a large body, a large result, or a drop that cascades', async () => {
    const { client, countPosts } = await open();
    for (const sql of [
      `DELETE FROM posts -- ${'x'.repeat(17 << 20)}`,
      'DELETE FROM posts RETURNING zeroblob(17000000)',
      'WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT zeroblob(100000) FROM n',
    ])
      await expect(client.execute(sql)).rejects.toMatchObject({ code: 'TOO_LARGE' });
    await client.execute('PRAGMA foreign_keys = OFF');
    await expect(client.execute('DROP TABLE users')).rejects.toThrow('the same executeMultiple()');
    expect(await countPosts()).toBe(2);
  });

  test('libsqlHandler() commits nothing of a stream that reaches another handler, and frees its lock', async () => {
    const { cluster, post, countPosts } = await open();
    const commit = {
      baton: (await withRequest(cluster, () => post(UNFINISHED))).baton,
      requests: [execute('DELETE FROM users'), execute('COMMIT')],
    };
    expect((await post(commit, libsqlHandler(cluster, { token: TOKEN }))).code).toBe(
      'STREAM_EXPIRED',
    );
    expect(await withRequest(cluster, countPosts)).toBe(2);
    expect(await post(commit)).toMatchObject({
      results: Array(2).fill({ error: { code: 'TIMEOUT', outcome: 'not-applied' } }),
    });
    expect((await post(commit)).code).toBe('STREAM_EXPIRED');
    expect(await countPosts()).toBe(2);
  });

  test('libsqlHandler() continues a stream without a transaction or texts on a handler that does not have it', async () => {
    const { cluster, post } = await open();
    const other = libsqlHandler(cluster, { token: TOKEN });
    const { baton } = await post({
      requests: ['INSERT INTO users (id) VALUES (7)', 'PRAGMA foreign_keys = OFF'].map(execute),
    });
    const requests = ['SELECT last_insert_rowid()', 'PRAGMA foreign_keys'].map(execute);
    expect(await post({ baton, requests }, other)).toMatchObject({
      results: ['7', '0'].map(value => ({ response: { result: { rows: [[{ value }]] } } })),
    });
    const stored = await post({ baton, requests: [STORE] });
    expect((await post({ baton: stored.baton, requests }, other)).code).toBe('STREAM_EXPIRED');
  });

  test("serves libSQL's native client", async () => {
    const { url, countPosts } = await open();
    const script = `
      const db = new (require('libsql'))('${url}', { authToken: '${TOKEN}' });
      const add = (...values) => db.prepare('INSERT INTO users (email, data) VALUES (?, ?)').run(...values);
      const seen = [add('c', Buffer.from([255])).changes];
      try { db.transaction(() => { db.exec('DELETE FROM posts'); add('c', null); })(); } catch (error) { seen.push(error.message); }
      try { db.prepare('UPDATE users SET email = :email').run({ email: 'x' }); } catch (error) { seen.push(error.message); }
      const early = db.prepare('DELETE FROM posts');
      try { db.transaction(() => { early.run(); early.run(); })(); } catch {}
      db.transaction(() => add('d', null))();
      seen.push(db.prepare('SELECT email, hex(data) AS data FROM users WHERE id > ?').all(2));
      console.log(JSON.stringify(seen));`;
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', script], {
      timeout: 50_000,
    });
    expect(JSON.parse(stdout)).toEqual([
      1,
      expect.stringContaining('UNIQUE'),
      expect.stringContaining('by position'),
      [
        { email: 'c', data: 'FF' },
        { email: 'd', data: '' },
      ],
    ]);
    expect(await countPosts()).toBe(2);
  });

  test('libsqlHandler() describes a statement without running it, and knows whether a transaction is open', async () => {
    const { post, countPosts } = await open();
    const described = {
      type: 'describe',
      sql: 'DELETE FROM posts RETURNING author, :a + ? + :a + ?4 AS n',
    };
    const steps = [{ condition: { type: 'is_autocommit' }, stmt: { sql: 'wrong' } }];
    const result = {
      params: [':a', null, null, '?4'].map(name => ({ name })),
      cols: [{ name: 'author' }, { name: 'n' }],
      is_readonly: false,
    };
    const requests = [
      described,
      execute('BEGIN'),
      described,
      { type: 'get_autocommit' },
      { type: 'batch', batch: { steps } },
      execute('COMMIT'),
    ];
    const responses = [
      { result },
      {},
      { result },
      { is_autocommit: false },
      { result: { step_errors: [null] } },
      {},
    ];
    expect(await post({ requests })).toMatchObject({
      results: responses.map(response => ({ response })),
    });
    expect(await countPosts()).toBe(2);
  });

  test('libsqlHandler() is a route of Next.js, and names a body that a framework has read', async () => {
    const { handler, url } = await open();
    const ask = (config: object) =>
      createClient({ url, authToken: TOKEN, ...config }).execute('SELECT 1');
    const asNext = (request: Request) =>
      handler.fetch(new Proxy(request, { get: (target, name) => Reflect.get(target, name) }), {
        params: Promise.resolve({}),
      });
    expect((await ask({ fetch: asNext })).rows).toHaveLength(1);
    const reading = (request: Request) => request.text().then(() => asNext(request));
    await expect(ask({ fetch: reading })).rejects.toThrow('already read');
    const route = (request: FastifyRequest, reply: FastifyReply) =>
      handler(request.raw, reply.hijack().raw);
    const app = fastify()
      .all('/late/*', route)
      .all('/early/*', { onRequest: route }, () => {});
    await app.ready();
    const base = await serve(app.routing);
    await expect(ask({ url: `${base}/late/` })).rejects.toThrow('already read');
    expect((await ask({ url: `${base}/early/` })).rows).toHaveLength(1);
  });

  test('libsqlHandler() bounds the open streams, and closes idle ones', async () => {
    const { cluster, post } = await open();
    await cluster.close();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    for (let i = 0; i < 256; i++) await post({ requests: [STORE] });
    expect((await post({ requests: [] })).code).toBe('OVERLOADED');
    vi.advanceTimersByTime(30_000);
    expect((await post({ requests: [] })).status).toBe(200);
  });

  test('libsqlHandler() answers or refuses any malformed request', async () => {
    const { post, countPosts } = await open();
    const random = new Prng(1);
    const args = [
      { type: 'integer', value: '1' },
      { type: 'blob', base64: 'AA==' },
      { type: 'float', value: 1 },
    ];
    const stmt = {
      sql_id: 1,
      args,
      named_args: [{ name: 'a', value: { type: 'text', value: '' } }],
    };
    const condition = { type: 'or', conds: [{ type: 'not', cond: { type: 'error', step: 0 } }] };
    const requests = [
      { type: 'store_sql', sql_id: 1, sql: 'SELECT ?, ?, ?, :a' },
      { type: 'batch', batch: { steps: [{ stmt }, { condition, stmt }] } },
      { type: 'sequence', sql: 'BEGIN; DELETE FROM posts' },
      { type: 'close_sql', sql_id: 1 },
      { type: 'close' },
    ];
    const junk = [
      undefined,
      null,
      -1,
      1e99,
      true,
      '',
      '\0',
      '\ud800',
      '__proto__',
      'describe',
      '9'.repeat(19),
      [],
      [null],
      {},
    ];
    const statuses = new Set<number>();
    for (let i = 0; i < 600; i++) {
      const body = JSON.stringify({ baton: null, requests }, (key, value) =>
        key && random.chance(0.02) ? random.pick(junk) : value,
      );
      const { status, baton } = await post(
        i % 10 ? body : body.slice(0, random.below(body.length)),
      );
      statuses.add(status);
      // A malformed request also ends its stream.
      if (baton) await post({ baton });
    }
    expect(statuses).toEqual(new Set([200, 400]));
    expect(await countPosts()).toBe(2);
  });
});
