// Two proxies in one process, a standby in front of the active one, with a gate that the test opens and closes.

import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as http from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Gate } from '../../../src/library/run/launcher/gate.ts';
import { OpenRequests } from '../../../src/library/run/launcher/open-requests.ts';
import type { Route } from '../../../src/library/run/launcher/route.ts';
import { HAS_PROCESS_LIST } from '../../../src/library/run/process/process-list.ts';
import { UploadWatch } from '../../../src/library/run/process/upload-watch.ts';
import { FORWARDED } from '../../../src/library/run/proxy/headers.ts';
import { type HoldLimits, ProxyServer } from '../../../src/library/run/proxy/proxy.ts';
import { freePorts } from '../../support/process-ports.ts';

const HOST = '127.0.0.1';
/** Long enough for a wrong answer to arrive. A slow machine can only make such a test pass. */
const QUIET_MS = 150;

class TestGate {
  arrivals = 0;
  #closed: Promise<void> | null = null;
  #end = { resolve() {}, reject(_: Error) {} };
  arrive = () => this.arrivals++;
  pass = () => this.#closed;

  close(): void {
    this.#closed = new Promise((resolve, reject) => (this.#end = { resolve, reject }));
  }

  open(): void {
    this.#end.resolve();
    this.#closed = null;
  }

  fail(): void {
    this.#end.reject(new Error('deposed'));
  }
}

async function proxyAt(port: number, route: Route | null, limits?: HoldLimits) {
  const proxy = new ProxyServer(limits);
  const router = { route, epoch: 1, isLive: true, isReady: true, onTick() {} };
  await proxy.listen(HOST, port);
  proxy.routeBy(router);
  const timer = setInterval(() => router.onTick(), 10);
  onTestFinished(() => {
    clearInterval(timer);
    return proxy.close(0);
  });
  return { proxy, router, port };
}

async function setUp(
  listener: http.RequestListener = (_, response) => response.end('ok'),
  limits?: HoldLimits,
) {
  const [port, activePort, standbyPort, unused] = (await freePorts(4)) as [
    number,
    number,
    number,
    number,
  ];
  const seen: http.IncomingMessage[] = [];
  const application = http.createServer((request, response) => {
    seen.push(request);
    listener(request, response);
  });
  await once(application.listen(port, HOST), 'listening');
  onTestFinished(() => application.close().closeAllConnections());
  const gate = new TestGate();
  const requests = new OpenRequests();
  const local = { epoch: 1, key: 'key', host: HOST, port, gate: gate as unknown as Gate, requests };
  const remote = { epoch: 1, key: 'key', host: HOST, port: activePort, node: 1 };
  const active = await proxyAt(activePort, local);
  const standby = await proxyAt(standbyPort, remote, limits);
  return { application, seen, gate, local, remote, active, standby, unused };
}

function open(port: number, options: http.RequestOptions = {}) {
  const request = http.request({ host: HOST, port, agent: false, ...options });
  const answered = once(request, 'response').then(([answer]) => answer as http.IncomingMessage);
  answered.catch(() => {});
  return { request, answered };
}

async function send(port: number, options: http.RequestOptions = {}, body?: Buffer | string) {
  const { request, answered } = open(port, options);
  request.end(body);
  const answer = await answered;
  return { status: answer.statusCode, headers: answer.headers, body: await text(answer) };
}

function raw(port: number, bytes: string) {
  const socket = connect(port, HOST).on('error', () => {});
  const client = { socket, received: '' };
  socket.on('data', piece => (client.received += piece)).write(bytes);
  onTestFinished(() => void socket.destroy());
  return client;
}

const hashOf = (bytes: Buffer | string) => createHash('sha256').update(bytes).digest('hex');
const hashing: http.RequestListener = async (request, response) =>
  response.end(hashOf(Buffer.concat(await request.toArray())));
const isPending = (work: Promise<unknown>) =>
  Promise.race([work.then(() => false), pause(QUIET_MS, true)]);

