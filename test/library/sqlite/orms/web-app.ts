// Follows docs/guide/web-app.md in a project of the guide to ORMs. Only ports and placeholders are replaced.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { connect } from 'node:net';
import { dirname, resolve } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import { commandsIn, samplesOf, sharedFiles } from '../../../compat/docs/pages.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';
import { freePorts } from '../../../support/process-ports.ts';
import { until } from '../../../support/process-wait.ts';
import { onQuietMachine } from '../../../support/proof.ts';
import { RunningProgram } from '../../../support/running-program.ts';
import type { Project } from './project.ts';

const PAGE = 'docs/guide/web-app.md';
/** In the order of their blocks, which are the page's first. */
export const WEB_ORMS = ['Drizzle', 'Prisma'];

export async function followWebGuide(project: Project, orm: string): Promise<void> {
  const ports = await freePorts(9);
  const withPorts = (text: string) =>
    text.replace(
      /\b([378])00([123])\b/g,
      (_, kind, n) => `${ports[3 * '378'.indexOf(kind) + (n - 1)]}`,
    );
  const files = samplesOf(PAGE, 'js');
  for (const { text } of [files[WEB_ORMS.indexOf(orm)]!, ...files.slice(WEB_ORMS.length)])
    project.write(/^\/\/ (\S+)/.exec(text)![1]!, withPorts(text));
  const script = sharedFiles()['start.sh']!;
  const [install, ...steps] = samplesOf(PAGE, 'sh');
  expect(install!.text).toBe('npm install express @libsql/client\n');

  let exported = '';
  const start = (text: string) => {
    const line = withPorts(text).replace('npx kontiki', `node "${resolve('dist/cli/main.js')}"`);
    const env = { ...COMPILE_CACHE, PATH: `${dirname(process.execPath)}:${process.env['PATH']}` };
    const child = spawn('sh', ['-c', exported + line], { cwd: project.folder, env });
    const program = new RunningProgram(child);
    onTestFinished(() => program.kill());
    return program;
  };
  /** The script's ports have the node's number in them, so the number is filled in before they are replaced. */
  const startNode = (n: string, command: string) =>
    start(`set -- ${n} ${command}\n${script.replaceAll('$1', n)}`);
  /** On a busy machine, a node may still be catching up, or the backup may lag. */
  const repeat = (line: string) =>
    until(
      line,
      () =>
        start(line)
          .ended()
          .then(
            text => text || null,
            () => null,
          ),
      60_000,
    );

  const nodes = new Map<string, RunningProgram>();
  const lists: string[] = [];
  let before = '';
  for (const line of commandsIn(steps)) {
    const [, n, command] = /^sh start\.sh (\d) (.+)/.exec(line) ?? [];
    if (n !== undefined) {
      nodes.set(n, startNode(n, command!));
      continue;
    }
    await Promise.all([...nodes.values()].map(node => node.says('serves port')));
    const pid = /process (\d+)/.exec(nodes.get('1')!.output)![1]!;
    if (line.startsWith('export ')) exported += `${line}\n`;
    else if (line === 'kill PID') await stopUnderLoad(nodes.get('1')!, Number(withPorts('8001')));
    else if (line.includes(' status ')) expect(await repeat(line)).toMatch(/^healthy/);
    else if (line.includes('--find')) before = (await repeat(line)).split('\t')[0]!;
    else {
      const output = await start(line.replace('PID', pid).replace('BEFORE', before)).ended();
      if (line.endsWith('/posts')) lists.push(`${output.match(/First|Second|Third/g)}`);
      if (line.includes('copy-back')) expect(output).toBe('');
    }
  }
  expect(lists).toEqual(['First', 'First,Second', 'First,Second,Third']);

  const server = files.find(({ text }) => text.startsWith('// server.js'))!.text;
  project.write('tracing.cjs', TRACING);
  project.write('server.js', server.replace('app.listen(PORT, HOST)', 'withSockets($&)') + SOCKETS);
  await nodes.get('1')!.kill('SIGTERM');
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const node = startNode('1', 'node -r ./tracing.cjs server.js');
    await node.says('serves port');
    await stopWithTraffic(node, Number(withPorts('8001')), signal);
  }
}

const TRACING = `
  const { HttpInstrumentation } = require('@opentelemetry/instrumentation-http');
  new HttpInstrumentation({ requestHook: (_, { url }) => console.log('traced', url) });`;
const SOCKETS = `
  import { WebSocketServer } from 'ws';
  function withSockets(server) {
    new WebSocketServer({ server });
    return server;
  }`;

/** Each client sends requests on one connection, until the server has ended that and refuses a new one. */
async function stopWithTraffic(
  node: RunningProgram,
  port: number,
  signal: NodeJS.Signals,
): Promise<void> {
  const socket: EventTarget = new (Reflect.get(globalThis, 'WebSocket'))(`ws://127.0.0.1:${port}`);
  await once(socket, 'open');
  const statuses: unknown[] = [];
  const client = async (method: string): Promise<string> => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const options = { method, headers, agent: new Agent({ keepAlive: true }) };
    for (;;) {
      const sent = request(`http://127.0.0.1:${port}/posts`, options);
      const [response] = await once(
        sent.end(method === 'POST' ? 'email=a&title=b' : ''),
        'response',
      );
      await textOf(response);
      statuses.push(response.statusCode);
    }
  };
  const ends = ['GET', 'POST', 'POST'].map(method => client(method).catch(({ code }) => code));
  await until('requests are answered', () => statuses.length > 20, 60_000);
  const from = performance.now();
  await node.kill(signal);
  onQuietMachine(() => expect(performance.now() - from).toBeLessThan(8000));
  expect(node.signal).toBe(signal);
  expect(node.output).toContain('traced /posts');
  expect(new Set(await Promise.all(ends))).toEqual(new Set(['ECONNREFUSED']));
  expect(new Set(statuses)).toEqual(new Set([200]));
}

/** A connection that is busy at the signal must be told to close, or a proxy would use it forever. */
async function stopUnderLoad(node: RunningProgram, port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  const head = 'HEAD /posts HTTP/1.1\r\nHost: blog\r\n';
  // A request whose body is missing keeps the shutdown waiting, however slow this machine is.
  const form = { 'content-type': 'application/x-www-form-urlencoded', expect: '100-continue' };
  const open = request(`http://127.0.0.1:${port}/none`, {
    method: 'POST',
    headers: form,
    agent: false,
  });
  await once(open, 'continue');
  socket.write(`${head}\r\n${head}`);
  await once(socket, 'data');
  const killed = node.kill('SIGTERM');
  const isRefused = () =>
    fetch(`http://127.0.0.1:${port}/ready`, { method: 'HEAD' }).then(
      () => null,
      () => true,
    );
  await until('the server stops listening', isRefused, 60_000);
  socket.write('\r\n');
  expect(`${await once(socket, 'data')}`).toMatch(/200 OK.*connection: close/is);
  (await once(open.end('a=b'), 'response'))[0].resume();
  await killed;
  expect(node.signal).toBe('SIGTERM');
}
