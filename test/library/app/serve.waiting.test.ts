// serveRequests() in real processes: how it finds servers, and what a shutdown waits for.

import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { get } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { selfSigned } from '../../../src/core/tls/self-signed.ts';
import { Sandbox } from '../../compat/programs/sandbox.ts';
import { freePorts } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());
let programs = 0;

/** The limit for requests is raised, so that a shutdown that waits for the wrong connection fails its test. */
const JOIN = `
  const node = await joinCluster({ name: 'orders' });
  globalThis[Symbol.for('kontiki.joinCluster')].joined.get('orders').requestsMs = 600_000;`;
const SERVE = 'await serveRequests(node);';
const LISTEN = `
  const server = http.createServer(answer);
  server.keepAliveTimeout = 600_000;
  server.on('upgrade', (_, socket) => socket.write('upgraded'));
  await once(server.listen(process.env.PORT, '127.0.0.1'), 'listening');`;
/** As the agents of OpenTelemetry and Datadog do. */
const TRACE = `
  const { emit } = http.Server.prototype;
  http.Server.prototype.emit = function (name, ...values) {
    if (name === 'request') console.log('traced', values[0].url);
    return emit.call(this, name, ...values);
  };`;

/** `/slow` and the event streams go on until a line arrives on the input. */
async function start(...steps: string[]) {
  const file = `program-${++programs}.mjs`;
  sandbox.write(
    file,
    `import { once } from 'node:events';
    import http from 'node:http';
    import http2 from 'node:http2';
    import { joinCluster } from 'kontiki';
    import { serveRequests } from 'kontiki/app';
    async function answer({ url }, response) {
      if (url === '/events') response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('first ');
      console.log('open', url);
      if (url !== '/') await once(process.stdin, 'data');
      await node.map('m').set('k', 1);
      response.end('done');
    }
    process.stdin.unref();
    ${JOIN} ${steps.join('\n')}
    await node.ready;
    console.log('started');`,
  );
  const [port] = (await freePorts(1)) as [number];
  const program = sandbox.start(file, [], { KONTIKI_ISOLATED: 'true', PORT: `${port}` });
  await program.says('started');
  const agent = new Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  const send = async (path: string, method = 'GET'): Promise<IncomingMessage> =>
    (await once(request({ host: '127.0.0.1', port, path, method, agent }).end(), 'response'))[0];
  const isRefused = (): Promise<boolean> => {
    const socket = connect(port, '127.0.0.1');
    return once(socket, 'connect').then(
      () => !socket.destroy(),
      () => true,
    );
  };
  const stopsListening = () => until('the server stops listening', isRefused, 30_000);
  return { program, port, send, stopsListening };
}

async function upgrade(port: number) {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  socket.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
  await once(socket, 'data');
  return socket;
}

test.each([
  ['tracing is loaded first', 'SIGTERM', [TRACE, SERVE, LISTEN]],
  ['tracing is loaded before the server listens', 'SIGINT', [SERVE, TRACE, LISTEN]],
  ['tracing is loaded last', 'SIGTERM', [SERVE, LISTEN, TRACE]],
  ['the server listens before the call', 'SIGINT', [TRACE, LISTEN, SERVE]],
] as const)('if %s, probes are answered and %s lets a request finish', async (_, signal, steps) => {
  const { program, send, stopsListening } = await start(...steps);
  await expect.poll(async () => text(await send('/ready'))).toBe('ok');
  expect(await text(await send('/live'))).toBe('ok');
  const slow = send('/slow');
  await program.says('traced /slow');
  const killed = program.kill(signal);
  await stopsListening();
  program.type('\n');
  expect(await text(await slow)).toBe('done');
  await killed;
  expect(program.signal).toBe(signal);
});

test('SIGINT does not wait for requests if the input is a terminal', async () => {
  const terminal = `(await import('node:tty')).default.isatty = () => true;
    (await import('node:module')).syncBuiltinESMExports();`;
  const { program, send } = await start(terminal, SERVE, LISTEN);
  const slow = send('/slow').catch(({ code }) => code);
  await program.says('open /slow');
  await program.kill('SIGINT');
  expect(await slow).toBe('ECONNRESET');
});

test('WebSockets, event streams and idle connections delay no signal, and end with the node', async () => {
  const handler = `
    server.on('upgrade', (_, socket) => process.once('SIGTERM', () => socket.write('bye')));
    process.once('SIGTERM', () => (server.close(), node.close()));`;
  const { program, port, send } = await start(SERVE, LISTEN, handler);
  const socket = await upgrade(port);
  const events = text(await send('/events')).catch(({ code }) => code);
  await text(await send('/'));
  void program.kill('SIGTERM');
  expect(await text(socket)).toBe('bye');
  expect(await events).toBe('ECONNRESET');
  await program.ended();
});