describe.each(['active', 'standby'] as const)('through the %s node', entry => {
  test('the head and each piece of an event stream wait for the gate', async () => {
    const { application, gate, local, ...nodes } = await setUp(() => {});
    gate.close();
    const { request, answered } = open(nodes[entry].port);
    request.end();
    const [, response] = await once(application, 'request');
    response.writeHead(200, { 'Content-Type': 'text/event-stream' }).flushHeaders();
    expect(await isPending(answered)).toBe(true);
    gate.open();
    const answer = await answered;
    gate.close();
    response.write('data: 1\n\n');
    const piece = once(answer, 'data');
    expect(await isPending(piece)).toBe(true);
    gate.open();
    expect(String(await piece)).toBe('data: 1\n\n');
    await local.requests.finished();
    local.requests.cut('endless');
    await expect(text(answer)).rejects.toThrow('aborted');
  });

  test('a gate that fails gives 502, and nothing of the answer', async () => {
    const { gate, seen, ...nodes } = await setUp((_, response) =>
      response.setHeader('Secret', '1').end('written'),
    );
    gate.close();
    const sent = send(nodes[entry].port);
    await expect.poll(() => seen.length).toBe(1);
    await pause(QUIET_MS);
    gate.fail();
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

  test('headers keep their spelling and order, and the client is added to X-Forwarded-For once', async () => {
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
      ...{ host: 'shop', 'x-own': '1', 'content-length': '0', connection: 'keep-alive' },
      'x-forwarded-for': '10.0.0.1, 127.0.0.1',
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

  test('a WebSocket passes the gate, and each message of the client asks for a confirmation', async () => {
    const { application, gate, local, ...nodes } = await setUp();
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
      .toMatch(/^HTTP\/1.1 101.*Upgrade: websocket\r\n\r\nhello early$/s);
    const { arrivals } = gate;
    gate.close();
    client.socket.write(' later');
    await expect.poll(() => gate.arrivals).toBe(arrivals + 1);
    await pause(QUIET_MS);
    expect(client.received).toMatch(/early$/);
    gate.open();
    await expect.poll(() => client.received).toMatch(/early later$/);
    const large = 'x'.repeat(5_000_000);
    client.socket.write(large);
    await expect.poll(() => client.received.endsWith(large)).toBe(true);
    client.socket.destroy();
    await expect.poll(() => local.requests.all.size).toBe(0);
  });

  test('rule 12: a request waits while no application serves, and gets 100 Continue only then', async () => {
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
      const { seen, local, unused, ...nodes } = await setUp(hashing);
      nodes.active.router.route = { ...local, port: unused };
      const body = randomBytes(size);
      const sent = send(nodes[entry].port, { method: 'POST' }, body);
      expect(await isPending(sent)).toBe(true);
      nodes.active.router.route = local;
      expect([(await sent).body, seen.length]).toEqual([hashOf(body), 1]);
    },
  );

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
    'rule 9: an upload counts only while the application reads it',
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

  test('rule 12: held requests have a limit of number and of time', async () => {
    const { standby, seen } = await setUp(undefined, { count: 2, ms: 1000 });
    standby.router.route = null;
    const sent = [1, 2, 3].map(() => send(standby.port));
    await Promise.race(sent);
    for (const { status, headers } of await Promise.all(sent))
      expect([status, headers['retry-after']]).toEqual([503, '5']);
    expect(seen).toEqual([]);
  });

  test('rule 12: a stopping node fails its probe, forwards what it holds, and refuses the rest at its limit', async () => {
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

  test('rule 12: a request that is forwarded just as the active node stops goes to the successor', async () => {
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

  test('gives up a request at a frozen launcher once its epoch has ended', async () => {
    const { standby, remote, unused } = await setUp();
    const frozen = createServer(socket => socket.on('error', () => {}).resume()).listen(
      unused,
      HOST,
    );
    onTestFinished(() => void frozen.close());
    standby.router.route = { ...remote, port: unused };
    const sent = send(standby.port);
    await once(frozen, 'connection');
    expect(await isPending(sent)).toBe(true);
    standby.router.epoch = 2;
    expect((await sent).status).toBe(502);
  });

  test('forgets the pipelined requests of a client that leaves', async () => {
    const { active, seen, local } = await setUp(() => {});
    const client = raw(active.port, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(3));
    await expect.poll(() => seen.length).toBe(3);
    client.socket.destroy();
    await expect.poll(() => local.requests.all.size).toBe(0);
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
    expect((await send(standby.port, { path: '/_kontiki/live' })).status).toBe(200);
  });
});
