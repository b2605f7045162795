// The same raw requests go to servers in Node, Python and Go, to uWSGI and to nginx: alone, through the active node, and
// through a standby. The servers answer with what they have received, so one comparison covers both directions.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../../support/process-ports.ts';
import { sampledInCi } from '../../../support/proof.ts';
import { hasProgram } from '../../../support/requirements.ts';
import { HOST, proxiesBefore, raw, send } from '../proxies.ts';
import { SERVERS } from './servers.ts';

/** The intended differences, for every request. docs/reference/run.md lists them for users. */
const NOT_COMPARED = {
  inRequests: [
    ...['connection', 'keep-alive', 'te'], // They concern one connection.
    ...['upgrade', 'http2-settings'], // An offer of HTTP/2 is dropped.
    'expect', // The launcher sends 100 Continue itself.
    'version', // The application always gets HTTP/1.1.
    'x-forwarded-for: 127.0.0.1', // It is added if the request has none.
    'host: localhost', // It is added to HTTP/1.0 without a host.
  ],
  inAnswers: [
    ...['connection', 'keep-alive'],
    'transfer-encoding', // An answer that ends with its connection gets chunks, and one for HTTP/1.0 has none.
    ...['date', 'content-length'], // They follow from the time and from the description of the request.
  ],
};

interface Case {
  readonly text: string;
  /** The client ends its side after the request. */
  readonly ends?: true;
  /** A further intended difference: the launcher's own status, whatever the server would do. */
  readonly status?: number;
}

const LAST = 'Connection: close';
const head = (first: string, ...lines: string[]) => [first, ...lines, '', ''].join('\r\n');
const request = (start: string, ...lines: string[]) =>
  head(`${start} HTTP/1.1`, 'Host: shop', ...lines);
const last = (start: string, ...lines: string[]) => ({ text: request(start, LAST, ...lines) });
const withBody = (body: string, ...lines: string[]) => ({
  text: request('POST /', ...lines, LAST) + body,
});
const CHUNKED = 'Transfer-Encoding: chunked';
const LARGE = 'x'.repeat(300_000);

