// Each way by which the application's data leaves a launcher, against the real gate of a node that has been deposed.

import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runOnFile } from '../../../src/library/run/admin/file-sql.ts';
import type { Launcher } from '../../../src/library/run/launcher/launcher.ts';
import { OpenRequests } from '../../../src/library/run/launcher/open-requests.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { testDirectory } from '../../support/directories.ts';
import { listening, Majority, proxiesBefore, raw } from './proxies.ts';

const POLL = { interval: 2 };
const head = (first: string, ...lines: string[]) => [first, ...lines, '', ''].join('\r\n');
const request = (method: string, ...lines: string[]) =>
  head(`${method} / HTTP/1.1`, 'Host: a', ...lines);
const ok = (...lines: string[]) => head('HTTP/1.1 200 OK', ...lines);
const CHUNKED = 'Transfer-Encoding: chunked';
const UPGRADE = ['Connection: Upgrade', 'Upgrade: websocket'];

interface Exit {
  readonly request: string;
  /** The part of the answer that passes before the node is cut off. */
  readonly before?: string;
  /** The client's next message. Without one, a later piece follows a write. */
  readonly message?: string;
  readonly secret: string;
  readonly closes?: true;
}

const EXITS: Record<string, Exit> = {
  'an answer with a length': {
    request: request('GET'),
    secret: `${ok('Content-Length: 6')}secret`,
  },
  'the answer to a POST': { request: request('POST'), secret: `${ok('Content-Length: 6')}secret` },
  'the answer to HEAD': { request: request('HEAD'), secret: ok('Secret: 1') },
  'a 204': { request: request('DELETE'), secret: head('HTTP/1.1 204 secret') },
  'a 500': { request: request('PUT'), secret: head('HTTP/1.1 500 secret', 'Content-Length: 0') },
  'an answer after an interim one': {
    request: request('GET'),
    secret: head('HTTP/1.1 103 Hints', 'Link: secret') + ok('Content-Length: 0'),
  },
  'an answer to HTTP/1.0': {
    request: head('GET / HTTP/1.0'),
    secret: `${ok(CHUNKED)}6\r\nsecret\r\n0\r\n\r\n`,
  },
  'an answer that ends with its connection': {
    request: request('GET'),
    secret: `${ok()}secret`,
    closes: true,
  },
  'an answer that breaks off': {
    request: request('GET'),
    secret: `${ok('Content-Length: 99')}secret`,
    closes: true,
  },
  'an answer before the end of the body': {
    request: `${request('PUT', 'Content-Length: 99')}part`,
    secret: head('HTTP/1.1 413 secret', 'Content-Length: 0'),
  },
  'the head of an event stream': {
    request: request('GET'),
    secret: ok('Content-Type: text/event-stream', 'Secret: 1'),
  },
  'the head of an upgrade': {
    request: request('GET', ...UPGRADE),
    secret: head('HTTP/1.1 101 secret', ...UPGRADE),
  },
  'a later event': {
    request: request('GET'),
    before: `${ok('Content-Type: text/event-stream')}first`,
    secret: 'secret',
  },
  'the rest of a body': {
    request: request('GET'),
    before: `${ok('Content-Length: 11')}first`,
    secret: 'secret',
  },
  'the last chunk with its trailers': {
    request: request('GET'),
    before: `${ok(CHUNKED)}5\r\nfirst\r\n`,
    secret: '0\r\nSecret: 1\r\n\r\n',
  },
  'the end of a connection that ends an answer': {
    request: request('GET'),
    before: `${ok()}first`,
    secret: '',
    closes: true,
  },
  "a WebSocket's message after a write": {
    request: request('GET', ...UPGRADE),
    before: `${head('HTTP/1.1 101 Switching', ...UPGRADE)}first`,
    secret: 'secret',
  },
  "a WebSocket's answer to a later message": {
    request: request('GET', ...UPGRADE),
    before: `${head('HTTP/1.1 101 Switching', ...UPGRADE)}first`,
    message: 'question',
    secret: 'secret',
  },
  "a stream's answer to a later piece of its request": {
    request: `${request('POST', CHUNKED)}1\r\na\r\n`,
    before: `${ok(CHUNKED)}5\r\nfirst\r\n`,
    message: '8\r\nquestion\r\n',
    secret: '6\r\nsecret\r\n',
  },
  'the answer to the next request on the connection': {
    request: request('GET'),
    before: `${ok('Content-Length: 5')}first`,
    message: request('POST', 'Question: 1'),
    secret: `${ok('Content-Length: 6')}secret`,
  },
};

describe.each(['active', 'standby'] as const)('a deposed node, through the %s one', entry => {
  test.each(Object.entries(EXITS))('holds %s back', async (_, exit) => {
    let socket = null as Socket | null;
    let heard = '';
    const application = createServer(one =>
      one.on('data', bytes => ([socket, heard] = [one, heard + bytes])),
    );
    const { majority, ...nodes } = await proxiesBefore(await listening(application), {
      hold: { count: 9, ms: 20 },
    });
    if (exit.before === undefined) majority.fallSilent();
    const client = raw(nodes[entry].port, exit.request);
    await expect.poll(() => heard, POLL).not.toBe('');
    if (exit.before !== undefined) {
      socket!.write(exit.before);
      await expect.poll(() => client.received, POLL).toContain('first');
      majority.fallSilent();
      if (exit.message === undefined) majority.hasChanges = true;
      else {
        client.socket.write(exit.message);
        await expect.poll(() => heard, POLL).toMatch(/question/i);
      }
    }
    const passed = client.received;
    const asked = majority.asked();
    socket![exit.closes ? 'end' : 'write'](exit.secret);
    await asked;
    majority.depose();
    const isOver = () => client.socket.closed || client.received.includes('502 Bad Gateway');
    await expect.poll(isOver, POLL).toBe(true);
    const rest = client.received.slice(passed.length);
    expect(rest).toMatch(/^(HTTP\/1.1 502 .*)?$/s);
    expect(rest).not.toMatch(/secret/i);
  });
});

describe('a deposed node', () => {
  test.each([
    ['read', 'SELECT * FROM t', 'UNAVAILABLE'],
    ['write', 'INSERT INTO t VALUES (1) RETURNING a', 'OUTCOME_UNKNOWN'],
    ['write', 'INSERT INTO t VALUES (NULL)', 'OUTCOME_UNKNOWN'],
  ] as const)('gives kontiki sql no result of the %s %s', async (kind, sql, code) => {
    const folder = testDirectory();
    const path = join(folder, 'data.db');
    const db = new (sqlite().DatabaseSync)(path);
    db.exec('CREATE TABLE t (a NOT NULL)');
    db.close();
    const majority = new Majority();
    const { gate } = majority;
    void majority.asked().then(() => majority.depose());
    majority.fallSilent();
    const launcher = { route: { gate, requests: new OpenRequests() } } as unknown as Launcher;
    await expect(runOnFile(launcher, path, sql, kind)).rejects.toMatchObject({ code });
  });
});
