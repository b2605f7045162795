// Rule `tcp-gate`: the ports of --tcp at an active node and a standby, with the real gate. ports.waiting.test.ts has real launchers.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { AddressRanges } from '../../../src/library/run/proxy/proxies.ts';
import {
  HOST,
  isPending,
  listening,
  proxiesBefore,
  proxyFor,
  raw,
  send,
  setUp,
  socketsWith,
  type TestOptions,
} from './proxies.ts';

const POLL = { interval: 2, timeout: 10_000 };
/** The value of `closed` for a client that has got a reset. */
const RESET = true;

async function relayed(serve: (socket: Socket) => void, options: TestOptions = {}) {
  const application = createServer({ allowHalfOpen: true }, serve);
  const ownPort = await listening(application);
  return { application, ownPort, ...(await proxiesBefore(ownPort, { ownPort, ...options })) };
}

const echo = (socket: Socket) => void socket.pipe(socket);

describe.each(['active', 'standby'] as const)('a port of the %s node', entry => {
  test('relays any bytes, and the end of each side', async () => {
    const nodes = await relayed(echo);
    // It begins as a TLS handshake does.
    const bytes = Buffer.concat([Buffer.of(0x16), randomBytes(5_000_000)]);
    const client = connect({ host: HOST, port: nodes[entry].tcpPort, allowHalfOpen: true });
    expect((await buffer(client.end(bytes))).equals(bytes)).toBe(true);
    await expect.poll(() => nodes.local.requests.all.size, POLL).toBe(0);
  });

  test.each(['the client', 'its node'])('passes a cut by %s on as a reset', async by => {
    const { application, ...nodes } = await relayed(() => {});
    const client = raw(nodes[entry].tcpPort, 'half an upload');
    const [socket] = (await once(application, 'connection')) as [Socket];
    await once(socket, 'data');
    const ended = once(socket, 'end');
    if (by === 'the client') client.socket.resetAndDestroy();
    else void nodes[entry].proxy.close(0);
    await expect(ended).rejects.toThrow('ECONNRESET');
  });

  test('holds a client that has ended its side until the application listens, and says so', async () => {
    const { application, ownPort, ...nodes } = await relayed(echo);
    await once(application.close(), 'close');
    const client = raw(nodes[entry].tcpPort, 'question');
    client.socket.end();
    await once(client.socket, 'finish');
    const now = performance.now.bind(performance);
    let aheadMs = 0;
    using _ = vi.spyOn(performance, 'now').mockImplementation(() => now() + aheadMs);
    const reported = () => {
      aheadMs += 30;
      return nodes.active.proxy.unconnected;
    };
    await expect.poll(reported, POLL).toContain(`for port ${ownPort} wait`);
    application.listen(ownPort, HOST);
    expect([await client.closed, client.received]).toEqual([!RESET, 'question']);
    aheadMs += 30_000;
    expect(nodes.active.proxy.unconnected).toBeNull();
  });

  test('holds the greeting of a server that speaks first', async () => {
    const { majority, ...nodes } = await relayed(socket => socket.end('hello'));
    majority.fallSilent();
    const asked = majority.asked();
    const client = raw(nodes[entry].tcpPort, '');
    await asked;
    expect([await isPending(client.closed), client.received]).toEqual([true, '']);
    majority.answerAgain();
    expect([await client.closed, client.received]).toEqual([!RESET, 'hello']);
  });

  test.each([
    ['the answer to a message', 'write', 'write'],
    ["the answer to the end of the client's side", 'end', 'write'],
    ['a close that acknowledges a message', 'write', 'end'],
    ['a message after a write', null, 'write'],
  ] as const)(
    'of a deposed node holds %s back, and resets the connection',
    async (_, asks, answers) => {
      const { application, majority, ...nodes } = await relayed(socket => socket.write('first'));
      const client = raw(nodes[entry].tcpPort, '');
      const [socket] = (await once(application, 'connection')) as [Socket];
      await expect.poll(() => client.received, POLL).toBe('first');
      majority.fallSilent();
      if (asks === null) majority.hasChanges = true;
      else {
        client.socket[asks](asks === 'write' ? 'question' : '');
        await once(socket.resume(), asks === 'write' ? 'data' : 'end');
      }
      const asked = majority.asked();
      socket[answers](answers === 'write' ? 'secret' : '');
      await asked;
      majority.depose();
      expect([await client.closed, client.received]).toEqual([RESET, 'first']);
    },
  );

  test('holds a connection while no application serves, or it does not listen yet', async () => {
    const { local, ...nodes } = await relayed(echo);
    let host: string | null = null;
    nodes.active.router.route = null;
    const client = raw(nodes[entry].tcpPort, 'early');
    expect(await isPending(client.closed)).toBe(true);
    const ports = { problem: null, keepsConnections: false, hostOf: () => host };
    nodes.active.router.route = { ...local, ports };
    expect([await isPending(client.closed), client.received]).toEqual([true, '']);
    host = HOST;
    await expect.poll(() => client.received, POLL).toBe('early');
  });

  test('resets a connection that has waited for too long', async () => {
    const nodes = await relayed(echo, { hold: { count: 9, ms: 50 } });
    nodes.active.router.route = null;
    expect(await raw(nodes[entry].tcpPort, '').closed).toBe(RESET);
    expect(nodes[entry].proxy.counts).toMatchObject({ requests: 1, refused: 1 });
  });

  test("does not delay a stop, and passes on the application's reset", async () => {
    const { application, local, ...nodes } = await relayed(socket => socket.write('first'));
    for (const end of [
      (socket: Socket) => socket.resetAndDestroy(),
      () => local.requests.cut('endless'),
    ]) {
      const client = raw(nodes[entry].tcpPort, '');
      const [socket] = await once(application, 'connection');
      await expect.poll(() => client.received, POLL).toBe('first');
      await local.requests.finished();
      end(socket);
      expect(await client.closed).toBe(RESET);
    }
  });

  test('stops the application for a client that does not read, and closes when it leaves', async () => {
    const { application, ...nodes } = await relayed(() => {});
    const client = raw(nodes[entry].tcpPort, '');
    client.socket.pause();
    const [socket] = (await once(application, 'connection')) as [Socket];
    const written = new Promise(resolve => socket.write(Buffer.alloc(60_000_000), resolve));
    expect(await isPending(written)).toBe(true);
    client.socket.destroy();
    await expect.poll(() => socket.destroyed, POLL).toBe(true);
  });
});

