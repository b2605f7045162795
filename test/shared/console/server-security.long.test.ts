// The security of the server's console, over HTTP.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { ConsoleClient } from '../../support/console-client.ts';
import { addUser, b64, type Door, must, signedIn } from '../../support/json-calls.ts';
import { LocalServer } from '../../support/local-server.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

const MARKUP = '</script><img src=x onerror=alert(1)>\x1b[2J\n\0\u202e';
const ACTION = { 'x-kontiki-console': '1' };
const text = (base64: string) => Buffer.from(base64, 'base64').toString();
const putBody = (key: string, value = '') => JSON.stringify({ key: b64(key), value, tag: null });
const doorOf = ({ url }: LocalServer): Door => ({ way: 'gateway', endpoint: new URL(url).host });

interface Answer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
}

type Headers = Record<string, string>;

/** Sends a body in chunks, without announcing its length. */
async function overHttp1(url: string, headers: Headers = {}, body?: string): Promise<Answer> {
  const request = http.request(url, { method: body === undefined ? 'GET' : 'POST', headers });
  if (body !== undefined) request.write(body);
  const [response] = await once(request.end(), 'response');
  return { status: response.statusCode, headers: response.headers, body: await textOf(response) };
}

async function overHttp2(
  url: string,
  { host, ...headers }: Headers = {},
  body?: string,
  tls: http2.SecureClientSessionOptions = {},
): Promise<Answer> {
  const { origin, pathname, search } = new URL(url);
  const session = http2.connect(origin, tls);
  try {
    const method = body === undefined ? 'GET' : 'POST';
    const head = {
      ':method': method,
      ':path': pathname + search,
      ...(host && { ':authority': host }),
    };
    const stream = session.request({ ...head, ...headers }, { endStream: false }).end(body);
    const [response] = await once(stream, 'response');
    return { status: response[':status'], headers: response, body: await textOf(stream) };
  } finally {
    session.destroy();
  }
}

describe('without authentication', () => {
  let server: LocalServer;
  beforeAll(async () => {
    server = await LocalServer.start(['--ui', '--ui-actions', '--cors=*']);
  });
  afterAll(() => server?.[Symbol.asyncDispose]());

  describe.each([
    ['HTTP/1.1', overHttp1],
    ['HTTP/2', overHttp2],
  ])('over %s', (protocol, ask) => {
    const api = (name: string) => `${server.url}/ui/_api/${name}`;

    test('the page cannot be framed, cached or sniffed, and runs only its own script', async () => {
      const { status, headers, body } = await ask(`${server.url}/ui`);
      expect([status, body.slice(0, 15).toLowerCase()]).toEqual([200, '<!doctype html>']);
      expect(headers).toMatchObject({
        'x-frame-options': 'DENY',
        'cache-control': 'no-store',
        'x-content-type-options': 'nosniff',
      });
      const policy = /^default-src 'none';.* frame-ancestors 'none'; script-src 'sha256-\S+';/;
      expect(headers['content-security-policy']).toMatch(policy);
    });

    test('another origin can neither read nor change, even with --cors', async () => {
      const key = `origin ${protocol}`;
      for (const from of [{ origin: 'http://other.example' }, { 'sec-fetch-site': 'cross-site' }]) {
        const read = await ask(api('cluster'), from);
        expect([read.status, read.headers['access-control-allow-origin']]).toEqual([
          403,
          undefined,
        ]);
        expect((await ask(api('put'), { ...ACTION, ...from }, putBody(key))).status).toBe(403);
      }
      expect((await ask(api('put'), {}, putBody(key))).status).toBe(403);
      // This put expects that the key does not exist.
      const own = { ...ACTION, origin: server.url };
      expect((await ask(api('put'), own, putBody(key))).status).toBe(200);
    });

    test('a foreign host name is refused, although there is no whitelist', async () => {
      expect((await ask(api('session'), { host: 'rebound.example' })).status).toBe(421);
      for (const host of ['localhost:1', '[::1]:1'])
        expect((await ask(api('session'), { host })).status).toBe(200);
    });

    test('an oversized body is refused, and the largest value is accepted', async () => {
      const body = (bytes: number) => putBody(`large ${protocol}`, b64('v'.repeat(bytes)));
      expect((await ask(api('put'), ACTION, body(2_000_000))).status).toBe(413);
      expect((await ask(api('put'), ACTION, body(256 * 1024))).status).toBe(200);
    });
  });

  test('markup and control characters come back unchanged, and only as JSON', async () => {
    await using named = await LocalServer.start(['--ui-actions', '--name=<b>&"a']);
    const ui = new ConsoleClient(`${named.url}/ui`);
    const key = b64(MARKUP);
    await ui.act('put', { key, value: key, tag: null });
    await must(doorOf(named), 'lock/lock', { name: key });
    expect((await ui.read('key', { key })).current!.value).toBe(key);
    expect((await ui.read('locks')).rows[0]!.name).toBe(MARKUP);
    expect((await ui.read('cluster')).members[0]!.name).toBe('<b>&"a');
    const { headers, body } = await overHttp1(`${ui.url}/_api/locks`);
    expect(headers['content-type']).toBe('application/json; charset=utf-8');
    expect(headers['content-security-policy']).toContain("default-src 'none'");
    expect(body).not.toContain('\x1b');
    const path = encodeURIComponent(MARKUP);
    for (const url of [
      `${ui.url}/${path}`,
      `${ui.url}/_api/${path}`,
      `${ui.url}/_api/key?key=${path}`,
    ])
      expect((await overHttp1(url)).body).not.toContain('alert(1)');
  });
});

