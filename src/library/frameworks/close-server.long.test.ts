import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { closingStreams } from './close-server.ts';
import { QUIET_MS } from './open-responses.ts';

test('a server closes beside a WebSocket and an event stream, after its slow request', async () => {
  const server = createServer(({ url }, response) => {
    if (url === '/events')
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n\n');
    else response.write('slow', () => setTimeout(() => response.end(' answer'), 1.3 * QUIET_MS));
  });
  server.on('upgrade', (_, socket) =>
    socket.write('HTTP/1.1 101 OK\r\nupgrade: a\r\nconnection: upgrade\r\n\r\n'),
  );
  const close = closingStreams(server, () => once(server.close(), 'close'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const open = async (path: string, event = 'response', headers = {}): Promise<IncomingMessage> =>
    (await once(get({ host: '127.0.0.1', port, path, headers, agent: false }), event))[0];
  await open('/', 'upgrade', { upgrade: 'a', connection: 'upgrade' });
  const events = text(await open('/events')).catch(() => 'cut off');
  const slow = text(await open('/slow'));
  await close();
  expect([await slow, await events]).toEqual(['slow answer', 'cut off']);
});
