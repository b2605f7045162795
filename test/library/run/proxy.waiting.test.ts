// The proxies of an active node and a standby. gate-exits.test.ts has the gate, and differential.long.test.ts real servers.

import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as http from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { resolver } from '../../../src/core/transport/tcp/sockets.ts';
import { HAS_PROCESS_LIST } from '../../../src/library/run/process/process-list.ts';
import { UploadWatch } from '../../../src/library/run/process/upload-watch.ts';
import { FORWARDED } from '../../../src/library/run/proxy/heads.ts';
import { freePorts } from '../../support/process-ports.ts';
import { requirement } from '../../support/requirements.ts';
import {
  HOST,
  isPending,
  listening,
  open,
  proxiesBefore,
  proxyFor,
  QUIET_MS,
  raw,
  send,
  setUp,
  socketsWith,
} from './proxies.ts';

const GET = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';
const unusedPort = async () => (await freePorts(1))[0]!;
const hashOf = (bytes: Buffer | string) => createHash('sha256').update(bytes).digest('hex');
const hashing: http.RequestListener = async (request, response) =>
  response.end(hashOf(Buffer.concat(await request.toArray())));

describe.each(['active', 'standby'] as const)('through the %s node', entry => {
  test('the head and each piece of an event stream wait for the gate', async () => {
    const { application, majority, local, ...nodes } = await setUp(() => {});
    majority.fallSilent();
    const { request, answered } = open(nodes[entry].port);
    request.end();
    const [, response] = await once(application, 'request');
    response.writeHead(200, { 'Content-Type': 'text/event-stream' }).flushHeaders();
    expect(await isPending(answered)).toBe(true);
    majority.answerAgain();
    const answer = await answered;
    majority.fallSilent();
    majority.hasChanges = true;
    response.write('data: 1\n\n');
    const piece = once(answer, 'data');
    expect(await isPending(piece)).toBe(true);
    majority.answerAgain();
    expect(String(await piece)).toBe('data: 1\n\n');
    await local.requests.finished();
    local.requests.cut('endless');
    await expect(text(answer)).rejects.toThrow('aborted');
  });

  test('a gate that fails gives 502, and nothing of the answer', async () => {
    const { majority, seen, ...nodes } = await setUp((_, response) =>
      response.setHeader('Secret', '1').end('written'),
    );
    majority.fallSilent();
    const sent = send(nodes[entry].port);
    await expect.poll(() => seen.length).toBe(1);
    await pause(QUIET_MS);
    majority.ended.abort(new Error('the file was replaced'));
    const { status, headers, body } = await sent;
    expect([status, headers['secret'], body]).toEqual([
      502,
      undefined,
      expect.stringContaining('may have taken effect'),
    ]);
    expect(seen).toHaveLength(1);
  });

  test('an answer arrives although the application has closed before it read the body', async () => {
    const { application, ...nodes } = await setUp(() => {});
    const headers = { 'Content-Length': 1_000_000 };
    const { request, answered } = open(nodes[entry].port, { method: 'PUT', headers });
    request.write('first');
    const [{ socket }] = await once(application, 'request');
    // The proxy gets more of the body first, so its write fails before it reads the answer.
    request.socket!.write('second');
    socket.write('HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno');
    socket.resetAndDestroy();
    const answer = await answered;
    expect([answer.statusCode, await text(answer)]).toEqual([413, 'no']);
    request.on('error', () => {}).destroy();
  });

  test('bodies are streamed in both directions', async () => {
    const nodes = await setUp((request, response) => request.pipe(response));
    const { request, answered } = open(nodes[entry].port, {
      method: 'DELETE',
      headers: { 'Transfer-Encoding': 'chunked' },
    });
    request.write('first');
    const answer = await answered;
    expect(String(await once(answer, 'data'))).toBe('first');
    const large = randomBytes(20_000_000);
    request.end(large);
    expect(hashOf(Buffer.concat(await answer.toArray()))).toBe(hashOf(large));
  });

  test('a client that does not read stops the application, and one that leaves aborts it', async () => {
    let written = 0;
    const { application, ...nodes } = await setUp((_, response) => {
      const fill = () => {
        do written += 1;
        while (response.write(Buffer.alloc(1_000_000)));
      };
      response.on('drain', fill);
      fill();
    });
    const { request } = open(nodes[entry].port);
    request.on('error', () => {}).end();
    const [, response] = await once(application, 'request');
    await pause(500);
    expect(written).toBeLessThan(60);
    request.destroy();
    await once(response, 'close');
    await expect.poll(() => nodes.local.requests.all.size).toBe(0);
  });

  test('an aborted upload is aborted at the application too', async () => {
    const { application, ...nodes } = await setUp(() => {});
    const client = raw(
      nodes[entry].port,
      'PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nhalf',
    );
    const [request] = await once(application, 'request');
    client.socket.destroy();
    await expect(text(request)).rejects.toThrow('aborted');
  });

  test('an answer that breaks off is not passed as complete', async () => {
    const nodes = await setUp((_, response) => response.write('half', () => response.destroy()));
    const outcome = await send(nodes[entry].port).then(({ status }) => status, String);
    expect([502, 'Error: aborted']).toContain(outcome);
  });

  test('an answer before the end of the body arrives', async () => {
    const nodes = await setUp((_, response) => response.writeHead(413).end('too large'));
    const client = raw(
      nodes[entry].port,
      'PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\nbegin',
    );
    await expect.poll(() => client.received).toMatch(/^HTTP\/1.1 413.*too large/s);
  });

  test("headers keep their spelling and order, and a local sender's X-Forwarded-For stays", async () => {
    const { seen, ...nodes } = await setUp((_, response) =>
      response
        .writeHead(201, 'Made', [
          'Set-Cookie',
          'a=1',
          'Set-Cookie',
          'b=2',
          'Kontiki-Not-Served',
          '1',
        ])
        .end(),
    );
    const head =
      'POST /a%20b?c HTTP/1.1\r\nHost: shop\r\nx-OWN: 1\r\nX-Forwarded-For: 10.0.0.1\r\nConnection: x-own\r\n\r\n';
    const client = raw(nodes[entry].port, head + head);
    await expect
      .poll(() => client.received.match(/201 Made\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nDate/g))
      .toHaveLength(2);
    expect(seen).toHaveLength(2);
    const { url, rawHeaders, headers } = seen[0]!;
    expect([url, ...rawHeaders.slice(0, 4)]).toEqual(['/a%20b?c', 'Host', 'shop', 'x-OWN', '1']);
    expect(headers).toEqual({
      host: 'shop',
      'x-own': '1',
      connection: 'keep-alive',
      'x-forwarded-for': '10.0.0.1',
    });
  });

  test('HEAD, HTTP/1.0 and an offer of HTTP/2 with a body work', async () => {
    const nodes = await setUp(hashing);
    const { port } = nodes[entry];
    expect(await send(port, { method: 'HEAD' })).toMatchObject({ status: 200, body: '' });
    const offer = { method: 'POST', headers: { Connection: 'Upgrade', Upgrade: 'h2c' } };
    expect((await send(port, offer, 'body')).body).toBe(hashOf('body'));
    expect((await send(port, { ...offer, method: 'GET' })).body).toBe(hashOf(''));
    const client = raw(port, 'GET / HTTP/1.0\r\n\r\n');
    await once(client.socket, 'close');
    expect(client.received).toContain(hashOf(''));
  });

  test('a WebSocket passes bytes in both directions, each answer after a new confirmation', async () => {
    const { application, majority, local, ...nodes } = await setUp();
    application.on('upgrade', ({ headers }, socket: Socket) => {
      socket.on('error', () => {});
      socket.write(
        `HTTP/1.1 101 Switching\r\nUpgrade: ${headers.upgrade}\r\nConnection: Upgrade\r\n\r\nhello `,
      );
      socket.pipe(socket);
    });
    const client = raw(
      nodes[entry].port,
      'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\nearly',
    );
    await expect
      .poll(() => client.received)
      .toMatch(/^HTTP\/1.1 101.*Upgrade: websocket\r\nConnection: Upgrade\r\n\r\nhello early$/s);
    majority.fallSilent();
    client.socket.write(' later');
    await expect.poll(() => majority.waiting).toBe(1);
    await pause(QUIET_MS);
    expect(client.received).toMatch(/early$/);
    majority.answerAgain();
    await expect.poll(() => client.received).toMatch(/early later$/);
    const large = 'x'.repeat(5_000_000);
    client.socket.write(large);
    await expect.poll(() => client.received.endsWith(large)).toBe(true);
    client.socket.destroy();
    await expect.poll(() => local.requests.all.size).toBe(0);
  });

  test('an upgrade with HTTP/1.0 works, as nginx may send it', async () => {
    const { application, ...nodes } = await setUp();
    application.on('upgrade', (_, socket: Socket) =>
      socket.end('HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n\r\nhello'),
    );
    const head = 'GET / HTTP/1.0\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
    const client = raw(nodes[entry].port, head);
    await client.closed;
    expect(client.received).toMatch(/^HTTP\/1.1 101.*\r\n\r\nhello$/s);
  });

  test('rule held-requests: a request waits while no application serves, and gets 100 Continue only then', async () => {
    const { seen, local, ...nodes } = await setUp(hashing);
    nodes.active.router.route = null;
    const { request, answered } = open(nodes[entry].port, {
      method: 'PUT',
      headers: { Expect: '100-continue', 'Content-Length': 4 },
    });
    if (entry === 'standby') nodes.standby.router.route = null;
    const continued = once(request, 'continue');
    expect(await isPending(continued)).toBe(true);
    nodes.active.router.route = local;
    nodes.standby.router.route = nodes.remote;
    await continued;
    request.end('body');
    expect(await text(await answered)).toBe(hashOf('body'));
    expect(seen.map(({ headers }) => headers.expect)).toEqual([undefined]);
  });

  test.each([10, 3_000_000])(
    'a body of %i bytes is sent again while the application refuses connections',
    async size => {
      const { seen, local, ...nodes } = await setUp(hashing);
      nodes.active.router.route = { ...local, port: await unusedPort() };
      const body = randomBytes(size);
      const sent = send(nodes[entry].port, { method: 'POST' }, body);
      expect(await isPending(sent)).toBe(true);
      nodes.active.router.route = local;
      expect([(await sent).body, seen.length]).toEqual([hashOf(body), 1]);
    },
  );

  test('a pipelined request is sent after the answer to the one before', async () => {
    let value = 'old';
    const nodes = await setUp(async (request, response) => {
      if (request.method === 'PUT') value = await pause(50, await text(request));
      response.end(value);
    });
    const put = 'PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nnew';
    const client = raw(nodes[entry].port, put + GET);
    await expect.poll(() => client.received.match(/\n(old|new)/g)).toEqual(['\nnew', '\nnew']);
  });

  test("a body that the application leaves unread never joins another client's request", async () => {
    const sockets = new Set<Socket>();
    const application = createServer(socket =>
      socket.on('data', bytes => {
        sockets.add(socket);
        if (bytes.includes('HTTP')) socket.write('HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n');
      }),
    );
    const nodes = await proxiesBefore(await listening(application));
    for (let i = 0; i < 10; i++) await send(nodes[entry].port, { method: 'POST' }, 'body');
    expect(sockets.size).toBe(10);
  });

  test('an application may answer first, and then read the body', async () => {
    let read: Promise<string> | undefined;
    const nodes = await setUp((request, response) => {
      read = text(request);
      response.writeHead(202).end();
    });
    const client = raw(
      nodes[entry].port,
      'PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbo',
    );
    await expect.poll(() => client.received).toContain('202');
    client.socket.write('dy');
    expect(await read).toBe('body');
    await client.closed;
  });

  test('a client of HTTP/1.0 gets a reset if its answer breaks off', async () => {
    const { application, ...nodes } = await setUp((_, response) => response.write('half'));
    const client = raw(nodes[entry].port, 'GET / HTTP/1.0\r\n\r\n');
    const [{ socket }] = await once(application, 'request');
    await expect.poll(() => client.received).toMatch(/\r\n\r\nhalf$/);
    socket.destroy();
    expect(await client.closed).toBe(true);
  });

  test('a request that the application may have seen is not sent again', async () => {
    const { seen, ...nodes } = await setUp(request => request.socket.destroy());
    expect([(await send(nodes[entry].port)).status, seen.length]).toEqual([502, 1]);
  });

  test('a client that forges the header of a launcher is refused', async () => {
    const { seen, ...nodes } = await setUp();
    const { status } = await send(nodes[entry].port, { headers: { 'Kontiki-Forwarded': 'guess' } });
    expect([status, seen]).toEqual([503, []]);
  });

  test('the launcher answers the probes, and the application keeps /ready', async () => {
    const { seen, ...nodes } = await setUp();
    const { port, router } = nodes[entry];
    router.isReady = false;
    const paths = ['/_kontiki/ready', '/_kontiki/live?x', '/ready'];
    const answers = await Promise.all(paths.map(path => send(port, { path })));
    expect([answers.map(({ status }) => status), seen.length]).toEqual([[503, 200, 200], 1]);
  });
});