describe('a standby', () => {
  test("sends a client's bytes only to a launcher that has accepted the connection", async () => {
    const { standby, remote } = await relayed(echo);
    let heard = '';
    // It answers as 0.13 does.
    const older = socketsWith(1).createServer(socket =>
      socket.on('data', bytes => {
        heard += bytes;
        socket.end('HTTP/1.1 501 Not Implemented\r\nContent-Length: 0\r\n\r\n');
      }),
    );
    standby.router.route = { ...remote, port: await listening(older) };
    const client = raw(standby.tcpPort, 'password');
    await expect.poll(() => heard, POLL).toMatch(/^CONNECT.*CONNECT/s);
    standby.router.route = remote;
    await expect.poll(() => client.received, POLL).toBe('password');
    expect(heard).not.toContain('password');
  });

  test('says so if the active node lacks the port', async () => {
    const { remote, ownPort } = await relayed(echo);
    const other = await proxyFor(remote, { ownPort: ownPort + 1 });
    expect(await raw(other.tcpPort, '').closed).toBe(RESET);
    expect(other.logged).toEqual([expect.stringContaining('the same OWN')]);
  });
});

test('a standby makes a limited number of connections at a time', async () => {
  const silent = createServer();
  const port = await listening(silent);
  const route = { epoch: 1, key: 'key', host: HOST, port, node: 1, peerHost: HOST };
  const { proxy, tcpPort } = await proxyFor(route, { ownPort: 1, peerSockets: null });
  for (let i = 0; i < 40; i++) raw(tcpPort, '');
  await expect.poll(() => [proxy.counts.requests, proxy.waiting], POLL).toEqual([40, 8]);
  await pause(50);
  expect(proxy.waiting).toBe(8);
});

describe('the port for HTTP', () => {
  test.each([
    ['without the key', 'guess', { peerSockets: null }],
    ["without the peers' encryption", 'key', {}],
  ])('opens no connection of --tcp %s', async (_, key, options) => {
    const { active, ownPort } = await relayed(socket => socket.end('secret'), options);
    const head = `CONNECT ${ownPort} HTTP/1.1\r\nKontiki-Forwarded: ${key}\r\nConnection: close\r\n\r\n`;
    const client = raw(active.port, head);
    await client.closed;
    expect(client.received).toMatch(/^HTTP\/1.1 503(?!.*secret)/s);
  });

  test('answers only the probes for a program without HTTP', async () => {
    const { standby } = await relayed(echo, { hasHttp: false });
    const answers = ['/', '/_kontiki/ready'].map(path => send(standby.port, { path }));
    expect((await Promise.all(answers)).map(({ status }) => status)).toEqual([404, 200]);
  });

  test('rule trusted-proxies: judges a forwarded request by its original sender', async () => {
    const proxies = new AddressRanges(['192.0.2.5']);
    const { active, seen } = await setUp(undefined, { proxies, peerSockets: null });
    const headers = { 'Kontiki-Forwarded': 'key', 'Keep-Alive': 'sender="10.0.0.9 1"' };
    expect([(await send(active.port, { headers })).status, seen]).toEqual([403, []]);
    expect(active.logged).toEqual([expect.stringContaining('from 10.0.0.9 has got 403')]);
  });
});
