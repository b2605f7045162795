// A Service observes all servers of its process for good, so this file shares no process with others.

import { once } from 'node:events';
import { createServer, request } from 'node:http';
import http2 from 'node:http2';
import { type AddressInfo, connect, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { devCluster } from '../../entry/index.ts';
import { currentRequest } from '../../sqlite/drivers/with-request.ts';
import { database, sqliteDatabase, withRequest } from '../../sqlite/index.ts';
import { Service, settingsOf } from './service.ts';

// Without leases, each linearizable read has a barrier that a test can count.
const cluster = await devCluster(1, { machine: () => sqliteDatabase(), leaseReads: false });
afterAll(() => cluster.close());
new Service(cluster.nodes[0]!, settingsOf({}));

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test('the listeners for the body of a request run in its scope', async () => {
  const server = createServer((body, response) => {
    const scope = currentRequest();
    response.flushHeaders();
    body.resume().on('end', () => response.end(`${scope && scope === currentRequest()}`));
  });
  const port = await portOf(server);
  const sent = request({ host: '127.0.0.1', port, method: 'POST', agent: false });
  sent.flushHeaders();
  const [response] = await once(sent, 'response');
  sent.end('late');
  expect(await text(response)).toBe('true');
});

test('each read of a request is linearizable, unless the program calls withRequest()', async () => {
  const node = cluster.nodes[0]!;
  await node.ready;
  const spy = vi.spyOn(node, 'read');
  onTestFinished(() => spy.mockRestore());
  const barriersOfPage = async () => {
    spy.mockClear();
    for (let i = 0; i < 10; i++) await database(node).get('SELECT 1');
    return spy.mock.calls.length;
  };
  const server = createServer(async (_, response) =>
    response.end(JSON.stringify([await barriersOfPage(), await withRequest(node, barriersOfPage)])),
  );
  const sent = request({ host: '127.0.0.1', port: await portOf(server), agent: false }).end();
  const [response] = await once(sent, 'response');
  const [byDefault, within] = JSON.parse(await text(response));
  expect(byDefault).toBe(10);
  expect(within).toBeLessThan(10);
});

test.each(['request', 'stream'])('a listener for %s of HTTP/2 has a scope', async event => {
  const answer = () => `${currentRequest() !== undefined}`;
  const server = http2.createServer();
  if (event === 'request') server.on('request', (_, response) => response.end(answer()));
  else server.on('stream', (stream: http2.ServerHttp2Stream) => stream.end(answer()));
  const session = http2.connect(`http://127.0.0.1:${await portOf(server)}`);
  onTestFinished(() => session.close());
  expect(await text(session.request({ ':path': '/' }))).toBe('true');
});

test('the code for an upgraded socket runs outside any request scope', async () => {
  const seen: unknown[] = [];
  const server = createServer().on('upgrade', (_, socket) => {
    const look = () => seen.push(currentRequest());
    look();
    socket.on('data', () => setImmediate(look)).on('data', () => setImmediate(() => socket.end()));
    socket.write('upgraded');
  });
  const client = connect(await portOf(server), '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
  await once(client, 'data');
  client.write('message');
  await once(client, 'close');
  expect(seen).toEqual([undefined, undefined]);
});