test('there is no console without --ui, and it is read-only without --ui-actions', async () => {
  await using server = await LocalServer.start();
  const url = `${server.url}/ui`;
  expect((await overHttp1(url, { connection: 'close' })).status).toBe(404);
  await server.kill();
  await server.start(['--ui', '--host-whitelist=127.0.0.1,etcd.example']);
  const ui = new ConsoleClient(url);
  const key = b64('k');
  await must(doorOf(server), 'kv/put', { key });
  expect(await ui.read('session')).toMatchObject({ canAct: false, needsSignIn: false });
  await expect(ui.act('put', { key, value: key, tag: '2' })).rejects.toThrow('READ_ONLY');
  await expect(ui.act('delete', { key, tag: '2' })).rejects.toThrow('READ_ONLY');
  expect((await ui.read('key', { key })).current).toMatchObject({ tag: '2' });
  expect((await overHttp1(url, { host: 'etcd.example' })).status).toBe(200);
  expect((await overHttp1(url, { host: 'localhost' })).status).toBe(421);
});

test('a * in --host-whitelist opens the console to no further name', async () => {
  await using server = await LocalServer.start();
  await server.kill();
  await server.start(['--ui', '--host-whitelist=*,etcd.example']);
  const statusAt = async (host: string, path = '/ui') =>
    (await overHttp1(`${server.url}${path}`, { host })).status;
  expect(await statusAt('other.example')).toBe(421);
  expect(await statusAt('other.example', '/version')).toBe(200);
  expect(await statusAt('etcd.example')).toBe(200);
  expect(await statusAt('localhost')).toBe(200);
});

