// The proxy in front of servers that bend HTTP's rules. differential.long.test.ts has the real ones.

import * as http from 'node:http';
import { createServer } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { keepsConnections } from '../../../src/library/run/process/ready-check.ts';
import { HOST, listening, proxiesBefore, raw, send, setUp } from './proxies.ts';

const POLL = { interval: 2 };

/** As uWSGI, it answers one request on each connection. Its close always comes too late for the proxy to notice it in time. */
function answeringOnce(): Promise<number> {
  return listening(
    createServer(socket =>
      socket.once('data', () => {
        socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok');
        socket.once('data', () => socket.destroy());
      }),
    ),
  );
}

/** No idle connection expires. */
async function withStoppedTime<T>(work: () => Promise<T>): Promise<T> {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  return work().finally(() => clock.mockRestore());
}

describe.each(['active', 'standby'] as const)('through the %s node', entry => {
  test.each(['GET GET POST GET', 'GET POST POST', 'POST POST GET GET PUT'])(
    'rule connection-reuse: a server that closes without saying so answers %s',
    async methods => {
      const nodes = await proxiesBefore(await answeringOnce());
      const agent = new http.Agent({ keepAlive: true });
      onTestFinished(() => agent.destroy());
      await withStoppedTime(async () => {
        for (const method of methods.split(' '))
          expect((await send(nodes[entry].port, { method, agent })).body).toBe('ok');
      });
    },
  );

  test("rule redirects: a redirect has the client's port", async () => {
    const nodes = await setUp(({ socket }, response) =>
      response.writeHead(302, { Location: `http://shop:${socket.localPort}/a` }).end(),
    );
    const { headers } = await send(nodes[entry].port, { headers: { Host: 'shop:8001' } });
    expect(headers.location).toBe('http://shop:8001/a');
  });

  test('an offer of HTTP/2 is dropped whole', async () => {
    const { seen, ...nodes } = await setUp();
    const headers = {
      Connection: 'Upgrade, HTTP2-Settings',
      Upgrade: 'h2c',
      'HTTP2-Settings': 'AA',
    };
    expect((await send(nodes[entry].port, { headers })).body).toBe('ok');
    expect(JSON.stringify(seen[0]!.headers)).not.toMatch(/upgrade|http2/i);
  });

  test('a loose answer arrives in its strict form, and an unclear one is logged', async () => {
    const nodes = await setUp(({ url, socket }) =>
      socket.end(
        `HTTP/1.1 200 OK\nA: b\n c\nContent-Length: 2\nContent-Length: ${url!.slice(1)}\n\nok`,
      ),
    );
    expect(await send(nodes[entry].port, { path: '/2' })).toMatchObject({
      headers: { a: 'b c' },
      body: 'ok',
    });
    expect((await send(nodes[entry].port, { path: '/3', method: 'POST' })).status).toBe(502);
    expect(nodes.active.logged).toEqual([
      expect.stringContaining('the length of its body is not clear'),
    ]);
  });
});

describe('rule connection-reuse', () => {
  test('the ready path shows whether a server keeps its connections', async () => {
    const ready = { path: '/', headers: {} };
    const { local } = await setUp();
    expect(await keepsConnections(HOST, local.port, ready)).toBe(true);
    expect(await keepsConnections(HOST, await answeringOnce(), ready)).toBe(false);
  });

  test('writes reuse the connections of such a server, also after a client has given up', async () => {
    const { active, local, seen } = await setUp(
      ({ url }, response) => url === '/' && response.end(),
    );
    active.router.route = {
      ...local,
      ports: { problem: null, keepsConnections: true, hostOf: () => null },
    };
    const request = (start: string) => `${start} HTTP/1.1\r\nHost: a\r\n\r\n`;
    await withStoppedTime(async () => {
      const leaving = raw(active.port, request('GET /') + request('GET /never'));
      await expect.poll(() => seen.length, POLL).toBe(2);
      leaving.socket.end();
      await leaving.closed;
      raw(active.port, request('POST /').repeat(3));
      await expect.poll(() => seen.length, POLL).toBe(5);
    });
    expect(new Set(seen.map(({ socket }) => socket)).size).toBe(2);
  });
});
