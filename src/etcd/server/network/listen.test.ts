import { once } from 'node:events';
import net from 'node:net';
import { networkInterfaces } from 'node:os';
import { Duplex, PassThrough } from 'node:stream';
import { afterEach, expect, test, vi } from 'vitest';
import { HeldBytes } from '../../grpc/http2/held-bytes.ts';
import type { HttpExchange } from '../../grpc/server/http-call.ts';
import { httpSockets, listen } from './listen.ts';

const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** A server that answers nobody, and a client of it. */
async function unanswered(requests: number) {
  const held = new HeldBytes(1e9);
  const http = httpSockets(() => {}, held);
  const server = net.createServer(http.accept);
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve));
  const socket = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1');
  const closed = new Promise<void>(resolve => socket.on('error', () => {}).on('close', resolve));
  socket.resume();
  socket.write('GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(requests));
  closing.push(() => {
    socket.destroy();
    http.close();
    server.close();
  });
  return { held, socket, closed };
}

test('requests that wait for an answer are on the account, until their client has gone', async () => {
  const { held, socket } = await unanswered(50);
  await vi.waitFor(() => expect(held.bytes).toBeGreaterThan(50 * 10_000), 15_000);
  socket.destroy();
  await vi.waitFor(() => expect(held.bytes).toBe(0), 15_000);
});

test('a client that asks on and on without an answer loses its connection', async () => {
  const { held, closed } = await unanswered(500);
  await closed;
  await vi.waitFor(() => expect(held.bytes).toBe(0), 15_000);
});

test('a request has to be whole in time, however it drips', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  try {
    const http = httpSockets(() => {}, new HeldBytes(1e9));
    const silent = new PassThrough();
    const dripping = new PassThrough();
    for (const socket of [silent, dripping]) http.accept(socket);
    dripping.write('GET /version HTTP/1.1\r\nX: ');
    for (let second = 0; second < 9; second++) {
      dripping.write('a');
      vi.advanceTimersByTime(1000);
    }
    expect([silent.destroyed, dripping.destroyed]).toEqual([false, false]);
    vi.advanceTimersByTime(1000);
    expect([silent.destroyed, dripping.destroyed]).toEqual([true, true]);
  } finally {
    vi.useRealTimers();
  }
});

const HIDDEN = 'GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n';

test.each([
  ['two kinds of length', `Content-Length: 6\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`],
  ['two lengths', 'Content-Length: 0\r\nContent-Length: 40\r\n\r\n'],
  ['a length that covers it', `Content-Length: ${HIDDEN.length}\r\n\r\n`],
])('no request hides in the body of another one with %s', async (_, rest) => {
  const urls: (string | undefined)[] = [];
  const http = httpSockets(exchange => {
    urls.push(exchange.path);
    exchange.onEnd = () => exchange.end('');
  }, new HeldBytes(1e9));
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  closing.push(() => http.close());
  http.accept(socket);
  socket.push(`POST /version HTTP/1.1\r\nHost: x\r\n${rest}${HIDDEN}`);
  socket.push(null);
  await new Promise(resolve => socket.once('close', resolve));
  expect(urls).not.toContain('/metrics');
});

const hasIpv6 = Object.values(networkInterfaces()).some(all => all?.some(a => a.address === '::1'));

test.skipIf(!hasIpv6)('clients reach a server at localhost in both families', async () => {
  const listener = await listen('listen-client-urls', 'http://localhost:0', socket => {
    socket.destroy();
  });
  closing.push(() => void listener.close());
  for (const host of ['127.0.0.1', '::1']) {
    const socket = net.connect({ host, port: Number(new URL(listener.url).port) });
    await once(socket, 'connect');
    socket.destroy();
  }
});

test('a client that waits for a lock or a watch keeps its connection', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  closing.push(() => vi.useRealTimers());
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  socket.push('POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}');
  await new Promise<void>(onEnd =>
    httpSockets(exchange => Object.assign(exchange, { onEnd }), new HeldBytes(1e9)).accept(socket),
  );
  vi.advanceTimersByTime(3_600_000);
  expect(socket.destroyed).toBe(false);
});

test('an idle connection lasts two minutes after its last response', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  closing.push(() => vi.useRealTimers());
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  // Node's own limit for idle connections is a timeout of the socket.
  const setTimeout = vi.fn();
  Object.assign(socket, { setTimeout });
  const held = new HeldBytes(1e9);
  socket.push('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
  const exchange = await new Promise<HttpExchange>(begun =>
    httpSockets(begun, held).accept(socket),
  );
  vi.advanceTimersByTime(100_000);
  exchange.end('');
  while (held.bytes > 0) await new Promise(setImmediate);
  vi.advanceTimersByTime(119_000);
  expect([socket.destroyed, setTimeout.mock.calls]).toEqual([false, []]);
  vi.advanceTimersByTime(1000);
  expect(socket.destroyed).toBe(true);
});
