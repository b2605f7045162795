import { createHash } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { createConsoleHandler, IN_FLIGHT_MAX } from './handler.ts';
import { ApiError, type ConsoleSource } from './source.ts';

const SCRIPT = 'document.write("<style>a{}</style>")';
const PAGE = `<html><style>p{}</style><script type="module">${SCRIPT}</script></html>`;
const ACTION = { 'x-kontiki-console': '1' };

function setUp(changes: Partial<ConsoleSource> = {}, authorize = () => {}) {
  const errors: unknown[] = [];
  const handler = createConsoleHandler({ onError: error => errors.push(error), page: () => PAGE });
  const echo = (args: object) => args as never;
  const source: ConsoleSource = {
    reads: { session: echo, keys: echo },
    actions: { put: echo, run: echo, 'sign-in': echo },
    canAct: true,
    ...changes,
  };
  const ask = (method: string, url: string, headers: Record<string, string> = {}, body = '') =>
    handler({
      method,
      url,
      header: name => ({ host: 'inner:80', ...headers })[name],
      body: async () => body,
      source() {
        authorize();
        return source;
      },
    });
  return { ask, errors };
}

test('the page is served under any path, with the hashes of its script and style', async () => {
  const { ask } = setUp();
  const { status, headers, body } = await ask('GET', '/a/b?x', { 'sec-fetch-site': 'cross-site' });
  const hash = (text: string) => createHash('sha256').update(text).digest('base64');
  expect([status, body]).toEqual([200, PAGE]);
  expect(headers['Content-Security-Policy']).toContain(
    `frame-ancestors 'none'; script-src 'sha256-${hash(SCRIPT)}'; style-src 'sha256-${hash('p{}')}';`,
  );
  expect(await ask('HEAD', '/')).toMatchObject({ status: 200, body: '' });
  expect(await ask('POST', '/')).toMatchObject({ status: 405 });
});

test('a refused caller gets neither the page nor a call', async () => {
  const { ask } = setUp({}, () => {
    throw new ApiError('FORBIDDEN', 'No.');
  });
  expect(await ask('GET', '/ui')).toMatchObject({ status: 403, body: 'No.\n' });
  expect(await ask('GET', '/ui/_api/session')).toMatchObject({ status: 403 });
});

test.each<[Record<string, string>, number]>([
  [ACTION, 200],
  [{}, 403],
  [{ ...ACTION, origin: 'http://inner:81' }, 403],
  [{ ...ACTION, origin: 'http://inner', host: 'inner' }, 200],
  [{ ...ACTION, origin: 'http://other' }, 403],
  [{ ...ACTION, origin: 'null' }, 403],
  [{ ...ACTION, origin: 'http://outer:81', 'x-forwarded-host': 'outer:81' }, 403],
  [{ ...ACTION, origin: 'https://outer', 'sec-fetch-site': 'same-origin' }, 200],
  [{ ...ACTION, 'sec-fetch-site': 'same-site' }, 403],
  [{ ...ACTION, 'sec-fetch-site': 'cross-site' }, 403],
])('an action with the headers %j gets %i', async (headers, status) => {
  expect(await setUp().ask('POST', '/_api/run', headers, '{"name":"a"}')).toMatchObject({ status });
});

test('behind a proxy that drops the port, the refusal names a setting that works', async () => {
  const act = (host: string, origin = 'http://outer:8080') =>
    setUp().ask('POST', '/_api/run', { ...ACTION, host, origin }, '{"name":"a"}');
  const { status, body } = await act('outer');
  expect(status).toBe(403);
  expect(body).toMatch(/outer:8080.* Host header is outer\. .*proxy_set_header Host \$http_host/);
  expect((await act('outer:8080')).status).toBe(200);
  expect((await act('outer:8080', 'http://outer:8081')).status).toBe(403);
  // `Host $host:$server_port` also names the default port.
  expect((await act('outer:80', 'http://outer')).status).toBe(200);
  expect((await act('outer:443', 'http://outer')).status).toBe(403);
});

test('arguments are converted, and those of a wrong type or size are refused', async () => {
  const { ask } = setUp();
  const { body } = await ask('GET', '/_api/keys?prefix=&after=%2Bw%3D%3D&flat=true&new=1');
  expect(JSON.parse(body)).toEqual({ prefix: '', after: '+w==', flat: true });
  for (const query of ['', 'prefix=a', 'prefix=&flat=1'])
    expect(await ask('GET', `/_api/keys?${query}`)).toMatchObject({ status: 400 });
  for (const text of ['', '[]', 'null', '{"name":1}'])
    expect(await ask('POST', '/_api/run', ACTION, text)).toMatchObject({ status: 400 });
  const large = JSON.stringify({ key: '', value: 'AAAA'.repeat(90_000), tag: null });
  expect(await ask('POST', '/_api/put', ACTION, large)).toMatchObject({ status: 413 });
  for (const name of ['constructor', '__proto__', 'maps'])
    expect(await ask('GET', `/_api/${name}`)).toMatchObject({ status: 404 });
  expect(await ask('GET', '/_api/run?name=a')).toMatchObject({ status: 405 });
});

test('read-only mode allows no action but signing in', async () => {
  const { ask } = setUp({ canAct: false });
  const body = '{"name":"a","password":"b"}';
  expect((await ask('POST', '/_api/run', ACTION, body)).body).toContain('READ_ONLY');
  expect(await ask('POST', '/_api/sign-in', ACTION, body)).toMatchObject({ status: 200 });
});

test('reads that wait are bounded, and do not crowd out the status', async () => {
  const waiting: (() => void)[] = [];
  const keys = () => new Promise<never>(resolve => waiting.push(() => resolve({} as never)));
  const { ask } = setUp({ reads: { keys, session: () => ({}) as never } });
  const held = Array.from({ length: IN_FLIGHT_MAX }, () => ask('GET', '/_api/keys?prefix='));
  expect(await ask('GET', '/_api/keys?prefix=')).toMatchObject({ status: 429 });
  expect(await ask('GET', '/_api/session')).toMatchObject({ status: 200 });
  await vi.waitUntil(() => waiting.length === IN_FLIGHT_MAX);
  for (const answer of waiting) answer();
  await Promise.all(held);
  expect(await ask('GET', '/_api/keys')).toMatchObject({ status: 400 });
});

test('the text of an unexpected error goes to the log, and not to the caller', async () => {
  const { ask, errors } = setUp({ reads: { session: () => Promise.reject(new Error('secret')) } });
  const { status, body } = await ask('GET', '/_api/session');
  expect([status, body.includes('secret'), errors.length]).toEqual([500, false, 1]);
});
