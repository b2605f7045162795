// `kontiki schedules`, `locks` and `status --url`, against the consoles of a service and of a server.

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { devCluster } from '../../src/library/entry/index.ts';
import { createConsole } from '../../src/library/frameworks/console.ts';
import { addUser, b64, type Door, must } from '../support/json-calls.ts';
import { LocalServer } from '../support/local-server.ts';
import { runHere, succeeds } from './program.ts';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

const PATIENT = { timeout: 30_000, interval: 100 };
const NEW_YEAR = '0 3 1 1 *';
const TOKEN = 'Authorization: Bearer admin';

async function listen(listener: RequestListener): Promise<Disposable & { url: string }> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/admin/cluster`;
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

let cluster: Awaited<ReturnType<typeof devCluster>>;
let service: Awaited<ReturnType<typeof listen>>;

beforeAll(async () => {
  cluster = await devCluster(1);
  const handler = createConsole(cluster.node(1), {
    authorize: ({ headers }) =>
      ['Bearer admin', `Basic ${b64('ann:p@ss')}`].includes(String(headers['authorization'])),
    actions: ({ headers }) => headers['authorization'] === 'Bearer admin',
  });
  service = await listen(handler);
});

afterAll(async () => {
  service?.[Symbol.dispose]();
  await cluster?.[Symbol.asyncDispose]();
});

function kontiki(...args: string[]) {
  const env = { KONTIKI_CONSOLE_URL: `${service.url}/`, KONTIKI_CONSOLE_HEADER: TOKEN };
  return runHere([...args, '--timeout', '30s'], { env });
}

const stdoutOf = async (...args: string[]) => (await kontiki(...args)).stdout;

test('a failing job is run, named in the status, and explained by the suggested command', async () => {
  const options = { cron: NEW_YEAR, onError() {} };
  cluster.node(1).schedule('report', options, () => {
    throw new Error('no mail\x1b[2J\tserver');
  });
  await expect
    .poll(() => stdoutOf('schedules', 'list'), PATIENT)
    .toMatch(/^report\t0 3 1 1 \*\tUTC\tidle\t20\d\d-01-01T03:/m);
  const key = (await stdoutOf('schedules', 'run', 'report')).trim();
  const status = () => stdoutOf('status', '--url', service.url, '-o', 'table');
  await expect
    .poll(status, PATIENT)
    .toContain(`  $ kontiki schedules history report --url ${service.url}\n`);
  expect(await status()).not.toContain('\x1b');
  const line = await stdoutOf('schedules', 'history', 'report', '--url', service.url);
  const [run, attempt, , , outcome, , error] = line.trimEnd().split('\t');
  expect([run, attempt, outcome, error]).toEqual([key, '1', 'failed', 'no mail\\x1b[2J\\tserver']);
  expect(await kontiki('status', '--url', service.url)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^healthy\tcan-lose=0\tterm=\d+\tproblem=JOB_FAILING\n/),
  });
  expect(await kontiki('schedules', 'history', 'other')).toMatchObject({ code: 4 });
});

test('a job is paused, resumed, and its run cancelled', async () => {
  const hang = ({ signal }: { signal: AbortSignal }) => once(signal, 'abort').then(() => {});
  cluster.node(1).schedule('sync', { cron: NEW_YEAR, onError() {} }, hang);
  const row = async () => {
    const { rows } = JSON.parse(await stdoutOf('schedules', 'list', '-o', 'json'));
    return rows.find(({ name }: { name: string }) => name === 'sync');
  };
  await expect.poll(row, PATIENT).toBeDefined();
  await succeeds(kontiki('schedules', 'pause', 'sync'));
  await expect.poll(row, PATIENT).toMatchObject({ isPaused: true });
  await succeeds(kontiki('schedules', 'resume', 'sync'));
  const key = (await stdoutOf('schedules', 'run', 'sync')).trim();
  await expect.poll(row, PATIENT).toMatchObject({ isPaused: false, running: { key } });
  expect(await stdoutOf('schedules', 'cancel', 'sync', '--run', 'another')).toBe('');
  expect(await stdoutOf('schedules', 'cancel', 'sync', '--run', key)).toBe(`${key}\n`);
  await expect.poll(row, PATIENT).toMatchObject({ history: [{ outcome: 'cancelled' }] });
});

test('locks are listed with their holders', async () => {
  await using lock = await cluster.node(1).lock('mail\n');
  const table = await stdoutOf('locks', '-o', 'table');
  expect(table).toMatch(new RegExp(`^NAME +KIND +HOLDER.*\\nmail\\\\n +lock +.* ${lock.token} `));
});

test('credentials come from a header or the URL, and are never printed', async () => {
  const as = (credentials: string, ...args: string[]) =>
    runHere([...args, '--timeout', '30s', '--url', service.url.replace('//', `//${credentials}`)]);
  expect(await as('', 'locks', '--header', TOKEN)).toMatchObject({ code: 0 });
  expect(await as('ann:p%40ss@', 'locks')).toMatchObject({ code: 0 });
  const readOnly = await as('ann:p%40ss@', 'schedules', 'pause', 'report');
  expect(readOnly).toMatchObject({ code: 1, stderr: expect.stringContaining('read-only') });
  const refused = await as('ann:wrong@', 'status');
  expect(refused).toMatchObject({ code: 3, stderr: expect.stringContaining('--header') });
  expect(refused.stderr).not.toContain('wrong');
});

test('an address that is no console is reported, and a redirect is not followed', async () => {
  using site = await listen((_, response) => response.end('<!doctype html>'));
  using login = await listen((request, response) =>
    response.writeHead(302, { location: new URL(request.url!, service.url).href }).end(),
  );
  for (const { url } of [site, login]) {
    const stderr = expect.stringContaining('is not from a console');
    expect(await kontiki('status', '--url', url)).toMatchObject({ code: 3, stderr });
  }
  for (const args of [
    ['locks'],
    ['locks', '--url', 'URL'],
    ['status', '--header', TOKEN],
    ['locks', '--url', site.url, '--header', 'x'],
  ])
    expect(await runHere(args)).toMatchObject({ code: 64 });
});

test('an action whose answer is lost has an unknown outcome', async () => {
  const session = JSON.stringify({ schema: 'kontiki.console/1', reads: ['schedules'] });
  using broken = await listen((request, response) =>
    request.method === 'GET' ? response.end(session) : response.destroy(),
  );
  expect(await kontiki('schedules', 'run', 'a', '--url', broken.url)).toMatchObject({ code: 6 });
});

test("a server's console signs in with --user, and has no schedules", async () => {
  await using server = await LocalServer.start(['--ui']);
  const door: Door = { way: 'gateway', endpoint: new URL(server.url).host };
  await must(door, 'lock/lock', { name: b64('backup') });
  await addUser(door, 'root');
  await must(door, 'auth/enable');
  const ask = (...args: string[]) =>
    runHere([...args, '--timeout', '30s', '--url', `${server.url}/ui`]);
  expect(await ask('locks')).toMatchObject({ code: 1, stderr: expect.stringContaining('--user') });
  expect((await ask('locks', '--user', 'root:secret')).stdout).toMatch(/^backup\tlock\t/);
  expect((await ask('schedules', 'list', '--user', 'root:secret')).stderr).toContain(
    'no schedules',
  );
});

test('a failed TLS handshake is explained, with the flags that fix it', async () => {
  const { code, stderr } = await kontiki('locks', '--url', service.url.replace('http:', 'https:'));
  expect(code).toBe(2);
  expect(stderr).toContain('it does not speak TLS');
  expect(stderr).toContain('--cacert');
});
