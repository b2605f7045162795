// A Service observes all servers of its process for good, so this file shares no process with others.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, test, vi } from 'vitest';
import { currentRequest } from '../../sqlite/drivers/with-request.ts';
import { currentResponse, Service, settingsOf } from './service.ts';

test('the code for an upgraded socket sees that socket as its response, outside any request scope', async () => {
  const listening = vi.fn();
  new Service(settingsOf({}), { listening, isReady: () => true, stopping() {} });
  const seen: unknown[] = [];
  const server = createServer().on('upgrade', (_, socket) => {
    const look = () => seen.push([currentResponse() === socket, currentRequest()]);
    look();
    socket.on('data', () => setImmediate(look)).on('data', () => setImmediate(() => socket.end()));
    socket.write('upgraded');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  expect(listening).toHaveBeenCalledOnce();

  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
  await once(client, 'data');
  client.write('message');
  await once(client, 'close');
  server.close();
  expect(seen).toEqual(Array(2).fill([true, undefined]));
});
