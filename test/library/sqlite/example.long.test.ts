// The example of a booking service, run as its first lines say.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runHere } from '../../cli/program.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { HAS_SQLITE } from './bank.ts';

const FILE = join(import.meta.dirname, '../../../examples/seats/server.mjs');

test.skipIf(!HAS_SQLITE)('the seats example books once', { timeout: 120_000 }, async () => {
  const [PORT, ADMIN_PORT] = (await freePorts(2)).map(String);
  const DATA_DIR = temporaryDirectory();
  onTestFinished(() => removeDirectory(DATA_DIR));
  // The tests may run in a container.
  const env = { ...process.env, PORT, ADMIN_PORT, DATA_DIR, KONTIKI_ONE_MACHINE: 'true' };
  const origin = `http://127.0.0.1:${PORT}`;
  const start = async () => {
    const child = spawn(process.execPath, [FILE], { env, stdio: ['ignore', 'ignore', 'inherit'] });
    const ended = once(child, 'close');
    onTestFinished(() => void child.kill('SIGKILL'));
    const isReady = () =>
      fetch(`${origin}/ready`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until('the service is ready', isReady, 60_000);
    return (signal: NodeJS.Signals) => child.kill(signal) && ended;
  };
  const book = (body: string, key: string) =>
    until(
      'the service answers',
      async () => {
        const request = { method: 'PUT', body, headers: { 'idempotency-key': key } };
        const response = await fetch(`${origin}/seats/7A`, request);
        return response.status === 503 ? null : [response.status, await response.json()];
      },
      60_000,
    );
  const kill = await start();
  const first = await book('Ada', 'order-1');
  expect(first).toEqual([200, { id: '7A', owner: 'Ada', booked: expect.any(String) }]);
  await kill('SIGKILL');
  const stop = await start();
  expect(await book('Ada', 'order-1')).toEqual(first);
  expect(await book('Bo', 'order-2')).toEqual([409, { error: 'taken' }]);
  expect((await book('Bo', 'order-1'))[0]).toBe(422);
  expect(await (await fetch(`${origin}/seats`)).json()).toEqual([first[1]]);
  const status = await runHere([
    'status',
    '--url',
    `http://127.0.0.1:${ADMIN_PORT}`,
    '--timeout',
    '60s',
  ]);
  expect(status.stdout).toMatch(/^healthy/);
  // A request that has begun before the signal is served, and ends its connection.
  const headers = { 'content-length': 3, expect: '100-continue' };
  const late = request(`${origin}/seats/8B`, { method: 'PUT', headers });
  await once(late, 'continue');
  const stopped = stop('SIGTERM');
  await until('it stops listening', () =>
    fetch(origin).then(
      () => false,
      () => true,
    ),
  );
  const [response] = await once(late.end('Ada'), 'response');
  expect(response.resume()).toMatchObject({ statusCode: 200, headers: { connection: 'close' } });
  expect(await stopped).toEqual([0, null]);
});
