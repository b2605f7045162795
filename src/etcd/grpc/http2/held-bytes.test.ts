import http2 from 'node:http2';
import net from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { createGrpcServer } from '../server/server.ts';
import { HeldBytes } from './held-bytes.ts';

const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

async function serving(held: HeldBytes): Promise<string> {
  const grpc = createGrpcServer({
    held,
    handlers: {
      '/t.T/Large': { kind: 'unary', handle: call => call.respond(new Uint8Array(400_000)) },
    },
  });
  const server = net.createServer(socket => grpc.accept(socket));
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve));
  closing.push(() => {
    grpc.close();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`;
}

function client(url: string, initialWindowSize: number) {
  const session = http2.connect(url, { settings: { initialWindowSize } });
  session.on('error', () => {});
  closing.push(() => session.destroy());
  const ask = () =>
    new Promise<number>(resolve => {
      const stream = session.request({
        ':method': 'POST',
        ':path': '/t.T/Large',
        'content-type': 'application/grpc',
      });
      let bytes = 0;
      stream.on('data', chunk => {
        bytes += chunk.length;
      });
      stream.on('error', () => {}).on('close', () => resolve(bytes));
      stream.end(Buffer.from([0, 0, 0, 0, 0]));
    });
  const turnedOut = new Promise<number>(resolve => session.once('goaway', code => resolve(code)));
  return { ask, turnedOut };
}

test('when all clients together leave too much unread, the one with the most has to go', async () => {
  const held = new HeldBytes(1_500_000);
  const url = await serving(held);
  const modest = client(url, 0);
  const greedy = client(url, 0);
  const honest = client(url, 1_000_000);
  void modest.ask();
  expect(await honest.ask()).toBe(400_005);
  for (let i = 0; i < 4; i++) void greedy.ask();
  expect(await greedy.turnedOut).toBe(http2.constants.NGHTTP2_ENHANCE_YOUR_CALM);
  expect(await honest.ask()).toBe(400_005);
  expect(held.isExceeded).toBe(false);
  const first = await Promise.race([modest.turnedOut, honest.ask().then(() => 'still there')]);
  expect(first).toBe('still there');
});