const CASES: Record<string, Case> = {
  'a page': last('GET /a%20b/../c?d=%2F&e'),
  'a URL beyond ASCII': last('GET /search?q=caf\xc3\xa9'),
  'an absolute URL': last('GET http://shop/a'),
  'OPTIONS *': last('OPTIONS *'),
  'an unusual method': last('REINDEX /'),
  'spelling, order and repetition': last('GET /', 'x-B: 1', 'X-a:2', 'x-B: \t3 ', 'Empty:'),
  'headers beyond ASCII': last('GET /', 'Cookie: a=Jos\xc3\xa9\xa0', 'Shape: bytes'),
  'a large header': last('GET /', `Cookie: ${'a'.repeat(60_000)}`),
  "a balancer's headers": last('GET /', 'X-Forwarded-For: 192.0.2.7', 'X-Forwarded-Host: a'),
  'a name in Connection': last('GET /', 'Connection: X-Own', 'X-Own: 1'),
  'no Host': { text: head('GET / HTTP/1.1', LAST) },
  'two Hosts': last('GET /', 'Host: other'),
  HEAD: last('HEAD /'),
  'a 204': last('GET /', 'Shape: 204'),
  'a 304': last('GET /', 'Shape: 304'),
  'a stream with trailers': last('GET /', 'Shape: stream', 'TE: trailers'),
  'an interim answer': last('GET /', 'Shape: hints'),
  'an answer that breaks off': last('GET /', 'Shape: half'),
  'a POST without a length': last('POST /'),
  'a body of all bytes': withBody(String.fromCharCode(...Array(256).keys()), 'Content-Length: 256'),
  'a large body': withBody(LARGE, `Content-Length: ${LARGE.length}`),
  'a body that expects 100': withBody('body', 'Content-Length: 4', 'Expect: 100-continue'),
  'a refused body': withBody('body', 'Content-Length: 4', 'Shape: early'),
  'a GET with a body': { text: `${request('GET /', 'Content-Length: 4', LAST)}body` },
  chunks: withBody('2;a=b\r\nbo\r\n02\r\ndy\r\n0\r\nSum: 1\r\n\r\n', CHUNKED, 'Trailer: Sum'),
  'an offer of HTTP/2': last('GET /', 'Upgrade: h2c', 'Connection: Upgrade'),
  'HTTP/1.0': { text: head('GET / HTTP/1.0') },
  'HTTP/1.0 with a body': { text: `${head('POST / HTTP/1.0', 'Host: a', 'Content-Length: 1')}a` },
  'HTTP/1.0 with a stream': { text: head('GET / HTTP/1.0', 'Shape: stream') },
  'HTTP/1.0 that keeps its connection': {
    text: head('GET /1 HTTP/1.0', 'Connection: keep-alive') + head('GET /2 HTTP/1.0'),
  },
  'pipelined requests': {
    text: `${request('PUT /1', 'Shape: slow', 'Content-Length: 1')}a${request('GET /2')}${request('GET /3', LAST)}`,
  },
  'a client that ends its side': { text: request('GET /', 'Shape: slow'), ends: true },
  'a body that breaks off': { ...withBody('bo', 'Content-Length: 4'), ends: true },

  'no answer': { ...last('POST /', 'Shape: silent'), status: 502 },
  'two lengths': { ...withBody('a', 'Content-Length: 1', 'Content-Length: 1'), status: 400 },
  'a length and chunks': { ...withBody('0\r\n\r\n', 'Content-Length: 5', CHUNKED), status: 400 },
  'another coding': { ...withBody('0\r\n\r\n', 'Transfer-Encoding: gzip, chunked'), status: 400 },
  'lines without CR': { text: 'GET / HTTP/1.0\n\n', status: 400 },
  'a folded header': { ...last('GET /', 'A: b', ' c'), status: 400 },
  'a head beyond 128 KiB': { ...last('GET /', `A: ${LARGE}`), status: 431 },
  'HTTP/2 without an offer': { text: 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', status: 400 },
  CONNECT: { ...last('CONNECT shop:80'), status: 501 },
};

const without = (names: readonly string[], lines: readonly string[]) =>
  lines.filter(line => !names.some(name => new RegExp(`^${name}(:|$)`, 'i').test(line)));

/** A client's view, by a parser of its own. Interim answers are left out, because the launcher does not pass them on. */
function answersIn(received: string, isHead: boolean) {
  const answers = [];
  let rest = received;
  const take = (count: number) => {
    const taken = rest.slice(0, count);
    rest = rest.slice(count);
    return taken;
  };
  const line = () => take(rest.indexOf('\r\n') + 2).slice(0, -2);
  const section = () => {
    const lines = [];
    for (let one = line(); one !== ''; one = line()) lines.push(one);
    return lines;
  };
  while (rest !== '') {
    const [first, ...lines] = section();
    const status = first!.slice('HTTP/1.1 '.length);
    if (status.startsWith('1')) continue;
    const length = lines.find(one => /^content-length:/i.test(one))?.split(':')[1];
    let body = '';
    let trailers: string[] = [];
    let isWhole = true;
    if (isHead || /^[23]04/.test(status)) body = '';
    else if (lines.includes(CHUNKED)) {
      for (let size: number; (size = Number.parseInt(line(), 16)) > 0; line()) body += take(size);
      isWhole = rest !== '';
      trailers = section();
    } else {
      body = take(Number(length ?? rest.length));
      isWhole = body.length === Number(length ?? body.length);
    }
    const [described, ...content] = body.split('\n\n');
    answers.push({
      status,
      trailers,
      isWhole,
      content,
      headers: without(NOT_COMPARED.inAnswers, lines),
      request: without(NOT_COMPARED.inRequests, described!.split('\n')),
    });
  }
  return answers;
}

async function answersAt(port: number, { text, ends }: Case) {
  const client = raw(port, text);
  if (ends) client.socket.end();
  await client.closed;
  return answersIn(client.received, text.startsWith('HEAD'));
}

// Go first compiles its standard library.
for (const [program, start] of sampledInCi(Object.entries(SERVERS), ([name]) => name !== 'go'))
  describe.runIf(hasProgram(program))(`the server of ${program}`, () => {
    const cleanUp = new DisposableStack();
    let port: number;
    afterAll(() => cleanUp.dispose());
    beforeAll(async () => {
      port = await start(cleanUp.adopt(temporaryDirectory(), removeDirectory), cleanUp);
    }, 300_000);

    test.each(Object.entries(CASES))('%s', async (_, given) => {
      const { active, standby } = await proxiesBefore(port);
      const alone = given.status === undefined ? await answersAt(port, given) : [];
      if (given.status === undefined && !given.ends) expect(alone).not.toEqual([]);
      for (const entry of [active, standby]) {
        const answers = await answersAt(entry.port, given);
        // Alone, uWSGI answers only the first request of a connection.
        if (program.startsWith('uwsgi'))
          for (const { status } of answers.splice(1)) expect(status).toBe('200 OK');
        if (given.status === undefined) expect(answers).toEqual(alone);
        else expect(answers.map(({ status }) => status.slice(0, 3))).toEqual([`${given.status}`]);
      }
    });

    test.runIf(hasProgram('curl'))('a client that offers HTTP/2', async () => {
      const { active, standby } = await proxiesBefore(port);
      const offering = async (at: number) => {
        const args = [
          '--http2',
          '--silent',
          '--noproxy',
          '*',
          '--include',
          '--raw',
          '--header',
          'Host: shop',
        ];
        const { stdout } = await promisify(execFile)('curl', [...args, `http://${HOST}:${at}/`]);
        return answersIn(stdout, false);
      };
      const alone = await offering(port);
      expect(alone).toMatchObject([{ status: '200 OK' }]);
      expect([await offering(active.port), await offering(standby.port)]).toEqual([alone, alone]);
    });

    test('reads and writes of several clients in a row', async () => {
      const { active, standby } = await proxiesBefore(port);
      const clients = ['GET', 'GET', 'POST', 'POST'].map(async (method, client) => {
        const statuses = new Set<number | undefined>();
        for (let i = 0; i < 15; i++)
          statuses.add((await send((client % 2 ? active : standby).port, { method })).status);
        return [...statuses];
      });
      expect(await Promise.all(clients)).toEqual([[200], [200], [200], [200]]);
    });

    if (program === 'nginx')
      test("a redirect to a folder's slash names the port that the client has used", async () => {
        const { active, standby } = await proxiesBefore(port);
        for (const at of [port, active.port, standby.port])
          expect((await send(at, { path: '/docs' })).headers.location).toBe(
            `http://${HOST}:${at}/docs/`,
          );
      });
  });