describe('the proxy', () => {
  test.runIf(HAS_PROCESS_LIST)(
    'rule epoch-end: an upload counts only while the application reads it',
    async () => {
      const { local, active } = await setUp();
      const application = createServer({ pauseOnConnect: true });
      onTestFinished(() => void application.close());
      await once(application.listen(0), 'listening');
      local.port = (application.address() as AddressInfo).port;
      const watch = new UploadWatch(local.port);
      const hasReadMore = () => watch.hasReadMore(local.requests.all);
      const client = raw(active.port, 'PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9999\r\n\r\na');
      const [socket] = (await once(application, 'connection')) as [Socket];
      onTestFinished(() => void socket.destroy());
      expect(hasReadMore()).toBe(false);
      // The system's buffers take these bytes.
      client.socket.write('more');
      await pause(QUIET_MS);
      expect(hasReadMore()).toBe(false);
      socket.resume();
      await expect.poll(hasReadMore).toBe(true);
      await expect.poll(hasReadMore).toBe(false);
    },
  );

  test('reuses a connection to the application only for a moment', async () => {
    const { seen, active } = await setUp();
    await send(active.port);
    await once(seen[0]!.socket, 'close', { signal: AbortSignal.timeout(4000) });
    for (let i = 0; i < 30; i++) await send(active.port);
    expect(new Set(seen.map(({ socket }) => socket)).size).toBeLessThan(30);
  });

  test('gives up no connection because its own event loop was blocked', async () => {
    const { application, local, active } = await setUp();
    let connections = 0;
    application.on('connection', () => connections++);
    const { all } = local.requests;
    vi.spyOn(all, 'add').mockImplementationOnce(request => {
      all.add(request);
      setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100));
    });
    expect([(await send(active.port)).status, connections]).toEqual([200, 1]);
  });

  test('rule held-requests: held requests have a limit of number and of time', async () => {
    const { standby, seen } = await setUp(undefined, { hold: { count: 2, ms: 1000 } });
    standby.router.route = null;
    const sent = [1, 2, 3].map(() => send(standby.port));
    await Promise.race(sent);
    for (const { status, headers } of await Promise.all(sent))
      expect([status, headers['retry-after']]).toEqual([503, '5']);
    expect(seen).toEqual([]);
  });

  test('rule held-requests: a stopping node fails its probe, forwards what it holds, and refuses the rest at its limit', async () => {
    const { active, standby, remote } = await setUp();
    standby.router.route = null;
    const forwarded = send(standby.port);
    await pause(QUIET_MS);
    standby.proxy.beginStop();
    expect((await send(standby.port, { path: '/_kontiki/ready' })).status).toBe(503);
    const closed = standby.proxy.close(60_000);
    standby.router.route = remote;
    expect(await forwarded).toMatchObject({ status: 200, headers: { connection: 'close' } });
    await closed;

    active.router.route = null;
    const held = send(active.port);
    await pause(QUIET_MS);
    await active.proxy.close(50);
    expect((await held).status).toBe(503);
  });

  test('counts each request once, and the wait of its answer on the active node', async () => {
    const { active, standby, remote } = await setUp();
    await send(standby.port, { path: '/_kontiki/live' });
    standby.router.route = null;
    const held = send(standby.port);
    await expect.poll(() => [standby.proxy.counts.held, standby.proxy.waiting]).toEqual([1, 1]);
    standby.router.route = remote;
    await held;
    expect(standby.proxy.counts).toMatchObject({ requests: 1, held: 1, answers: 0, waitMs: 0 });
    expect(active.proxy.counts).toMatchObject({ requests: 0, held: 0, answers: 1 });

    active.router.route = null;
    const refused = send(active.port);
    await expect.poll(() => active.proxy.waiting).toBe(1);
    await active.proxy.close(0);
    await refused;
    expect(active.proxy.counts).toMatchObject({ requests: 1, refused: 1, failed: 0 });
  });

  test('rule held-requests: a request that is forwarded just as the active node stops goes to the successor', async () => {
    const { active, standby, local } = await setUp();
    await send(standby.port);
    active.router.route = null;
    const closed = active.proxy.close(60_000);
    // A connection that the stop closes under a request would be a 502, so the port must still answer.
    expect((await send(active.port, { headers: { [FORWARDED]: 'key' } })).status).toBe(503);
    const late = send(standby.port);
    expect(await isPending(late)).toBe(true);
    standby.router.route = local;
    expect((await late).body).toBe('ok');
    await closed;
  });

  test("a stopping standby answers a busy client's next request, and then closes its connection", async () => {
    const { standby } = await setUp();
    const agent = new http.Agent({ keepAlive: true });
    onTestFinished(() => agent.destroy());
    await send(standby.port, { agent });
    const closed = standby.proxy.close(60_000);
    const late = await send(standby.port, { agent });
    expect(late).toMatchObject({ status: 200, headers: { connection: 'close' } });
    await closed;
  });

  test('gives up a POST at a frozen launcher once its epoch has ended, and repeats a GET', async () => {
    const { standby, remote, seen } = await setUp();
    let arrived = 0;
    const frozen = socketsWith(1).createServer(socket => socket.once('data', () => arrived++));
    standby.router.route = { ...remote, port: await listening(frozen) };
    const sent = [send(standby.port, { method: 'POST' }), send(standby.port)];
    await expect.poll(() => arrived).toBe(2);
    expect(await isPending(Promise.race(sent))).toBe(true);
    Object.assign(standby.router, { epoch: 2, route: { ...remote, epoch: 2 } });
    expect((await Promise.all(sent)).map(({ status }) => status)).toEqual([502, 200]);
    expect(seen.map(({ method }) => method)).toEqual(['GET']);
  });

  test('forgets the pipelined requests of a client that leaves', async () => {
    const { active, seen, local } = await setUp(() => {});
    const client = raw(active.port, GET.repeat(3));
    await expect.poll(() => seen.length).toBe(1);
    client.socket.resetAndDestroy();
    await expect.poll(() => local.requests.all.size).toBe(0);
    expect(seen).toHaveLength(1);
  });

  test('does not send a held request whose client has left', async () => {
    const { standby, remote, seen } = await setUp();
    standby.router.route = null;
    const client = raw(standby.port, 'POST /left HTTP/1.1\r\nHost: a\r\n\r\n');
    client.socket.end();
    await client.closed;
    standby.router.route = remote;
    await send(standby.port);
    expect(seen.map(({ url }) => url)).toEqual(['/']);
  });

  test('repeats a GET whose node is lost only once, and no answer that has begun', async () => {
    const { standby, remote } = await setUp();
    let arrived = 0;
    const lost = socketsWith(1).createServer(socket =>
      socket.once('data', bytes => {
        arrived += 1;
        socket.end(bytes.includes('/begun') ? 'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n' : '');
      }),
    );
    standby.router.route = { ...remote, port: await listening(lost) };
    expect([(await send(standby.port)).status, arrived]).toEqual([502, 2]);
    await expect(send(standby.port, { path: '/begun' })).rejects.toThrow('aborted');
    expect(arrived).toBe(3);
  });

  test.each(['active', 'standby'] as const)(
    'sends a GET that a deposed node holds at its gate to the successor: %s',
    async entry => {
      const { majority, seen, remote, ...nodes } = await setUp();
      const successor = await setUp((_, response) => response.end('successor'));
      majority.fallSilent();
      const sent = send(nodes[entry].port);
      await expect.poll(() => seen.length).toBe(1);
      majority.depose();
      nodes[entry].router.route = successor.remote;
      expect((await sent).body).toBe('successor');
    },
  );

  test('holds a request while no address of the active node takes a connection', async () => {
    const { standby, remote } = await setUp();
    const lookups = vi.spyOn(resolver, 'lookup');
    // The resolver gives this name both addresses of loopback.
    standby.router.route = { ...remote, host: 'localhost', port: await unusedPort() };
    const sent = send(standby.port, { method: 'POST' }, 'body');
    await expect.poll(() => lookups.mock.calls.length).toBeGreaterThan(1);
    standby.router.route = remote;
    expect((await sent).status).toBe(200);
  });

  test('limits the time to connect to another launcher', async () => {
    const { standby, remote } = await setUp();
    const silent = createServer(socket => socket.resume());
    const other = { ...remote, port: await listening(silent) };
    standby.router.route = other;
    const sent = send(standby.port, { method: 'POST' });
    await once(silent, 'connection');
    standby.router.route = remote;
    expect(await standby.proxy.probe(other)).toBe('no connection within 3 s');
    expect((await sent).status).toBe(200);
    expect(await standby.proxy.probe(remote)).toBe(null);
  });

  test('encrypts what it forwards, and demands that of other launchers', async () => {
    const { active, standby, remote, seen } = await setUp();
    let recorded = '';
    const recorder = createServer(socket => {
      const onward = connect(active.port, HOST).on('error', () => {});
      for (const side of [socket, onward]) side.on('data', bytes => (recorded += bytes));
      socket.pipe(onward).pipe(socket);
    });
    const port = await listening(recorder);
    standby.router.route = { ...remote, port };
    expect((await send(standby.port, { method: 'POST' }, 'password')).status).toBe(200);
    expect(recorded).toMatch(/^(?!.*(password|HTTP)).+/s);

    const stranger = await proxyFor(remote, { peerSockets: socketsWith(2) });
    expect(await stranger.proxy.probe(remote)).toContain('another secret');
    const inClear = await proxyFor(remote, { peerSockets: null });
    const plain = send(inClear.port, { method: 'POST' }, 'password');
    expect([await isPending(plain), seen.length]).toEqual([true, 1]);
    await inClear.proxy.close(0);
    // The close may meet one of its repeated attempts, whose outcome the proxy then does not know.
    expect((await plain).status).toBeOneOf([502, 503]);
    expect(seen).toHaveLength(1);
  });

  const hasAddress = Object.values(networkInterfaces())
    .flat()
    .some(one => one?.family === 'IPv4' && !one.internal);

  test.runIf(requirement('an address beyond loopback', hasAddress))(
    'lets only a local client reach the application from loopback',
    async () => {
      const { active, standby } = await setUp(
        ({ socket }, response) => response.end(socket.remoteAddress),
        { peerSockets: null },
      );
      const from = async (address: string) => {
        const headers = { [FORWARDED]: 'key', 'Keep-Alive': `sender="${address} 1"` };
        return (await send(active.port, { headers })).body;
      };
      for (const address of ['203.0.113.9', '10.0.0.9', '2001:db8::9']) {
        expect([await from('127.0.0.1'), (await send(standby.port)).body]).toEqual([HOST, HOST]);
        expect(await from(address)).toMatch(/^(?!127\.)\d/);
      }
    },
  );

  test('rule held-requests: releases held requests in a window that grows, also if none is answered', async () => {
    const { active, local, seen } = await setUp(() => {});
    const { router } = active;
    router.route = null;
    for (let i = 0; i < 60; i++) raw(active.port, GET);
    await pause(QUIET_MS);
    router.route = local;
    router.onTick();
    expect(local.requests.all.size).toBeLessThanOrEqual(2);
    await expect.poll(() => seen.length).toBe(60);
  });

  test('closes the longest idle connection at its limit, and none with a request', async () => {
    const waiting: http.ServerResponse[] = [];
    const { active } = await setUp(
      ({ url }, response) => (url === '/wait' ? waiting.push(response) : response.end('ok')),
      { socketsMax: 5 },
    );
    const busy = raw(active.port, GET.replace('/', '/wait'));
    await expect.poll(() => waiting.length).toBe(1);
    const clients = [];
    for (let i = 0; i < 4; i++) {
      const client = raw(active.port, GET);
      await expect.poll(() => client.received).toMatch(/ok$/);
      clients.push(client);
    }
    await Promise.all(clients.slice(0, 2).map(({ closed }) => closed));
    waiting[0]!.end('late');
    await expect.poll(() => busy.received).toMatch(/late$/);
    expect(clients.slice(2).map(({ socket }) => socket.closed)).toEqual([false, false]);
  });

  test('refuses requests at its limit and says why, but still answers the probes', async () => {
    const { active, seen } = await setUp(() => {}, { socketsMax: 9 });
    for (let i = 0; i < 4; i++) raw(active.port, GET);
    await expect.poll(() => seen.length).toBe(4);
    expect((await send(active.port)).status).toBe(503);
    expect((await send(active.port, { path: '/_kontiki/live' })).status).toBe(200);
    expect(active.logged).toEqual([expect.stringContaining('ulimit -n')]);
  });

  test('rule epoch-end: an answer below 500 and a slow download are progress', async () => {
    const { active, local } = await setUp(({ url }, response) => {
      if (url === '/large') response.end(Buffer.alloc(50_000_000));
      else response.writeHead(Number(url!.slice(1))).end();
    });
    const progressAfter = async (path: string) => {
      await send(active.port, { path });
      return [local.requests.showProgress(), local.requests.showProgress()];
    };
    expect(await progressAfter('/404')).toEqual([true, false]);
    expect(await progressAfter('/500')).toEqual([false, false]);
    raw(active.port, GET.replace('/', '/large')).socket.pause();
    await expect.poll(() => [0, 1].every(() => local.requests.showProgress())).toBe(true);
  });

  test('gives no other client a connection that has had a 5xx or a POST', async () => {
    const { active, seen } = await setUp(({ method }, response) =>
      response.writeHead(method === 'GET' ? 500 : 200).end(),
    );
    for (let i = 0; i < 10; i++) await send(active.port, { method: i % 2 ? 'GET' : 'POST' });
    expect(new Set(seen.map(({ socket }) => socket)).size).toBe(10);
  });

  test('repeats a GET at the successor, although the lost node still takes connections', async () => {
    const { standby, remote } = await setUp();
    const dying = socketsWith(1).createServer(socket =>
      socket.once('data', () => {
        socket.destroy();
        setTimeout(() => (standby.router.route = remote), 100);
      }),
    );
    standby.router.route = { ...remote, key: 'earlier', port: await listening(dying) };
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
    onTestFinished(() => clock.mockRestore());
    const { status } = await send(standby.port);
    clock.mockRestore();
    expect(status).toBe(200);
  });

  test('answers 408 to a head that takes a minute, and closes a connection that stays idle', async () => {
    const { active } = await setUp();
    const slow = raw(active.port, 'GET / HTT');
    const idle = raw(active.port, GET);
    await expect.poll(() => idle.received).toMatch(/ok$/);
    const now = performance.now.bind(performance);
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 61_000);
    await slow.closed;
    expect([slow.received.slice(9, 12), idle.socket.closed]).toEqual(['408', false]);
    clock.mockImplementation(() => now() + 621_000);
    await idle.closed;
    clock.mockRestore();
  });

  test('survives requests and answers that are no HTTP', async () => {
    const { active, standby } = await setUp(({ socket }) =>
      socket.end('HTTP/1.1 099 Odd\r\nContent-Length: 0\r\n\r\n'),
    );
    for (const bytes of [
      '\0\x01',
      'GET /\x7f\xff HTTP/1.1\r\nHost: a\r\n\r\n',
      'CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n',
    ])
      raw(standby.port, bytes);
    expect((await send(active.port)).status).toBe(502);
    expect(active.proxy.counts.failed).toBeGreaterThan(0);
    expect((await send(standby.port, { path: '/_kontiki/live' })).status).toBe(200);
  });
});
