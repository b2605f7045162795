// The JSON gateway as curl and browsers meet it.

import { once } from 'node:events';
import { request } from 'node:http';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ROUTES } from '../../../src/etcd/server/gateway/routes.ts';
import { curl, tour } from '../../support/gateway-tour.ts';
import { b64, type Door, follow, must } from '../../support/json-calls.ts';
import { freePorts } from '../../support/process-ports.ts';
import { ProcessCluster } from '../../support/processes.ts';

vi.setConfig({ testTimeout: 120_000 });

const PATIENT = { timeout: 20_000 };
let server: ProcessCluster;
let url: string;
let metricsUrl: string;
let door: Door;

beforeAll(async () => {
  metricsUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    '--cors=https://own.example',
    '--host-whitelist=127.0.0.1',
    `--listen-metrics-urls=${metricsUrl}`,
  ];
  server = await ProcessCluster.start({ size: 1, flags });
  url = server.member(0).clientUrl;
  door = { way: 'gateway', endpoint: server.endpoints[0]! };
});

afterAll(() => server?.stop());

async function metric(name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)`, 'm').exec(text)![1]);
}

describe.each(['--http1.1', '--http2-prior-knowledge'])('curl %s', protocol => {
  const post = (path: string, body: string, ...flags: string[]) =>
    curl(url + path, body, [protocol, ...flags]);

  test('every route answers', async () => {
    await using fresh = await ProcessCluster.start({ size: 1, flags: ['--bcrypt-cost=4'] });
    const visits = await tour(
      fresh.member(0).clientUrl,
      `http://127.0.0.1:${(await freePorts(1))[0]}`,
      [protocol],
    );
    expect(new Set(visits.map(([route]) => route))).toEqual(new Set(ROUTES.keys()));
    expect(visits.filter(([, status]) => status !== 200)).toMatchObject([
      ['cluster/member/promote', 400, { code: 9 }],
    ]);
    const kv = {
      key: 'aw==',
      create_revision: '2',
      mod_revision: '2',
      version: '1',
      value: 'dg==',
    };
    expect(visits[1]![2]).toEqual({ header: expect.anything(), kvs: [kv], count: '1' });
  });

  test.each([
    ['/v3/kv/put', 400, 'key is not provided', ''],
    ['/v3beta/kv/put', 400, 'must be base64', '{"key":"?"}'],
    ['/v3/kv/put', 400, 'ends inside', '{"key":'],
    ['/v3/kv/put', 400, 'not JSON', '{key}'],
    ['/v3/kv/put', 400, 'of the type int64', '{"lease":9223372036854775808}'],
    ['/v3/kv/range', 400, 'of the type SortOrder', '{"sort_order":"constructor"}'],
    ['/v3/kv/txn', 400, 'must be an object', '{"success":[null]}'],
    ['/v3/kv/txn', 400, 'too deeply', `{"a":${'['.repeat(1000)}`],
    ['/v3/watch', 400, 'not a JSON object', 'watch'],
    ['/v3/none', 404, 'Not Found', '{}'],
    ['/v3/kv/put', 429, 'at most', `{"value":"${'x'.repeat(5e6)}"}`],
    ['/health', 405, 'Method Not Allowed', 'x'.repeat(5e6)],
  ])('%s answers %i: %s', async (path, status, words, body) => {
    expect(await post(path, body)).toMatchObject({ status, line: expect.stringContaining(words) });
  });

  test('a number of 64 bits keeps its digits', async () => {
    expect((await post('/v3/lease/timetolive', '{"ID":9223372036854775807}')).line).toContain(
      '"ID":"9223372036854775807"',
    );
  });

  test('large values go in, and come out in one answer', async () => {
    const value = b64('v'.repeat(1_400_000));
    for (const key of ['l1', 'l2', 'l3'])
      await post('/v3/kv/put', JSON.stringify({ key: b64(key), value }));
    const { line } = await post(
      '/v3/kv/range',
      JSON.stringify({ key: b64('l1'), range_end: b64('l4') }),
    );
    expect(JSON.parse(line).kvs.map((kv: { value: string }) => kv.value === value)).toEqual([
      true,
      true,
      true,
    ]);
  });

  test('a foreign page and a foreign host name change nothing', async () => {
    const body = JSON.stringify({ key: b64(protocol) });
    const refused = [
      'Origin: https://foreign.example',
      'Origin: null',
      'Host: foreign.example',
    ].map(header => post('/v3/kv/put', body, `-H${header}`));
    expect((await Promise.all(refused)).map(({ status }) => status)).toEqual([403, 403, 421]);
    for (const verb of ['OPTIONS', 'POST']) {
      const { status, head, line } = await post(
        '/v3/kv/range',
        body,
        `-X${verb}`,
        '-HOrigin: https://own.example',
      );
      expect([status, line.includes('kvs')]).toEqual([200, false]);
      expect(head).toMatch(/allow-origin: https:\/\/own.example/i);
    }
  });

  test('a caller that gives up leaves the line of a lock', async () => {
    const name = b64(`lock${protocol}`);
    await must(door, 'lock/lock', { name });
    expect(
      (await post('/v3/lock/lock', JSON.stringify({ name }), '-HGrpc-Timeout: 200m')).status,
    ).toBe(504);
    await expect(post('/v3/lock/lock', JSON.stringify({ name }), '-m0.3')).rejects.toThrow(
      'timed out',
    );
    const line = { key: name, range_end: b64(`lock${protocol}0`) };
    await expect.poll(() => must(door, 'kv/range', line), PATIENT).toMatchObject({ count: '1' });
  });
});

test('a watch tells each change in a line, in order', async () => {
  const key = b64('watched');
  using watch = follow(door, 'watch', { create_request: { key } });
  await watch.next();
  await Promise.all(
    Array.from({ length: 50 }, () => must(door, 'kv/put', { key, value: b64('v'.repeat(50_000)) })),
  );
  for (let version = 1; version <= 50;)
    for (const { kv } of (await watch.next()).events) expect(kv.version).toBe(String(version++));
});

test('a stream answers each request while its body is open', async () => {
  const asking = request(`${url}/v3/lease/keepalive`, { method: 'POST' });
  asking.write('{"ID":1}\n{"I');
  const [response] = await once(asking, 'response');
  asking.end('D":2}{"ID":3}');
  const lines = (await response.toArray()).join('').trim().split('\n');
  expect(lines.map((line: string) => JSON.parse(line).result.ID)).toEqual(['1', '2', '3']);
});

test('an answer that is not read is on the account, and nothing stays of clients that have gone', async () => {
  const key = b64('unread');
  const value = b64('v'.repeat(1e6));
  await must(door, 'kv/put', { key, value });
  const asking = request(`${url}/v3/kv/txn`, { method: 'POST' }).on('error', () => {});
  await once(
    asking.end(JSON.stringify({ success: Array(15).fill({ request_range: { key } }) })),
    'response',
  );
  expect(await metric('kontiki_held_bytes')).toBeGreaterThan(15e6);
  asking.destroy();
  await expect
    .poll(async () => Math.abs(await metric('kontiki_held_bytes')), PATIENT)
    .toBeLessThan(20_000);
  expect(await metric('etcd_debugging_mvcc_watcher_total')).toBe(0);
});

test('there is no gateway on a port of metrics, nor where it is switched off', async () => {
  await using off = await ProcessCluster.start({ size: 1, flags: ['--enable-grpc-gateway=false'] });
  for (const base of [metricsUrl, off.member(0).clientUrl])
    expect((await curl(`${base}/v3/maintenance/status`, '')).status).toBe(405);
});