describe('with authentication', () => {
  const directory = temporaryDirectory();
  const auditFile = join(directory, 'audit.log');
  let server: LocalServer;
  let root: Door;
  let anonymous: ConsoleClient;
  let ann: ConsoleClient;

  beforeAll(async () => {
    server = await LocalServer.start(['--ui-actions', `--audit-log=${auditFile}`]);
    const door = doorOf(server);
    for (const ID of ['1', '2', '3', '4']) await must(door, 'lease/grant', { ID, TTL: 600 });
    const leases = { 'a/ann/lock/1': '1', 'a/secret/lock/2': '2', 'a/ann/x': '3', secret: '3' };
    for (const [key, lease] of Object.entries(leases))
      await must(door, 'kv/put', { key: b64(key), lease });
    for (const key of ['a/ann-secret', 'a/a-secret/x', 'b/one', 'b/one-secret', 'secret/x', 'w/x'])
      await must(door, 'kv/put', { key: b64(key) });
    await addUser(door, 'root');
    await addUser(
      door,
      'ann',
      { permType: 'READWRITE', key: b64('a/ann/'), range_end: b64('a/ann0') },
      { permType: 'READ', key: b64('b/one') },
      { permType: 'WRITE', key: b64('w/x') },
    );
    await addUser(door, 'bob', { permType: 'READ', key: b64('b/one') });
    await must(door, 'auth/enable');
    root = await signedIn(door, 'root');
    anonymous = new ConsoleClient(`${server.url}/ui`);
    ann = await anonymous.signIn('ann');
  });

  afterAll(async () => {
    await server?.[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  test('without a valid token there is only the page and the session', async () => {
    expect((await overHttp1(anonymous.url)).status).toBe(200);
    const key = b64('b/one');
    const prefix = '';
    for (const ui of [anonymous, new ConsoleClient(anonymous.url, 'made.up')]) {
      const { needsSignIn, reads } = await ui.read('session');
      expect(needsSignIn).toBe(true);
      for (const name of reads.filter(name => name !== 'session'))
        await expect(ui.read(name, { key, prefix })).rejects.toThrow('SIGN_IN_REQUIRED');
      await expect(ui.act('put', { key, value: '', tag: null })).rejects.toThrow(
        'SIGN_IN_REQUIRED',
      );
    }
    await expect(anonymous.signIn('ann', 'wrong')).rejects.toThrow('SIGN_IN_REQUIRED');
  });

  test('a limited user browses down to the permitted keys, and sees no other name', async () => {
    const list = async (prefix: string, flat = false) =>
      (await ann.read('keys', { prefix: b64(prefix), flat })).rows.map(({ key }) => text(key));
    expect(await ann.read('session')).toMatchObject({ user: 'ann', needsSignIn: false });
    expect([await list(''), await list('a/'), await list('b/'), await list('secret')]).toEqual([
      ['a/', 'b/'],
      ['a/ann/'],
      ['b/one'],
      [],
    ]);
    const readable = ['a/ann/lock/1', 'a/ann/x', 'b/one'];
    expect(await list('', true)).toEqual(readable);
    const { rows } = await ann.read('changes', { prefix: '', cursor: 1 });
    expect(rows.map(({ key }) => text(key))).toEqual(readable);
    expect(await ann.read('leases')).toMatchObject({ rows: [{ id: '1' }], total: 1 });
    expect(await ann.read('locks')).toMatchObject({ rows: [{ name: 'a/ann/lock' }], total: 1 });
    for (const key of ['secret', 'missing', 'w/x'].map(b64))
      for (const name of ['key', 'key-history'] as const)
        await expect(ann.read(name, { key })).rejects.toThrow('FORBIDDEN');
    const all = await anonymous.signIn('root');
    expect([(await all.read('leases')).total, (await all.read('locks')).total]).toEqual([4, 2]);
  });

  test("a limited user changes only permitted keys, and the audit log has the user's name", async () => {
    const foreign = b64('b/one');
    const { tag } = (await ann.read('key', { key: foreign })).current!;
    await expect(ann.act('put', { key: foreign, value: '', tag })).rejects.toThrow('FORBIDDEN');
    await expect(ann.act('delete', { key: foreign, tag })).rejects.toThrow('FORBIDDEN');
    const key = b64(`a/ann/${MARKUP}`);
    await ann.act('put', { key, value: '', tag: null });
    await ann.act('delete', { key, tag: (await ann.read('key', { key })).current!.tag });
    const lines = () => readFileSync(auditFile, 'utf8').trimEnd().split('\n');
    const byAnn = () =>
      lines()
        .map(line => JSON.parse(line))
        .filter(({ user }) => user === 'ann');
    const line = { key: text(key), address: expect.stringMatching(/^127\.0\.0\.1:\d+$/) };
    await expect.poll(byAnn, { timeout: 20_000 }).toMatchObject([
      { op: 'put', ...line },
      { op: 'delete', ...line },
    ]);
  });

  test('a revoked permission and a new password take effect at once', async () => {
    const bob = await anonymous.signIn('bob');
    const key = b64('b/one');
    expect((await bob.read('key', { key })).current).not.toBeNull();
    expect((await bob.read('keys', { prefix: '' })).rows).toHaveLength(1);
    await must(root, 'auth/role/revoke', { role: 'bob', key });
    expect((await bob.read('keys', { prefix: '' })).rows).toEqual([]);
    await expect(bob.read('key', { key })).rejects.toThrow('FORBIDDEN');
    await must(root, 'auth/user/changepw', { name: 'bob', password: 'other' });
    await expect(bob.read('cluster')).rejects.toThrow('SIGN_IN_REQUIRED');
  });

  test.runIf(hasOpenssl())('over TLS, a client certificate signs its user in', async () => {
    const authority = new Authority(directory);
    const own = authority.issue('server', ['127.0.0.1']);
    const url = server.url.replace('http:', 'https:');
    await server.kill();
    await server.start([
      ...['--ui-actions', `--listen-client-urls=${url}`, '--client-cert-auth'],
      ...[`--cert-file=${own.certFile}`, `--key-file=${own.keyFile}`],
      `--trusted-ca-file=${authority.certFile}`,
    ]);
    const { certFile, keyFile } = authority.issue('ann');
    const [ca, cert, key] = [authority.certFile, certFile, keyFile].map(file => readFileSync(file));
    const ask = (name: string, headers: Headers = {}, body?: string) =>
      overHttp2(`${url}/ui/_api/${name}`, headers, body, { ca, cert, key });
    expect(JSON.parse((await ask('session')).body)).toMatchObject({ user: 'ann' });
    expect((await ask('put', ACTION, putBody('a/ann/by-certificate'))).status).toBe(200);
    expect((await ask('put', ACTION, putBody('foreign'))).status).toBe(403);
    expect((await ask('cluster', { authorization: 'Bearer made.up' })).status).toBe(401);
  });
});