test('an idle connection is closed before the node, so that it brings no request that would fail', async () => {
  const handler = `process.once('SIGTERM', () => node.close().then(() => console.log('closed')));
    setInterval(() => {}, 1000);`;
  const { program, send } = await start(SERVE, LISTEN, handler);
  await text(await send('/'));
  void program.kill('SIGTERM');
  await program.says('closed');
  // The client tries a new connection, which a load balancer would give to another replica.
  await expect(send('/live')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('an event stream that answers a POST finishes, beside an open WebSocket', async () => {
  const { program, port, send, stopsListening } = await start(SERVE, LISTEN);
  await upgrade(port);
  const events = text(await send('/events', 'POST'));
  const killed = program.kill('SIGTERM');
  await stopsListening();
  // Longer than a shutdown waits once no request is open.
  await pause(2000);
  program.type('\n');
  expect(await events).toBe('first done');
  await killed;
});

test('a server for HTTP/2 that listens before the call is found, and its event stream delays no signal', async () => {
  const listen = `await once(http2.createServer(answer).listen(process.env.PORT, '127.0.0.1'), 'listening');`;
  const { program, port } = await start(listen, SERVE);
  const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => {});
  expect(await text(session.request({ ':path': '/live' }))).toBe('ok');
  const events = session.request({ ':path': '/events' }).on('error', () => {});
  await once(events, 'data');
  await Promise.all([once(session, 'goaway'), program.kill('SIGTERM')]);
  expect(program.signal).toBe('SIGTERM');
});

test.each(['https', 'request', 'stream'])(
  'a server for HTTPS or HTTP/2 (%s) has probes, and finishes its requests on SIGTERM',
  async kind => {
    const { cert: ca, key } = selfSigned(['127.0.0.1'], 1);
    const listen = `
      const create = ${kind === 'https' ? "(await import('node:https')).createServer" : 'http2.createSecureServer'};
      const server = create(${JSON.stringify({ cert: ca, key })});
      if (${kind === 'stream'})
        server.on('stream', (stream, headers) => (stream.respond(), answer({ url: headers[':path'] }, stream)));
      else server.on('request', answer);
      await once(server.listen(process.env.PORT, '127.0.0.1'), 'listening');`;
    const { program, port, stopsListening } = await start(SERVE, listen);
    const url = `https://127.0.0.1:${port}`;
    const session = kind === 'https' ? null : connectHttp2(url, { ca });
    const fetch = async (path: string): Promise<string> =>
      session === null
        ? text((await once(get(url + path, { ca, agent: false }), 'response'))[0])
        : text(session.request({ ':path': path }));
    await expect.poll(() => fetch('/ready')).toBe('ok');
    const slow = fetch('/slow');
    await program.says('open /slow');
    const killed = program.kill('SIGTERM');
    await (session === null ? stopsListening() : once(session, 'goaway'));
    program.type('\n');
    expect(await slow).toBe('done');
    await killed;
  },
);

test("a migration finishes before the application's own handler gets SIGTERM", async () => {
  sandbox.write(
    'migrates.mjs',
    `import { setTimeout as pause } from 'node:timers/promises';
    import { joinCluster } from 'kontiki';
    import { runMigrations, serveRequests } from 'kontiki/app';
    import { database, sqliteDatabase } from 'kontiki/sqlite';
    const node = await joinCluster({ name: 'orders', machine: sqliteDatabase(), dataDir: 'data' });
    await serveRequests(node);
    process.on('SIGTERM', () => process.exit());
    await runMigrations(node, async () => {
      await database(node).run('CREATE TABLE users_backup (email)');
      process.kill(process.pid, 'SIGTERM');
      await pause(1000);
      await database(node).run('ALTER TABLE users_backup RENAME TO users');
      console.log('migrated');
    });`,
  );
  const program = sandbox.start('migrates.mjs', [], { KONTIKI_ISOLATED: 'true' });
  expect(await program.ended()).toContain('migrated');
});

test('without a database, /ready keeps passing while the cluster has trouble', async () => {
  const trouble = `
    const health = node.health.bind(node);
    server.on('request', () => (node.health = () => ({ ...health(), isReady: false })));`;
  const { send } = await start(SERVE, LISTEN, trouble);
  await expect.poll(async () => text(await send('/ready'))).toBe('ok');
  await text(await send('/'));
  expect(await text(await send('/ready'))).toBe('ok');
});
